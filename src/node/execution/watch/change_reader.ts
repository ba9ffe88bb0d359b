// Answers `changes` and `watch` from the store's history.
import type { ChangesResult, GapResult, UpdatesResult } from "../../../protocol/requests.ts";
import { DEFAULT_SIZES } from "../../sizes.ts";
import { historyWeightOf, RESTORES_KEY } from "../../../store/limits.ts";
import {
  changeBytes,
  type InstanceChanges,
  isKeyChange,
  isRestoreMark,
  isSkip,
  type KeyChange,
} from "../../../store/rows/changes.ts";
import { watchedTextOf } from "../../../store/rows/row.ts";
import { instanceOf, revisionAt, revisionOf } from "../../../store/steps.ts";
import type { ClosedRange } from "../../../store/operations.ts";
import type { ServingNode } from "../serving_node.ts";
import { matches, type Target } from "./subscriptions.ts";
import { overlapping, refusalOfRead } from "../../../store/closed_ranges.ts";

/**
 * An answer ends with the revision that takes it beyond this number of examined changes, so that no request pauses the
 * node.
 */
export const MAX_SCANNED = 10_000;

/** What examining a change counts towards the answer budget. */
const SCAN_UNITS = 10;

/** The size of an instance and its time as JSON. */
const TIME_BYTES = 32;

/** Soft limit on the total length of the values in an answer to `watch`, in UTF-16 units. */
const MAX_UPDATE_UNITS = 8_000;

type Records = Iterable<readonly [InstanceChanges, ...unknown[]]>;

type Updates = [instanceNumber: number, value: string | null][];

/** Returns the first instance that can have a revision above this one. */
export function instanceAbove(revision: number): number {
  return Math.max(instanceOf(revision + 1), 0);
}

/**
 * Reads the changes of a target from the history of the store.
 *
 * @internal
 */
export class ChangeReader {
  constructor(protected readonly node: ServingNode) {}

  /** The last revision whose changes this node has applied. */
  get revision(): number {
    return revisionAt(this.node.instanceNumber) - 1;
  }

  /** Returns whether one of these instances may have changed the target for a restore that is still unfinished. */
  hasUnfinished(target: Target, instances: readonly number[]): boolean {
    const { store } = this.node.state;
    return refusalOfRead(store, target) !== null && instances.some((instanceNumber) => {
      const [record] = store.history.since(instanceNumber).next().value ?? [];
      return record?.[0] !== instanceNumber || record[1].some(isRestoreMark);
    });
  }

  /** Returns the share of the history that has been written since an instance. */
  ageOf(from: number): number {
    const { state: { store }, options: { sizes = DEFAULT_SIZES } } = this.node;
    return store.history.shareSince(from, Math.min(historyWeightOf(store.contents.bytes), sizes.history));
  }

  /**
   * Returns the changes above `after`, of which there are none before the instance `start`. A `record` is read instead
   * of the history.
   */
  changes(target: Target, after: number, start: number, record?: InstanceChanges): ChangesResult | GapResult {
    const store = this.node.state.store;
    if (record !== undefined) return this.#collect(target, after, [[record]], revisionAt(record[0] + 1) - 1);
    const first = store.history.from(this.node.instanceNumber);
    if (this.reaches(first, start)) return this.#collect(target, after, this.recordsSince(start), this.revision);
    // The watcher has already seen the key's current revision, so it has missed nothing despite the gap.
    const row = target.prefix ? undefined : store.rows.get(target.key);
    if (row !== undefined && revisionOf(row) === after) {
      return { result: "changes", changes: [], through: this.revision };
    }
    return { result: "gap", oldest: revisionAt(first) - 1 };
  }

  /**
   * Like `changes`, but in the form of `watch`, whose positions are instances. The answer starts later than `from` if
   * there is a gap, and ends before the next gap.
   */
  updates(target: Target, from: number, start: number, record?: InstanceChanges): UpdatesResult {
    const { instanceNumber, state: { store } } = this.node;
    const updates: Updates = record === undefined ? [] : this.#updatesOf(record, target);
    const answer = (next: number): UpdatesResult => ({ result: "updates", from, next: Math.max(next, from), updates });
    if (record !== undefined) return answer(record[0] + 1);
    const first = store.history.from(instanceNumber);
    if (!this.reaches(first, start)) {
      // A value that was set before `start` proves that the watcher has missed nothing despite the gap.
      if (!target.prefix && (store.decidedBy(target.key) ?? start) < start) return answer(instanceNumber);
      from = start = first;
    }
    let units = 0;
    let scanned = 0;
    for (const [record] of this.recordsSince(start)) {
      if (isSkip(record) && updates.length > 0) return answer(record[0]);
      if (isSkip(record)) from = record[0] + 1;
      const found = this.#updatesOf(record, target);
      for (const [, value] of found) units += value?.length ?? 1;
      // A single instance always fits.
      if ((updates.length > 0 && units > MAX_UPDATE_UNITS) || scanned >= MAX_SCANNED) return answer(record[0]);
      updates.push(...found);
      scanned += record[1].length;
    }
    return answer(instanceNumber);
  }

