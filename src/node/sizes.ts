import { MAX_ENTRY_BYTES } from "../store/limits.ts";

/**
 * The thresholds of entries, the journal and transfers, as weights: bytes of JSON, plus a flat rate per change.
 *
 * @internal
 */
export interface Sizes {
  /** A batch of updates as JSON, unless flow control lets it grow. */
  readonly entry: number;
  /** The changes in one slice of a transfer, and also its page. Both and one large value fit in a message. */
  readonly slice: number;
  /** The largest slice that a node sends to a peer that has not asked for a transfer. */
  readonly unasked: number;
  /** The changes in one segment or record. A segment of a checkpoint has twice as much. */
  readonly segment: number;
  /** The size that the journal of a small store reaches before a checkpoint, in bytes. */
  readonly journal: number;
  /** A limit on the history, below the store's own. */
  readonly history: number;
  /** The changes in one answer to a watcher, as JSON. It ends with the revision that reaches this size. */
  readonly answer: number;
  /** A limit on the number of writes in a page of a migration, which otherwise ends by size and time. */
  readonly pageWrites?: number;
  /** Lowers the number of quick calls after which a command counts as quick. */
  readonly quickCalls?: number;
  /** The free space of the disk, and the sizes of the node's files and of its reserve, if the host measures them. */
  readonly disk?: Readonly<Record<"freeBytes" | "ownBytes" | "reserveBytes", number>>;
}

export const DEFAULT_SIZES: Sizes = {
  entry: MAX_ENTRY_BYTES,
  slice: 800_000,
  unasked: 30_000,
  segment: 400_000,
  journal: 16_000_000,
  history: Infinity,
  answer: 250_000,
};
