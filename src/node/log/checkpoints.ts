// Decides when a checkpoint is written, and what it holds.
import type { Contents } from "../../store/rows/contents.ts";
import type { NodeState } from "../node_state.ts";
import type { Sizes } from "../sizes.ts";
import type { ChainState } from "../../store/chain_state.ts";
import { segmentsOfStore, SegmentSource, totalWeight, type Weighed } from "./segment_source.ts";
import type { SegmentWriter } from "./segment_writer.ts";

/**
 * A journal may grow to this share of the store's weight. Replaying a put costs about four times as much as loading
 * its row, so a full journal adds half to a restart. With a smaller share, checkpoints would slow down the writes.
 */
const JOURNAL_SHARE = 1 / 8;
/** However small the disk is, a journal may grow to this share of `sizes.journal`. */
const LEAST_JOURNAL_SHARE = 1 / 16;
/**
 * The space that two checkpoints leave on a disk is divided by this: one part for each of two journals, one for the
 * histories in the checkpoints, and one for the largest entry.
 */
const SPARE_PARTS = 4;

/** With fewer members, the others are no quorum, and cannot readmit a node whose files are damaged. */
export const MIN_MEMBERS_TO_HEAL = 3;

/** The space for a row's revisions, which the size of the store leaves out. */
export const DISK_BYTES_PER_KEY = 20;

/** Returns roughly the size of one copy of a checkpoint, without its history. */
export function checkpointBytesOf({ bytes, rows, leases }: Contents): number {
  return bytes + leases.bytes + DISK_BYTES_PER_KEY * rows.size;
}

/** The state of one save, whose store is being written to segments. */
export interface Checkpoint {
  readonly state: NodeState;
  readonly source: SegmentSource;
  /** The first instance whose changes the segments have. */
  readonly historyFrom: number;
}

/** What has happened since the last checkpoint. */
export interface Backlog {
  /** The size of the records, and of the segments that they name. */
  journalBytes: number;
  /** The weight of the store in that checkpoint. */
  checkpointWeight: number;
  /** How many copies the current journal has of each record. */
  copies: number;
  /** Whether a file is damaged, or a checkpoint is unfinished. */
  isDegraded: boolean;
}

export class Checkpoints {
  backlog: Backlog = { journalBytes: 0, checkpointWeight: 0, copies: 2, isDegraded: false };
  /** The checkpoint for which no save waits, and the backlog that it will clear. */
  #background: { readonly checkpoint: Checkpoint; readonly backlog: Backlog } | null = null;

  constructor(
    private readonly node: { readonly state: ChainState; readonly sizes: Sizes },
    private readonly writer: SegmentWriter,
  ) {}

  /** A node that cannot heal from its peers needs a second copy of its files (S10). */
  get copies(): number {
    return this.node.state.members.names.length >= MIN_MEMBERS_TO_HEAL ? 1 : 2;
  }

