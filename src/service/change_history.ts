import type { UpdatesResult } from "../node/requests.ts";
import type { Changes } from "../state/store.ts";

/** Maximum number of instances in the watch history. */
export const MAX_RECENT = 1024;

/** Maximum total length of the values in the watch history, in UTF-16 units. */
export const MAX_RECENT_UNITS = 100_000;

/** Maximum number of keys whose last change is remembered beyond the history. */
const MAX_TRACKED_KEYS = 10_000;

/** Soft limit on the total length of the values in one response, in UTF-16 units. */
const MAX_RESPONSE_UNITS = 8_000;

const NO_CHANGES: Changes = [];

/** A key, or with `prefix` all keys that begin with it. */
export interface Target {
  readonly key: string;
  readonly prefix?: boolean;
}

/** The changes of the most recent instances. */
export class ChangeHistory {
  /** Ring buffer of the changes in instances [`#first`, `#next`). `null` marks an instance skipped by a snapshot. */
  #recent: (Changes | null)[] = [];
  #first = 0;
  #next = 0;
  #units = 0;
  /** Each key's last change since `#trackedFrom`. It spares the watcher of an idle key a false gap. */
  readonly #changedAt = new Map<string, number>();
  #trackedFrom = 0;

  /** `writtenAt` returns the instance that set a key's current value, if known. It proves a key idle even across a gap. */
  constructor(private readonly writtenAt: (key: string) => number | null) {}

  /** The first instance that is not recorded yet. */
  get next(): number {
    return this.#next;
  }

  /** Records the next instance. Returns `false` if the history had to forget which keys are idle. */
  add(changes: Changes): boolean {
    for (let at = 0; at < changes.length; at += 2) this.#changedAt.set(changes[at]!, this.#next);
    this.#append(changes);
    if (this.#changedAt.size <= MAX_TRACKED_KEYS) return true;
    this.#restartTracking();
    return false;
  }

  /** Records a gap that ends before this instance. */
  skipTo(instanceNumber: number): void {
    const count = instanceNumber - this.#next;
    if (this.#first === this.#next || count < 0 || count >= MAX_RECENT) {
      this.#recent = [];
      this.#units = 0;
      this.#first = this.#next = instanceNumber;
    }
    while (this.#next < instanceNumber) this.#append(null);
    this.#restartTracking();
  }

  /** Returns the first updates from instance `wanted` on. They start later if there is a gap, and end before the next gap. */
  since(target: Target, wanted: number): Omit<UpdatesResult, "result"> {
    const updates: [number, string | null][] = [];
    if (this.#isIdle(target, wanted)) return { from: wanted, next: Math.max(wanted, this.#next), updates };
    let from = Math.max(wanted, this.#first);
    while (from < this.#next && this.#recent[from % MAX_RECENT] === null) from++;
    let next = from;
    for (let units = 0; next < this.#next; next++) {
      const changes = this.#recent[next % MAX_RECENT];
      if (!changes) break;
      const values = valuesOf(changes, target);
      for (const value of values) units += value?.length ?? 0;
      // A single instance always fits.
      if (updates.length > 0 && units > MAX_RESPONSE_UNITS) break;
      for (const value of values) updates.push([next, value]);
    }
    return { from, next, updates };
  }

  #isIdle({ key, prefix }: Target, from: number): boolean {
    if (from >= this.#next) return true;
    if (from < this.#trackedFrom) return !prefix && (this.writtenAt(key) ?? from) < from;
    if (!prefix) return (this.#changedAt.get(key) ?? -1) < from;
    if (from >= this.#first) return false;
    for (const [changed, at] of this.#changedAt) if (at >= from && changed.startsWith(key)) return false;
    return true;
  }

  #restartTracking(): void {
    this.#changedAt.clear();
    this.#trackedFrom = this.#next;
  }

  #append(changes: Changes | null): void {
    this.#units += unitsOf(changes ?? NO_CHANGES);
    while (this.#first < this.#next && (this.#next - this.#first >= MAX_RECENT || this.#units > MAX_RECENT_UNITS)) {
      this.#units -= unitsOf(this.#recent[this.#first % MAX_RECENT] ?? NO_CHANGES);
      this.#recent[this.#first++ % MAX_RECENT] = NO_CHANGES;
    }
    this.#recent[this.#next++ % MAX_RECENT] = changes;
  }
}

/** For a prefix, one `null` stands for all matching changes: its watcher reads the keys again anyway. */
function valuesOf(changes: Changes, { key, prefix }: Target): (string | null)[] {
  if (prefix) return changes.some((changed, at) => at % 2 === 0 && changed!.startsWith(key)) ? [null] : [];
  return changes.filter((_, at) => at % 2 === 1 && changes[at - 1] === key);
}

function unitsOf(changes: Changes): number {
  let units = 0;
  // Deletions count too, because one transaction can make thousands.
  for (let at = 1; at < changes.length; at += 2) units += changes[at]?.length || 1;
  return units;
}