  /**
   * Returns whether a history that begins with the instance `first` serves a watcher that needs the instance `start`.
   */
  protected reaches(first: number, start: number): boolean {
    return first <= start;
  }

  protected recordsSince(start: number): Records {
    return this.node.state.store.history.since(start);
  }

  /** Returns whether an answer that is full may end between changes with these revisions. */
  protected mayEndBetween(earlier: number, later: number): boolean {
    return earlier < later;
  }

  /** For a prefix, one `null` stands for all matching changes. A binary value counts as a deletion. */
  #updatesOf([instanceNumber, changes]: InstanceChanges, target: Target): Updates {
    const updates: Updates = [];
    let restoreRevision = 0;
    for (const change of changes) {
      if (isRestoreMark(change)) restoreRevision = revisionOf(change);
      if (!isKeyChange(change) || !matches(target, change[0])) continue;
      if (target.prefix) return [[instanceNumber, null]];
      if (revisionOf(change) === restoreRevision && this.#wasNeverServed(change)) continue;
      updates.push([instanceNumber, watchedTextOf(change)]);
    }
    return updates;
  }

  /** Returns whether the change of a restore was replaced while its key was still closed, as by a second restore. */
  #wasNeverServed(change: KeyChange): boolean {
    const { rows, history } = this.node.state.store;
    const [key, value, instanceNumber] = change;
    const revision = revisionOf(change);
    const row = rows.get(key);
    if (row === undefined ? value === null : revisionOf(row) === revision) return false;
    for (const [[, changes]] of history.since(instanceNumber)) {
      for (const later of changes) {
        if (!isKeyChange(later) || revisionOf(later) < revision) continue;
        if (later[0] === RESTORES_KEY && !rangesOf(later).some(([closed]) => key.startsWith(closed))) return false;
        if (later[0] === key && revisionOf(later) > revision) return true;
      }
    }
    return false;
  }

  #isFull(bytes: number, scanned: number): boolean {
    return bytes >= (this.node.options.sizes ?? DEFAULT_SIZES).answer || scanned >= MAX_SCANNED;
  }

  /** `records` are complete up to the revision `last`. */
  #collect(target: Target, after: number, records: Records, last: number): ChangesResult | GapResult {
    const { budget, budget: { allowance } } = this.node.execution;
    const changes: KeyChange[] = [];
    const times: [instanceNumber: number, time: number][] = [];
    let bytes = 0;
    let scanned = 0;
    let previous = after;
    let restoreRevision = 0;
    const answer = (through: number): ChangesResult => {
      budget.spend(bytes + SCAN_UNITS * scanned);
      const optional = { ...(times.length > 0 && { times }), ...(through < last && { more: true }) };
      return { result: "changes", changes, through: Math.max(through, after), ...optional };
    };
    for (const [record] of records) {
      if (isSkip(record)) {
        return changes.length > 0 ? answer(previous) : { result: "gap", oldest: revisionAt(record[0] + 1) - 1 };
      }
      for (const change of record[1]) {
        scanned++;
        const revision = isKeyChange(change) ? revisionOf(change) : previous;
        const mayEnd = previous > after && this.mayEndBetween(previous, revision);
        if (mayEnd && this.#isFull(bytes, scanned)) return answer(previous);
        if (revision <= after || !isKeyChange(change)) continue;
        previous = revision;
        if (change[0] === RESTORES_KEY) restoreRevision = revision;
        const shown = shownChange(target, change);
        const isHidden = shown !== null && revision === restoreRevision && !target.prefix &&
          this.#wasNeverServed(shown);
        if (shown !== null && !isHidden) {
          // After each batch of a restore, the prefix is a mixture. A gap makes the watcher list it again instead.
          if (revision === restoreRevision && target.prefix && !target.seesRestores) {
            return changes.length > 0 ? answer(revision - 1) : { result: "gap", oldest: revision };
          }
          changes.push(shown);
          bytes += changeBytes(shown);
          if (record[2] !== undefined && times.at(-1)?.[0] !== record[0]) {
            times.push([record[0], record[2]]);
            bytes += TIME_BYTES;
          }
        }
        if (bytes + SCAN_UNITS * scanned <= allowance) continue;
        // The watcher asks again for the rest.
        changes.length = changes.findLastIndex((change) => revisionOf(change) < revision) + 1;
        return answer(revision - 1);
      }
      if (this.#isFull(bytes, scanned)) return answer(revisionAt(record[0] + 1) - 1);
    }
    return answer(last);
  }
}

/** Returns what a watcher gets of a change. A mark only says whether a restore has closed some of its keys. */
function shownChange(target: Target, change: KeyChange): KeyChange | null {
  if (change[0] !== RESTORES_KEY || !target.seesRestores) return matches(target, change[0]) ? change : null;
  return overlapping(rangesOf(change), target.key).length > 0
    ? [RESTORES_KEY, "restoring", change[2], change[3] ?? 0]
    : [RESTORES_KEY, null, change[2], change[3] ?? 0];
}

/** Returns the ranges that are closed after the mark of a restore. */
function rangesOf([, value]: KeyChange): ClosedRange[] {
  return JSON.parse(value ?? "[]");
}
