import type { Update } from "../../store/operations.ts";

/** The timer input with which flow control reports that its answers have changed. */
export const LINKS_CHANGED = "flow control";

/**
 * What a node asks the flow control of its host. A custom host has none, and sends all messages whole.
 *
 * @internal
 */
export interface Links {
  /** Whether every live peer has flow control too. */
  readonly coversAllPeers: boolean;
  /** The size of the largest entry that reaches a majority without a queue; `null` unless it `coversAllPeers`. */
  readonly entryBytes: number | null;
  /** The round trip to a majority behind the large messages that are on their way; 0 without any. */
  readonly roundTripMs: number;
  /** The peers that do not acknowledge what is sent to them. */
  readonly silentPeers: readonly string[];
  /** Whether anything may be proposed. Nothing is while a peer's proposal arrives in chunks. */
  readonly isReady: boolean;
  /**
   * Returns whether an update of this size may be proposed. One that a link cannot carry whole must first reach a
   * majority.
   */
  mayPropose(update: Update, bytes: number): boolean;
}
