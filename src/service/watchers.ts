import type { Asker } from "../node/pending_updates.ts";
import type { WatchRequest } from "../node/requests.ts";
import type { UpdateResult } from "../node/state/sessions.ts";
import type { ChainView } from "./chain_view.ts";
import { respond } from "./replies.ts";

/** How many instances to remember for watching clients. */
export const MAX_RECENT = 1024;

/** The total length of the values to remember, in UTF-16 units. Otherwise they would take much memory. */
export const MAX_RECENT_UNITS = 100_000;

/** How many clients may watch a node. One more replaces the one that has waited longest. */
export const MAX_WATCHERS = 1024;

/** The total length of the values in one answer, in UTF-16 units. */
const ENOUGH_UNITS = 8_000;

/** What one instance has changed: a key, its value, the next key, and so on. Pairs would give the garbage collector far more to copy. */
type Changes = readonly (string | null)[];

const NOTHING: Changes = [];

interface Watcher {
  readonly asker: Asker;
  readonly key: string;
  readonly from: number;
  readonly deadlineMs: number;
}

/** Tells clients about updates as soon as they are applied. It remembers only the recent ones. */
export class Watchers {
  /** A ring with the changes of each instance, from `#first` to the one before `#next`; `null` for one that was skipped. */
  #recent: (Changes | null)[] = [];
  #first = 0;
  #next = 0;
  #units = 0;
  /** The key is the request ID. */
  #waiting = new Map<string, Watcher>();

  /** `node` is the node to watch. */
  constructor(readonly node: ChainView) {}

  /** How many clients are watching. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Answers the client at once if it asks about the past, and otherwise when there is an update. */
  add(asker: Asker, { requestId, key = "", from, timeoutMs }: WatchRequest): void {
    const { instanceNumber, env } = this.node;
    // A client that asks where to begin is answered at once. If that answer is lost, it misses no update.
    if (from === null) return this.#answer(asker, key, instanceNumber);
    this.#waiting.delete(requestId);
    const watcher = { asker, key, from, deadlineMs: env.now() + timeoutMs };
    if (this.#tells(watcher, from)) return;
    this.#waiting.set(requestId, watcher);
    const [oldest] = this.#waiting.keys();
    if (this.#waiting.size > MAX_WATCHERS && oldest !== undefined) this.#waiting.delete(oldest);
  }

  /** Call this when an instance was applied with these results. */
  applied(results: readonly UpdateResult[]): void {
    const news = results.filter(({ applied, isNew }) => applied && isNew);
    const changes = new Array<string | null>(2 * news.length);
    news.forEach(({ update: { key = "", value } }, index) => {
      changes[2 * index] = key;
      changes[2 * index + 1] = value;
    });
    this.#append(changes);
    if (this.#waiting.size > 0) this.#review();
  }

  #append(changes: Changes | null): void {
    this.#units += unitsOf(changes ?? NOTHING);
    while (this.#first < this.#next && (this.#next - this.#first >= MAX_RECENT || this.#units > MAX_RECENT_UNITS)) {
      this.#units -= unitsOf(this.#changesOf(this.#first) ?? NOTHING);
      this.#recent[this.#first++ % MAX_RECENT] = NOTHING;
    }
    this.#recent[this.#next++ % MAX_RECENT] = changes;
  }

  /** Call this after catching up. The updates in between are unknown, so clients are told about a gap. */
  skipped(): void {
    const { instanceNumber } = this.node;
    const count = instanceNumber - this.#next;
    if (this.#first === this.#next || count < 0 || count >= MAX_RECENT) {
      this.#recent = [];
      this.#units = 0;
      this.#first = this.#next = instanceNumber;
    }
    while (this.#next < instanceNumber) this.#append(null);
    this.#review();
  }

  #changesOf(instanceNumber: number): Changes | null {
    return instanceNumber < this.#next ? this.#recent[instanceNumber % MAX_RECENT] ?? null : NOTHING;
  }

  /** Those who wait have seen all instances but the last. */
  #review(): void {
    for (const [requestId, watcher] of this.#waiting) {
      if (this.#tells(watcher, Math.max(watcher.from, this.#next - 1))) this.#waiting.delete(requestId);
    }
  }

  /** Answers the watcher if there is news since the instance `unseen`. Returns whether its wait is over. */
  #tells({ asker, key, from, deadlineMs }: Watcher, unseen: number): boolean {
    // If a value has not changed for long, an empty answer moves the client forward. Otherwise it would later seem to have missed
    // something.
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
      // The next answer tells of the gap.
      if (changes === null) break;
      const values = valuesOf(changes, key);
      for (const value of values) units += value?.length ?? 0;
      // A single instance always fits.
      if (updates.length > 0 && units > ENOUGH_UNITS) break;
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
