// A log that compacts itself. A segment holds the oldest unwritten changes and a page, which is a copy of the next
// range of keys. Sizes are weights, as `weightOf` measures them.
//
// The pages are about twice as large as the changes they go with. The pages sweep over the keys again and again, and a
// segment is dropped once later pages have covered every key and its changes have left the history. That is the only
// compaction, and no snapshot is ever written in one piece.
//
// A change waits in the tail until a segment with it is durable. States of a segment:
// - Cut: `cut` has returned it, and its changes are still in the tail.
// - Needed: it is durable (`written`), and may have the only copy of a key.
// - Covered: later pages have gone once around the keys. It remains only for the history, and up to a size limit.
// - Dropped: `save` has left it out of the log, and has returned its name for deletion.
// While a save waits for the tail to shrink, segments go without pages, which are made up for later. That does not hold
// in the first sweep, or once too many pages are deferred.
//
// Invariants:
// - Once the first sweep is complete, replaying the segments and then the tail yields the store. No save happens
//   earlier.
// - Each page begins where the previous one ends, so the covered segments are always the oldest.
import {
  type Change,
  type Cursor,
  type InstanceChanges,
  isKeyChange,
  minChangeBytes,
  weightOf,
} from "../../store/rows/changes.ts";
import type { Contents } from "../../store/rows/contents.ts";
import { compareKeys, isBefore } from "../../common/key_order.ts";
import { historyWeightOf, MIN_HISTORY_BYTES } from "../../store/limits.ts";
import type { Sizes } from "../sizes.ts";
import { type LogState, type Segment, segmentName } from "./segment.ts";
import { invariant } from "../../paxos/chain/invariant.ts";

/** The weight of pages that is written for each unit of changes. */
const PAGE_RATIO = 2;
/** Maximum weight of the changes that one page makes up for, in units of `sizes.segment`. */
const MAX_PAGED_SEGMENTS = 2;
/** The weight of a segment's changes while a save waits, in units of `sizes.segment`. */
const URGENT_SEGMENTS = 3;
/** A log that weighs this many times as much as its store is compacted even without changes. */
const BLOAT_RATIO = 2;
/** What a log may weigh beyond `BLOAT_RATIO`, in units of `sizes.segment`. */
const BLOAT_SLACK_SEGMENTS = 6;
/**
 * Maximum weight of the deferred pages, as a share of the store. The pages for one full tail may always be deferred.
 */
const MAX_DEFERRED_SHARE = 1 / 8;
/** A log is short while its needed segments weigh less than this share of `sizes.kept`. Its pages are then smaller. */
const SHORT_LOG_SHARE = 1 / 8;
const SHORT_PAGE_RATIO = 1 / 2;

/**
 * How far the pages have swept: the number of complete passes over the keys, and the cursor within the current pass.
 */
interface Position {
  readonly sweeps: number;
  readonly cursor: Cursor;
}

/** A durable segment. */
interface Written extends Position {
  /** The instance after its last change; 0 if it has none. */
  readonly upTo: number;
  readonly weight: number;
}

/** The log of one store: which segments hold it, and what the next one contains. */
export class Sweep {
  /** Whether a state file may name this log. */
  isReferenced = false;
  #written: Written[] = [];
  #first = 0;
  /** How many of the segments later pages have covered, the weight of those, and that of the others. */
  #covered = { count: 0, weight: 0 };
  #neededWeight = 0;
  #savedAt = 0;
  /** How many segments were covered at the last save. */
  #coveredAtSave = 0;
  #position: Position = { sweeps: 0, cursor: "" };
  #tail: InstanceChanges[] = [];
  #weights: number[] = [];
  #tailWeight = 0;
  /** The weight of the pages that were deferred because a save was waiting. */
  #deferredPageWeight = 0;
  #historyFrom: number | undefined;

  constructor(readonly contents: Contents, readonly generation: number, protected readonly sizes: Sizes) {
    contents.history.listener = (record, weight) => this.append(record, weight);
  }

  protected append(record: InstanceChanges, weight: number): void {
    this.#historyFrom ??= record[0];
    this.#tail.push(record);
    this.#weights.push(weight);
    this.#tailWeight += weight;
  }

