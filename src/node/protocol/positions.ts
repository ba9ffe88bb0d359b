// The messages of a poll.
import type { Typed } from "../../paxos/chain/messages.ts";

/** Asks a node for its position. */
export interface PositionRequestMessage extends Typed<"position_request"> {
  /** A number that identifies the poll. */
  readonly poll: number;
  /** Whether the sender is a master that is shutting down and needs a successor. */
  readonly wantsTicket?: boolean;
  /**
   * From an idle master: asks a receiver at this instance to count the lease from now. Releases before 0.5 ignore it.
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
  /** Whether the node reaches a majority. Not exchanged with protocol version 1 nodes. */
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

/**
 * A poll that releases up to 0.4 answer like any other, and later ones with a heartbeat. Real polls count up from below
 * 2 ** 40.
 */
export const RELEASE_PROBE: PositionRequestMessage = { type: "position_request", poll: 2 ** 48 };

/** Added to the number of a poll that only serves a status request. Every release answers it like any other poll. */
export const STATUS_POLLS: number = 2 ** 44;
