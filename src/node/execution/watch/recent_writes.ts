// Answers `watch`, which also reports writes that change no row. It serves `client.watch`. Watches by revision use
// `change_reader.ts`.
import type { UpdatesResult } from "../../../protocol/requests.ts";
import { type InstanceChanges, isKeyChange, isSkip, weightOf } from "../../../store/rows/changes.ts";
import { History } from "../../../store/rows/history.ts";
import { MIN_HISTORY_BYTES } from "../../../store/limits.ts";
import { revisionOf } from "../../../store/steps.ts";
import type { ServingNode } from "../serving_node.ts";
import { MAX_SCANNED } from "./change_reader.ts";
import { matches, type Target } from "./subscriptions.ts";
import { watchedTextOf } from "../../../store/rows/row.ts";

/** The weight that each history of an earlier span keeps. */
const MAX_EARLIER_WEIGHT = 1_000_000;

/** Maximum number of spans. A node begins one whenever it receives a whole store. */
const MAX_SPANS = 8;

/** Soft limit on the total length of the values in one response, in UTF-16 units. */
const MAX_RESPONSE_UNITS = 8_000;

/** Consecutive instances, none of which the node has missed. */
interface Span {
  /** The history of the store. */
  readonly stored: History;
  /** The writes that `stored` lacks. */
  readonly unstored: History;
  /** The first instance after the span. */
  next: number;
}

export class RecentWrites {
  /**
   * Oldest first. With the earlier ones, a watcher can piece together the updates from nodes that have missed different
   * instances.
   */
  #spans: Span[] = [];

  constructor(private readonly node: ServingNode) {}

  /** Records the instance that the node has just applied. */
  applied(): void {
    const { instanceNumber: next, state: { announced: writes, store: { history: stored } } } = this.node;
    const instanceNumber = next - 1;
    const last = this.#spans.at(-1);
    const span = last?.stored === stored && last.next === instanceNumber ? last : this.#begin(stored, instanceNumber);
    span.next = next;
    if (writes.length === 0) return;
    span.unstored.add([instanceNumber, writes], weightOf(writes));
    span.unstored.trim(this.#maxWeight);
  }

  get #maxWeight(): number {
    return Math.min(MIN_HISTORY_BYTES, this.node.options.sizes?.history ?? Infinity);
  }

  /** Like `ChangeReader.ageOf`, for the writes that the store's history lacks. */
  ageOf(from: number): number {
    return this.#spans.at(-1)?.unstored.shareSince(from, this.#maxWeight) ?? 0;
  }

  /**
   * Records that the node has reached its instance by other means. Catching up by changes continues the store's
   * history.
   */
  skipped(): void {
    const { instanceNumber, state: { store: { history: stored } } } = this.node;
    const last = this.#spans.at(-1);
    if (last !== undefined && last.next > instanceNumber) this.#spans = [];
    else if (last?.stored === stored) {
      last.next = instanceNumber;
      return;
    }
    this.#begin(stored, instanceNumber);
  }

  #begin(stored: History, next: number): Span {
    const span = { stored, unstored: new History(), next };
    stored.covers(next);
    span.unstored.covers(0);
    const last = this.#spans.at(-1);
    if (last?.stored !== stored) last?.stored.trim(MAX_EARLIER_WEIGHT);
    last?.unstored.trim(MAX_EARLIER_WEIGHT);
    this.#spans = [...this.#spans.filter((span) => firstOf(span) < span.next).slice(1 - MAX_SPANS), span];
    return span;
  }

  /** Returns the writes from an instance on; `null` if the latest span does not reach back to it. */
  recordsSince(instanceNumber: number): Iterable<InstanceChanges> | null {
    const span = this.#spans.at(-1)!;
    return firstOf(span) <= instanceNumber ? recordsOf(span, instanceNumber) : null;
  }

  /**
   * Returns the first updates from instance `wanted` on. They start later if there is a gap, and end before the next
   * gap.
   */
  since(target: Target, wanted: number): Omit<UpdatesResult, "result"> {
    const updates: [number, string | null][] = [];
    const run = this.#runFrom(wanted);
    const current = Math.max(wanted, this.node.instanceNumber);
    let from = run[0]?.from ?? current;
    if (this.#isOlder(target, wanted)) return { from: wanted, next: current, updates };
    let units = 0;
    let scanned = 0;
    for (const record of run.values().flatMap(({ span, from }) => recordsOf(span, from))) {
      if (isSkip(record)) {
        if (updates.length > 0) return { from, next: record[0], updates };
        from = record[0] + 1;
      }
      const found = updatesOf(record, target);
      for (const [, value] of found) units += value?.length ?? 1;
      // A single instance always fits.
      if ((updates.length > 0 && units > MAX_RESPONSE_UNITS) || scanned >= MAX_SCANNED) {
        return { from, next: Math.max(record[0], from), updates };
      }
      updates.push(...found);
      scanned += record[1].length;
    }
    return { from, next: run.at(-1)?.span.next ?? current, updates };
  }

  /**
   * Returns the first spans from an instance on that follow each other without a gap.
   */
  #runFrom(wanted: number): { readonly span: Span; readonly from: number }[] {
    const run = [];
    for (const span of this.#spans) {
      const from = Math.max(wanted, firstOf(span));
      if (from >= span.next) continue;
      if (run.length > 0 && from > wanted) break;
      run.push({ span, from });
      wanted = span.next;
    }
    return run;
  }

  /**
   * Returns whether the key's value was set before the instance, which proves it idle even where the history does not
   * reach.
   */
  #isOlder({ key, prefix }: Target, instanceNumber: number): boolean {
    if (prefix || this.recordsSince(instanceNumber) !== null) return false;
    return (this.node.state.store.decidedBy(key) ?? instanceNumber) < instanceNumber;
  }
}

/** For a prefix, one `null` stands for all matching changes. A binary value counts as a deletion. */
export function updatesOf([instanceNumber, changes]: InstanceChanges, target: Target): [number, string | null][] {
  const updates: [number, string | null][] = [];
  for (const change of changes) {
    if (!isKeyChange(change) || !matches(target, change[0])) continue;
    if (target.prefix) return [[instanceNumber, null]];
    updates.push([instanceNumber, watchedTextOf(change)]);
  }
  return updates;
}

function firstOf({ stored, unstored, next }: Span): number {
  return Math.max(stored.from(next), unstored.from(next));
}

function* recordsOf({ stored, unstored }: Span, from: number): Generator<InstanceChanges, void> {
  const others = unstored.since(from);
  let other = others.next().value?.[0];
  for (const [record] of stored.since(from)) {
    for (; other !== undefined && other[0] < record[0]; other = others.next().value?.[0]) yield other;
    if (other?.[0] !== record[0]) {
      yield record;
      continue;
    }
    yield [record[0], [...record[1], ...other[1]].filter(isKeyChange).sort((a, b) => revisionOf(a) - revisionOf(b))];
    other = others.next().value?.[0];
  }
  for (; other !== undefined; other = others.next().value?.[0]) yield other;
}