  /** Rebuilds the empty store and its history from a saved log. `bytes` is the size in its digest. */
  load({ first, next, historyFrom, tail }: LogState, bytes: number, read: (name: string) => Segment): void {
    const { contents, contents: { history }, contents: { history: { listener } } } = this;
    history.listener = null;
    history.covers(historyFrom);
    [this.isReferenced, this.#first, this.#historyFrom] = [true, first, historyFrom];
    this.#position = { sweeps: 1, cursor: "" };
    const last = next > first ? read(segmentName(this.generation, next - 1)) : null;
    contents.load(bytes, (replay) => {
      const add = (record: InstanceChanges, weight: number, changes = record[1]) => {
        replay(changes);
        if (record[0] >= historyFrom) contents.record(record, weight, true);
      };
      for (let number = first; number < next; number++) {
        const segment = number === next - 1 ? last! : read(segmentName(this.generation, number));
        const isNeeded = notCoveredAfter(segment, last!);
        segment.changes.forEach((record, index) => add(record, segment.weights[index]!, record[1].filter(isNeeded)));
        const { rows, leases } = segment.page;
        // Later pages cover one end of this page, or nothing of it.
        replay(rows.length > 0 && isNeeded(rows[0]!) && isNeeded(rows.at(-1)!) ? rows : rows.filter(isNeeded));
        replay(leases);
        this.#addSegment(segment);
      }
      for (const record of tail) {
        const weight = weightOf(record[1]);
        add(record, weight);
        this.append(record, weight);
      }
    });
    history.listener = listener;
  }

  /** Whether the segments and a short tail hold the whole store. */
  get canBeSaved(): boolean {
    // The first sweep of an empty store needs no segment.
    if (this.#position.sweeps === 0 && this.#position.cursor === "" && this.contents.weight === 0) return true;
    return this.#position.sweeps > 0 && this.#tailWeight <= this.sizes.tail;
  }

  /**
   * Whether a new log would be smaller than what this one must write before a save. Writing the tail costs three times
   * its weight, because pages of twice that weight go with it. A new log loses the history, so one that has been saved
   * is replaced only on a nearly full disk.
   */
  get isOutgrown(): boolean {
    const { savesSpace = false, tail } = this.sizes;
    return (savesSpace || !this.isReferenced) && (1 + PAGE_RATIO) * (this.#tailWeight - tail) > this.contents.weight;
  }

  /**
   * Whether the tail takes more memory than the store. It grows without limit while a transfer brings changes but no
   * pages.
   */
  get hasExcessTail(): boolean {
    return this.#tailWeight - this.sizes.tail > this.contents.weight;
  }

  /** The instance of the last durable save. */
  get savedAt(): number {
    return this.#savedAt;
  }

  get nextName(): string {
    return segmentName(this.generation, this.#first + this.#written.length);
  }

  /** The names of all durable segments. */
  get names(): string[] {
    return this.#written.map((_, index) => segmentName(this.generation, this.#first + index));
  }

  /** Returns the next segment, if one is due. A transfer has filled the store only before the cursor `filled`. */
  cut(isSaveWaiting: boolean, filled: Cursor | null): Segment | null {
    const { sizes, contents } = this;
    const { sweeps, cursor } = this.#position;
    const isFirstSweep = sweeps === 0;
    // Deletions weigh little, so after large values are deleted, the changes alone would not trigger compaction.
    const isBloated =
      this.#neededWeight + this.#tailWeight > BLOAT_RATIO * contents.weight + BLOAT_SLACK_SEGMENTS * sizes.segment;
    // Only a save deletes covered segments, so on a nearly full disk compaction waits for it instead of writing more.
    const awaitsSave = sizes.savesSpace && this.#covered.count > this.#coveredAtSave;
    const isDue = isFirstSweep || (isBloated && !awaitsSave) || this.#tailWeight >= sizes.segment ||
      this.#deferredPageWeight >= PAGE_RATIO * sizes.segment;
    if (!isDue) return null;
    const changes: InstanceChanges[] = [];
    let weight = 0;
    // While a save waits for the tail to shrink, larger segments shorten that wait.
    const wanted = isSaveWaiting ? URGENT_SEGMENTS * sizes.segment : sizes.segment;
    // Pages are deferred while a save waits, which under overload is always. Without a limit, no segment would ever be
    // dropped.
    const isOverdue = !isFirstSweep &&
      this.#deferredPageWeight > Math.max(PAGE_RATIO * sizes.tail, MAX_DEFERRED_SHARE * contents.weight);
    const maxWeight = isOverdue ? 0 : wanted;
    while (changes.length < this.#tail.length && weight < maxWeight) {
      weight += this.#weights[changes.length]!;
      changes.push(this.#tail[changes.length]!);
    }
    const weights = this.#weights.slice(0, changes.length);
    const common = { changes, weights, savedAt: this.#savedAt };
    if (isSaveWaiting && !isFirstSweep && !isOverdue) {
      this.#deferredPageWeight += PAGE_RATIO * weight;
      return { ...common, page: { cursor, next: cursor, rows: [], leases: [] }, pageWeight: 0, sweeps };
    }
    // The history keeps the segments of a short log anyway, so a fast sweep would free nothing.
    const isShort = !isFirstSweep && !isBloated && !sizes.savesSpace && this.#deferredPageWeight === 0 &&
      this.#neededWeight < SHORT_LOG_SHARE * sizes.kept;
    const wantedPage = isShort ? SHORT_PAGE_RATIO * weight : this.pageWeight(weight);
    // Unlike that of a transfer, this page need not fit in a message. An overestimate could keep the log bloated.
    const [page, pageWeight] = contents.page(cursor, wantedPage, minChangeBytes);
    if (filled !== null && (page.next === "" || compareKeys(page.next, filled) > 0)) return null;
    this.#deferredPageWeight = page.next === "" || isShort
      ? 0
      : Math.max(this.#deferredPageWeight + PAGE_RATIO * weight - pageWeight, 0);
    return { ...common, page, pageWeight, sweeps: sweeps + Number(page.next === "") };
  }

  /**
   * A page is larger than its segment's changes, because a sweep would never end if keys were added faster than pages
   * cover them.
   */
  protected pageWeight(changesWeight: number): number {
    return PAGE_RATIO * Math.min(Math.max(changesWeight, this.sizes.segment), MAX_PAGED_SEGMENTS * this.sizes.segment);
  }

  /** Call this when the segment that `cut` returned is durable. */
  written(segment: Segment): void {
    const { changes, page } = segment;
    invariant(changes.every((record, index) => record === this.#tail[index]), "a segment holds the oldest changes");
    invariant(page.cursor === this.#position.cursor, "a page begins where the previous one ends");
    this.#addSegment(segment);
    this.dropFromTail(changes.length);
    invariant((this.#tail.length === 0) === (this.#tailWeight === 0), "the weight of the tail matches its changes");
  }

  protected dropFromTail(count: number): void {
    this.#tail.splice(0, count);
    for (const weight of this.#weights.splice(0, count)) this.#tailWeight -= weight;
  }

  #addSegment({ changes, weights, page, pageWeight, sweeps }: Segment): void {
    this.#position = { sweeps, cursor: page.next };
    const weight = weights.reduce((sum, weight) => sum + weight, pageWeight);
    this.#written.push({ ...this.#position, upTo: (changes.at(-1)?.[0] ?? -1) + 1, weight });
    this.#neededWeight += weight;
    const covered = this.#covered;
    while (this.isCovered(this.#written[covered.count]!, this.#position)) {
      const { weight } = this.#written[covered.count++]!;
      covered.weight += weight;
      this.#neededWeight -= weight;
    }
  }

  /** Returns the log for the state file, and the segments to delete once that is durable. */
  save(directory: string, instanceNumber: number): readonly [log: LogState, dropped: string[]] {
    if (this.#position.sweeps === 0) this.#position = { sweeps: 1, cursor: "" };
    this.isReferenced = true;
    this.#historyFrom ??= instanceNumber;
    const dropped: string[] = [];
    const covered = this.#covered;
    while (covered.count > 0 && !this.keepsForHistory(this.#written[0]!.upTo, instanceNumber)) {
      const { upTo, weight } = this.#written.shift()!;
      covered.count--;
      covered.weight -= weight;
      this.#historyFrom = Math.max(this.#historyFrom, upTo);
      dropped.push(segmentName(this.generation, this.#first++));
    }
    this.#coveredAtSave = covered.count;
    const generation = this.generation;
    const first = this.#first;
    const historyFrom = this.#historyFrom;
    const next = first + this.#written.length;
    return [{ directory, generation, first, next, historyFrom, tail: this.#tail.slice() }, dropped];
  }

  /**
   * Returns whether the oldest segment stays although it is covered, because a restart rebuilds the history from its
   * changes.
   */
  protected keepsForHistory(upTo: number, instanceNumber: number): boolean {
    const { history, bytes } = this.contents;
    // Deleting most of a large store adds little to the history, so this limit is needed to free the disk space.
    const maxWeight = this.sizes.kept * historyWeightOf(bytes) / MIN_HISTORY_BYTES;
    return upTo > history.from(instanceNumber) && this.#covered.weight + this.#neededWeight <= maxWeight;
  }

  /** Call this when the state of an instance is durable. */
  saved(instanceNumber: number): void {
    invariant(instanceNumber >= this.#savedAt, "the saved instance never decreases");
    this.#savedAt = instanceNumber;
  }

  /** Returns whether the pages after a segment have covered every key. */
  protected isCovered(segment: Position, now: Position): boolean {
    const sweeps = now.sweeps - segment.sweeps;
    return sweeps > 1 || (sweeps === 1 && compareKeys(now.cursor, segment.cursor) >= 0);
  }
}

/**
 * Returns a filter for the changes of a segment that drops the keys which later pages cover. Pages then load in key
 * order, which is faster.
 */
function notCoveredAfter(segment: Segment, last: Segment): (change: Change) => boolean {
  const sweeps = last.sweeps - segment.sweeps;
  const [isBeforeStart, isBeforeEnd] = [segment, last].map(({ page: { next } }) => {
    const bound = next.slice(1);
    return (key: string) => next[0] === "l" || isBefore(key, bound);
  });
  return (change) => {
    if (!isKeyChange(change)) return true;
    // Counts the later pages that cover the key.
    return sweeps - Number(isBeforeStart!(change[0])) + Number(isBeforeEnd!(change[0])) === 0;
  };
}
