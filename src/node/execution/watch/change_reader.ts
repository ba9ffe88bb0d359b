// Answers `changes` from the store's history.
import type { ChangesResult, GapResult } from "../../../protocol/requests.ts";
import { DEFAULT_SIZES } from "../../sizes.ts";
import { historyWeightOf } from "../../../store/limits.ts";
import { changeBytes, type InstanceChanges, isKeyChange, isSkip, type KeyChange } from "../../../store/rows/changes.ts";
import { instanceOf, revisionAt, revisionOf } from "../../../store/steps.ts";
import type { ServingNode } from "../serving_node.ts";
import { matches, type Target } from "./subscriptions.ts";

/**
 * An answer ends with the revision that takes it beyond this number of examined changes, so that no request pauses the
 * node.
 */
export const MAX_SCANNED = 10_000;

/** What examining a change counts towards the answer budget. */
const SCAN_UNITS = 10;

type Records = Iterable<readonly [InstanceChanges, ...unknown[]]>;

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

  /** Returns the share of the history that has been written since an instance. */
  ageOf(from: number): number {
    const { state: { store }, options: { sizes = DEFAULT_SIZES } } = this.node;
    return store.history.shareSince(from, Math.min(historyWeightOf(store.contents.bytes), sizes.history));
  }

  /**
   * Returns the changes above `after`, of which there are none before the instance `start`. A `record` is read instead
   * of the history.
   */
  read(target: Target, after: number, start: number, record?: InstanceChanges): ChangesResult | GapResult {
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

  #isFull(bytes: number, scanned: number): boolean {
    return bytes >= (this.node.options.sizes ?? DEFAULT_SIZES).answer || scanned >= MAX_SCANNED;
  }

  /** `records` are complete up to the revision `last`. */
  #collect(target: Target, after: number, records: Records, last: number): ChangesResult | GapResult {
    const budget = this.node.execution.budget.current();
    const changes: KeyChange[] = [];
    let bytes = 0;
    let scanned = 0;
    let previous = after;
    const answer = (through: number): ChangesResult => {
      budget.spend(bytes + SCAN_UNITS * scanned);
      return { result: "changes", changes, through: Math.max(through, after), ...(through < last && { more: true }) };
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
        if (matches(target, change[0])) {
          changes.push(change);
          bytes += changeBytes(change);
        }
        if (bytes + SCAN_UNITS * scanned <= budget.allowance) continue;
        // The watcher asks again for the rest.
        changes.length = changes.findLastIndex((change) => revisionOf(change) < revision) + 1;
        return answer(revision - 1);
      }
      if (this.#isFull(bytes, scanned)) return answer(revisionAt(record[0] + 1) - 1);
    }
    return answer(last);
  }
}
