import type { Asker } from "../node/pending_updates.ts";
import type { WatchRequest } from "../node/requests.ts";
import type { UpdateResult } from "../node/state/sessions.ts";
import type { ChainView } from "./chain_view.ts";
import { respond } from "./replies.ts";

/** Maximum number of instances in the watch history. */
export const MAX_RECENT = 1024;

/** Maximum total length of the values in the watch history, in UTF-16 units. */
export const MAX_RECENT_UNITS = 100_000;

/** Maximum number of watchers per node. Beyond it, the oldest is evicted. */
export const MAX_WATCHERS = 1024;

/** Soft limit on the total length of the values in one response, in UTF-16 units. */
const MAX_RESPONSE_UNITS = 8_000;

/** One instance's changes as alternating keys and values. A flat array costs the garbage collector less than pairs. */
type Changes = readonly (string | null)[];

const NO_CHANGES: Changes = [];

interface Watcher {
  readonly asker: Asker;
  readonly key: string;
  readonly from: number;
  readonly deadlineMs: number;
}

/** Serves long-polling watch requests from a bounded history of updates. */
export class Watchers {
  /** Ring buffer of the changes in instances [`#first`, `#next`). `null` marks an instance skipped by a snapshot. */
  #recent: (Changes | null)[] = [];
  #first = 0;
  #next = 0;
  #units = 0;
  /** Pending watches by request ID. */
  #waiting = new Map<string, Watcher>();

  /** `node` is the node to watch. */
  constructor(readonly node: ChainView) {}

  /** How many clients are watching. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Responds immediately if the history has matching updates, and otherwise when one is applied. */
  add(asker: Asker, { requestId, key = "", from, timeoutMs }: WatchRequest): void {
    const { instanceNumber, env } = this.node;
    // Give a new watcher its start position first, so that it can retry a lost notification without missing updates.
    if (from === null) return this.#answer(asker, key, instanceNumber);
    this.#waiting.delete(requestId);
    const watcher = { asker, key, from, deadlineMs: env.now() + timeoutMs };
    if (this.#notifyIfDue(watcher, from)) return;
    this.#waiting.set(requestId, watcher);
    const [oldest] = this.#waiting.keys();
    if (this.#waiting.size > MAX_WATCHERS && oldest !== undefined) this.#waiting.delete(oldest);
  }

  /** Call this when an instance was applied with these results. */
  applied(results: readonly UpdateResult[]): void {
    const fresh = results.filter(({ applied, isNew }) => applied && isNew);
    const changes = new Array<string | null>(2 * fresh.length);
    fresh.forEach(({ update: { key = "", value } }, index) => {
      changes[2 * index] = key;
      changes[2 * index + 1] = value;
    });
    this.#append(changes);
    if (this.#waiting.size > 0) this.#notifyAll();
  }

  #append(changes: Changes | null): void {
    this.#units += unitsOf(changes ?? NO_CHANGES);
    while (this.#first < this.#next && (this.#next - this.#first >= MAX_RECENT || this.#units > MAX_RECENT_UNITS)) {
      this.#units -= unitsOf(this.#changesOf(this.#first) ?? NO_CHANGES);
      this.#recent[this.#first++ % MAX_RECENT] = NO_CHANGES;
    }
    this.#recent[this.#next++ % MAX_RECENT] = changes;
  }

  /** Records the instances skipped by a snapshot, which watchers see as a gap. */
  skipped(): void {
    const { instanceNumber } = this.node;
    const count = instanceNumber - this.#next;
    if (this.#first === this.#next || count < 0 || count >= MAX_RECENT) {
      this.#recent = [];
      this.#units = 0;
      this.#first = this.#next = instanceNumber;
    }
    while (this.#next < instanceNumber) this.#append(null);
    this.#notifyAll();
  }

  #changesOf(instanceNumber: number): Changes | null {
    return instanceNumber < this.#next ? this.#recent[instanceNumber % MAX_RECENT] ?? null : NO_CHANGES;
  }

  /** Checks only the latest instance: pending watchers were already checked against the earlier ones. */
  #notifyAll(): void {
    for (const [requestId, watcher] of this.#waiting) {
      if (this.#notifyIfDue(watcher, Math.max(watcher.from, this.#next - 1))) this.#waiting.delete(requestId);
    }
  }

  /** Responds if there is an update or gap at or after instance `unseen`. Returns whether the watch is finished. */
  #notifyIfDue({ asker, key, from, deadlineMs }: Watcher, unseen: number): boolean {
    // Advance the watcher of an idle key with an empty response before its position leaves the history. Otherwise it
    // would see a false gap.
    let isDue = from < this.#first || this.node.instanceNumber - from >= MAX_RECENT / 2;
    for (let at = unseen; !isDue && at < this.#next; at++) {
      const changes = this.#changesOf(at);
      isDue = changes === null || valuesOf(changes, key).length > 0;
    }
    if (isDue && this.node.env.now() < deadlineMs) this.#answer(asker, key, from);
    return isDue;
  }

  #answer(asker: Asker, key: string, wanted: number): void {
    let from = Math.max(wanted, this.#first);
    while (this.#changesOf(from) === null) from++;
    const updates: [number, string | null][] = [];
    let next = from;
    for (let units = 0; next < this.node.instanceNumber; next++) {
      const changes = this.#changesOf(next);
      // The next response reports the gap.
      if (changes === null) break;
      const values = valuesOf(changes, key);
      for (const value of values) units += value?.length ?? 0;
      // A single instance always fits.
      if (updates.length > 0 && units > MAX_RESPONSE_UNITS) break;
      for (const value of values) updates.push([next, value]);
    }
    respond(this.node, asker, { result: "updates", from, next, updates });
  }
}

function valuesOf(changes: Changes, key: string): (string | null)[] {
  return changes.filter((_, at) => at % 2 === 1 && changes[at - 1] === key);
}

function unitsOf(changes: Changes): number {
  let units = 0;
  for (let at = 1; at < changes.length; at += 2) units += changes[at]?.length ?? 0;
  return units;
}
