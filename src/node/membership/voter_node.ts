import type { Bootstrap } from "./bootstrap.ts";
import type { Diagnostic } from "../diagnostic.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import type { LeaseGuard } from "../lease_guard.ts";
import type { MachineVersions } from "../versions/machine_versions.ts";
import type { MemberChanges } from "./member_changes.ts";
import type { NodeView } from "../node_view.ts";
import type { Polls } from "../peers/polls.ts";
import type { PendingUpdates } from "../pending_updates.ts";
import type { Upgrade } from "../versions/upgrade.ts";

/** The parts of a node that `Voter` uses. */
export interface VoterNode extends NodeView {
  /** Queues membership changes. */
  readonly proposals: PendingUpdates;
  /**
   * Proposes admissions once they are safe.
   *
   * @internal
   */
  readonly memberChanges: MemberChanges;
  /** Asks peers for their position. */
  readonly polls: Polls;
  /** Knows whether a lease may be valid. */
  readonly leaseGuard: LeaseGuard;
  /** Advertises this node's versions, which admission requires. */
  readonly introductions: Heartbeats;
  /** Knows which peers belong to this cluster. */
  readonly foundings: Bootstrap;
  /** Checks an applicant's protocol version. */
  readonly upgrade: Upgrade;
  /** The node that can get something chosen, if this one cannot. */
  readonly delegate: string | null;
  /** Checks an applicant's state machine. */
  readonly machines: MachineVersions;
  /** Schedules a proposal for the end of the current batch of inputs. */
  offerSoon(): void;
  /** Sends the replicated state to a peer. `answers` is the storage ID that requested it. */
  sendSnapshot(to: string, answers: string | null): void;
  /** Knows whether this node has moved, or is a copy. */
  readonly copies: { readonly isWaiting: boolean; readonly troubles: Diagnostic[]; review(): void };
  /** Knows the peers of other clusters. */
  readonly identity: { readonly troubles: Diagnostic[] };
  /** Whether the rollback check is still running. */
  readonly recollections: { readonly isAsking: boolean };
}
