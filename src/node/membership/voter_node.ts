import type { Bootstrap } from "./bootstrap.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { LeaseGuard } from "../lease_guard.ts";
import type { MachineVersions } from "../versions/machine_versions.ts";
import type { NodeView } from "../node_view.ts";
import type { Polls } from "../peers/polls.ts";
import type { PendingUpdates } from "../pending_updates.ts";
import type { Upgrade } from "../versions/upgrade.ts";

/** What a seat needs from its node. */
export interface VoterNode extends NodeView {
  /** The member changes that wait to be chosen. */
  readonly proposals: PendingUpdates;
  /** Asks peers for their position. */
  readonly polls: Polls;
  /** Knows whether a lease may be valid. */
  readonly leaseGuard: LeaseGuard;
  /** Says what this node is, so that the others admit it. */
  readonly introductions: Heartbeats;
  /** Knows which peers belong to this cluster. */
  readonly foundings: Bootstrap;
  /** Knows whether a peer can take part. */
  readonly upgrade: Upgrade;
  /** The node that can get something chosen, if this one cannot. */
  readonly delegate: string | null;
  /** Knows whether a peer has the state machine of the chain. */
  readonly machines: MachineVersions;
  /** Proposes what waits, after all inputs at hand. */
  offerSoon(): void;
  /** Sends a peer the result of the chain. `answers` is the memory that asked for it. */
  sendSnapshot(to: string, answers: string | null): void;
  /** Knows whether the peers have confirmed the state of this node. */
  readonly recollections: { readonly isAsking: boolean };
}
