import { attributesOf } from "./row.ts";
import { revisionOf } from "./steps.ts";
import type { Store } from "./store.ts";

interface Attempt {
  readonly key: string;
  readonly lease: string;
  readonly revision: number;
  /** What the subclass has done instead of deleting the key. */
  readonly reason: string;
}

/** Collects the keys that a subclass of `Values` has kept although the end of their lease should have deleted them. */
export class OutlivingKeys {
  /** A deletion is tried again if a checkpoint fails. Only the last attempt counts. */
  readonly #attempts = new Map<string, Attempt>();

  add(attempt: Attempt): void {
    this.#attempts.set(`${attempt.revision} ${attempt.key}`, attempt);
  }

  /** Call this after an entry. It leaves out the attempts that were rolled back, and the keys that a later update has written. */
  takeWarnings(store: Store): string[] {
    if (this.#attempts.size === 0) return [];
    const attempts = [...this.#attempts.values()];
    this.#attempts.clear();
    return attempts.filter((attempt) => hasOutlived(store, attempt)).map(({ key, lease, reason }) =>
      `the key ${
        JSON.stringify(key)
      } has outlived lease ${lease} and no longer expires, because the subclass of Values ` +
      `${reason}. Let the subclass accept deletions (commands whose value is null), and then delete the key`
    );
  }
}

function hasOutlived(store: Store, { key, lease, revision }: Attempt): boolean {
  const row = store.rows.get(key);
  if (row === undefined) return false;
  const holder = attributesOf(row).lease;
  // A failed checkpoint brings back the row with its ended lease.
  return holder === undefined ? revisionOf(row) === revision : holder === lease && store.lease(lease) === undefined;
}
