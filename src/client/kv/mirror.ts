// A watcher's copy of the watched keys.
import { compareKeys, partitionPoint } from "../../common/key_order.ts";
import type { KvEntry, KvUpdate } from "./types.ts";

export type Difference = Pick<KvUpdate, "written" | "deleted">;

/** Changes are merged at the latest when there are this many, plus a quarter of the number of keys. */
const MIN_PENDING = 1000;

/**
 * Merges changes into the sorted keys only when somebody reads those, so that a change costs nothing for the other
 * keys.
 */
export class Mirror {
  #entries: readonly KvEntry[];
  /**
   * The written entries and deleted keys that are not merged into `#entries` yet. Views share this array, so it is only
   * appended to.
   */
  #pending: (KvEntry | string)[] = [];

  constructor(entries: readonly KvEntry[]) {
    this.#entries = entries;
  }

  apply({ written, deleted }: Difference): void {
    for (const change of [...written, ...deleted]) this.#pending.push(change);
    if (this.#pending.length > MIN_PENDING + this.#entries.length / 4) this.view()();
  }

  /** Returns a function that returns the keys as they are now, whenever it is called. */
  view(): () => readonly KvEntry[] {
    const entries = this.#entries;
    const pending = this.#pending;
    const { length } = this.#pending;
    let merged: readonly KvEntry[] | undefined;
    return () => {
      if (merged !== undefined) return merged;
      const all = merge(entries, pending.slice(0, length));
      if (pending === this.#pending) [this.#entries, this.#pending] = [all, pending.slice(length)];
      // Return a copy, because the caller may sort its array.
      return merged = all.slice();
    };
  }
}

function merge(entries: readonly KvEntry[], changes: readonly (KvEntry | string)[]): KvEntry[] {
  const latest = new Map(changes.map((change) => [typeof change === "string" ? change : change.key, change]));
  const merged: KvEntry[] = [];
  let at = 0;
  for (const key of [...latest.keys()].sort(compareKeys)) {
    const end = partitionPoint(entries, (entry) => compareKeys(entry.key, key) < 0, at);
    while (at < end) merged.push(entries[at++]!);
    if (entries[at]?.key === key) at++;
    const change = latest.get(key)!;
    if (typeof change !== "string") merged.push(change);
  }
  while (at < entries.length) merged.push(entries[at++]!);
  return merged;
}

/** Compares values too, because a re-created cluster can reuse a revision. */
export function difference(before: readonly KvEntry[], after: readonly KvEntry[]): Difference {
  const old = new Map(before.map((entry) => [entry.key, entry]));
  const written = after.filter((entry) => {
    const { key, revision, bytes } = entry;
    const earlier = old.get(key);
    old.delete(key);
    return earlier !== entry && (earlier?.revision !== revision || earlier.bytes.length !== bytes.length ||
      earlier.bytes.some((byte, index) => byte !== bytes[index]));
  });
  return { written, deleted: [...old.keys()] };
}
