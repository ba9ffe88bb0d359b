// The messages of a poll.
import type { Typed } from "../paxos/chain/messages.ts";

/** Asks a node for its position. */
export interface PositionRequestMessage extends Typed<"position_request"> {
  /** A number that identifies the poll. */
  readonly poll: number;
  /** Whether the sender is a master that is shutting down and needs a successor. */
  readonly wantsTicket?: boolean;
  /**
   * From an idle master: asks a receiver at this instance to count the lease from now.
   */
  readonly extension?: { readonly instanceNumber: number; readonly number: number };
}

/** The position of a node. */
export interface Position {
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The storage ID with which it votes there; `null` if it has no vote. */
  readonly voter: string | null;
  /** Whether it has accepted a proposal there. */
  readonly hasAccepted: boolean;
  /** Whether the node reaches a majority. */
  readonly hasQuorum?: boolean;
}

/** Answers a request for the position. */
export interface PositionMessage extends Position, Typed<"position"> {
  /** The number of the poll. */
  readonly poll: number;
  /** For a leadership transfer: a nonce whose issue time the sender records. */
  readonly ticket?: number;
  /** The number of the extension that the sender confirms. */
  readonly extended?: number;
}

// Poll numbers. A node echoes the number in its answer, so the number also says what a poll is for.

/**
 * The number of a request whose answers `Polls` does not collect. By itself, it tests whether a peer is reachable. With
 * `wantsTicket` it prepares a leadership transfer, and with `extension` it extends a lease.
 */
export const UNTRACKED_POLL = 0;

/** Ordinary polls count up from a random number below this one, which is far below the special numbers. */
export const POLL_START_RANGE: number = 2 ** 40;

/** Added to the number of a poll for a status request or a `LIVE_CHECK`, so that the text logs can leave it out. */
export const STATUS_POLLS: number = 2 ** 44;

/** What the number of a poll says about its purpose. */
export type PollKind = "untracked" | "ordinary" | "status";

/** Returns the kind of poll that a request or an answer belongs to. */
export function classifyPoll({ poll }: PositionRequestMessage | PositionMessage): PollKind {
  if (poll === UNTRACKED_POLL) return "untracked";
  return poll < STATUS_POLLS ? "ordinary" : "status";
}