  get isDue(): boolean {
    const { node: { state: { contents } }, backlog } = this;
    const copies = this.#copiesThatFit;
    if (this.#background !== null || copies === 0) return false;
    // Deletions take little space in the journal, so what the store has lost counts too.
    const garbage = backlog.journalBytes + Math.max(backlog.checkpointWeight - contents.weight, 0);
    const changesCopies = backlog.copies !== this.copies && copies === this.copies;
    return garbage >= this.#maxJournalBytes || backlog.isDegraded || changesCopies;
  }

  /**
   * Whether saves must wait. The second half of the new journal is handed out in step with the checkpoint, so that a
   * save waits for only a few segments. The journal never gets the space that the checkpoint still needs.
   */
  get isBehind(): boolean {
    const source = this.#background?.checkpoint.source;
    if (source === undefined || source.isComplete) return false;
    return this.backlog.journalBytes > this.#maxJournalBytes * (1 + source.progress) / 2 ||
      this.#freeBytesAfter(source.copies * (1 - source.progress)) < this.#leastJournalBytes / 2;
  }

  /** Begins to write the store, which must be that of the state. `isAwaited` says whether a save waits for it. */
  begin(state: NodeState, generation: number, isAwaited = true): Checkpoint {
    const { sizes, state: { contents } } = this.node;
    const copies = Math.max(this.#copiesThatFit, 1);
    this.#abandon();
    const { changes, historyFrom } = this.historyToKeep(contents, state.instanceNumber);
    const segments = segmentsOfStore(contents, changes, 2 * sizes.segment);
    const source = new SegmentSource(generation, copies, segments, contents.weight + totalWeight(changes));
    this.writer.add(source, isAwaited);
    this.backlog = { journalBytes: 0, checkpointWeight: contents.weight, copies, isDegraded: false };
    return { state, source, historyFrom };
  }

  /** Like `begin`, for a checkpoint that `takeComplete` returns. */
  beginInBackground(state: NodeState, generation: number): Checkpoint {
    const { backlog } = this;
    const checkpoint = this.begin(state, generation, false);
    this.#background = { checkpoint, backlog };
    return checkpoint;
  }

  /** Returns the background checkpoint once its segments are durable. Gives it up if the disk has filled meanwhile. */
  takeComplete(): Checkpoint | null {
    if (this.#background === null) return null;
    const { checkpoint, checkpoint: { source }, backlog } = this.#background;
    if (source.isComplete) {
      this.#background = null;
      return checkpoint;
    }
    if (this.#freeBytesAfter(source.copies * (1 - source.progress)) < 0) {
      this.#abandon();
      // This makes a checkpoint due as soon as one fits.
      this.backlog = {
        ...this.backlog,
        journalBytes: this.backlog.journalBytes + backlog.journalBytes,
        isDegraded: true,
      };
    }
    return null;
  }

  #abandon(): void {
    if (this.#background !== null) this.writer.abandon(this.#background.checkpoint.source);
    this.#background = null;
  }

  /** Returns the history that a restart will have. A small disk gives up the oldest part. */
  protected historyToKeep({ history }: Contents, instanceNumber: number): { changes: Weighed[]; historyFrom: number } {
    history.covers(instanceNumber);
    const maxWeight = this.#sparePart / (2 * this.copies);
    const changes = [...history.since(0)];
    let historyFrom = history.from(instanceNumber);
    let dropped = 0;
    for (let weight = totalWeight(changes); dropped < changes.length && weight > maxWeight; dropped++) {
      weight -= changes[dropped]![1];
      historyFrom = changes[dropped]![0][0] + 1;
    }
    return { changes: changes.slice(dropped), historyFrom };
  }

  get #maxJournalBytes(): number {
    const { sizes: { journal }, state: { contents } } = this.node;
    const share = JOURNAL_SHARE * contents.weight;
    // A restart has to load new rows either way, and checkpoints must not hold up a bulk load.
    const growth = Math.max(contents.weight - this.backlog.checkpointWeight, 0);
    const wanted = Math.max(journal, share + Math.min(growth, share));
    return Math.max(Math.min(wanted, this.#sparePart), this.#leastJournalBytes);
  }

  get #leastJournalBytes(): number {
    return LEAST_JOURNAL_SHARE * this.node.sizes.journal;
  }

  get #sparePart(): number {
    const { sizes: { disk }, state: { contents } } = this.node;
    if (disk === undefined) return Infinity;
    return (disk.freeBytes + disk.ownBytes - 2 * this.copies * checkpointBytesOf(contents)) / SPARE_PARTS;
  }

  /**
   * Only a checkpoint frees space, so one copy is better than none. Once it has replaced the old files, a second
   * checkpoint with two copies usually fits.
   */
  get #copiesThatFit(): number {
    let { copies } = this;
    while (copies > 0 && this.#freeBytesAfter(copies) < this.#leastJournalBytes) copies--;
    return copies;
  }

  /** Returns what the disk would have left after this many copies of the store, if it released its reserve. */
  #freeBytesAfter(copies: number): number {
    const { sizes: { disk }, state: { contents } } = this.node;
    return disk === undefined ? Infinity : disk.freeBytes + disk.reserveBytes - copies * checkpointBytesOf(contents);
  }
}
