import type { LeaseGuard } from "./membership/lease_guard.ts";
import type { Slice } from "../protocol/messages.ts";
import type { Entry } from "../store/entry.ts";
import type { NodeView } from "./node_view.ts";
import type { Outbox, TimerName } from "./outbox.ts";
import type { PendingUpdates } from "./replication/pending_updates.ts";
import type { Sizes } from "./sizes.ts";
import type { Links } from "./replication/links.ts";
import type { Runtime } from "../machine/run/runtime.ts";

/**
 * What a check has found out about this node's state file.
 *
 * @internal
 */
export type Verdict =
  /** It has lost promises or votes, or a copy of it has started. */
  | "outdated"
  /** It may vote at its new address. */
  | "moved";

/**
 * Everything that a part may ask of its node. It is the only way for a part to affect those built after it.
 *
 * @internal
 */
export interface Context extends NodeView {
  /** The flow control that the host has attached, if any. */
  readonly links: Links | null;
  /** A part must not use it in its constructor. */
  readonly runtime: Runtime;
  readonly out: Outbox<TimerName>;
  readonly proposals: PendingUpdates;
  readonly leaseGuard: LeaseGuard;
  readonly sizes: Sizes;
  readonly resendMs: number;
  readonly promisedEarlier: boolean;
  readonly isDecisionNeeded: boolean;
  readonly hasVote: boolean;
  readonly isOutvoted: boolean;
  readonly delegate: string | null;
  readonly otherMaster: string | null;
  leaseStatus(): { readonly mode: string };
  offerSoon(): void;
  learn(entry: Entry): void;
  sendSnapshot(to: string, answers: string | null): void;
  sendHead(to: string, answers: string | null, slice: Slice | undefined): void;
  peerIsAhead(name: string): void;
  peerIsBehind(name: string): void;
  quorumAnswers(): void;
  actOn(verdict: Verdict): void;
  forgetPosition(): void;
}
