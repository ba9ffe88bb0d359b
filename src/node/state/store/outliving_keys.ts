import { revisionOf } from "./steps.ts";
import type { Store } from "./store.ts";
import { attributesOf } from "./row.ts";

/**
 * The log buffers a limited number of lines, and collectors cut long ones. Only a single key or reason can exceed this.
 */
const MAX_LINE_LENGTH = 8000;
const ADVICE = "Let the subclass accept deletions (commands whose value is null), and then delete each key";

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

  /**
   * Call this after an entry. It leaves out the attempts that were rolled back, and the keys that a later update has
   * written.
   */
  takeWarnings(store: Store): string[] {
    if (this.#attempts.size === 0) return [];
    const attempts = [...this.#attempts.values()];
    this.#attempts.clear();
    const outliving = attempts.filter((attempt) => hasOutlived(store, attempt));
    const groups = Map.groupBy(outliving, ({ lease, reason }) => JSON.stringify([lease, reason]));
    // Groups share lines, because a reason that quotes its key makes a group of each key.
    const lines = pack([...groups.values()].flatMap(describe), MAX_LINE_LENGTH - ADVICE.length);
    return lines.map((clauses) => `${clauses.join("; ")}. ${ADVICE}`);
  }
}

function describe(group: readonly Attempt[]): string[] {
  const { lease, reason } = group[0]!;
  return pack(group.map(({ key }) => JSON.stringify(key)), MAX_LINE_LENGTH / 2).map((keys) => {
    const noun = keys.length === 1 ? "the key" : "each of the keys";
    return `${noun} ${keys.join(", ")} has outlived lease ${lease} and no longer expires, ` +
      `because the subclass of Values ${reason}`;
  });
}

/** Splits the texts into runs of at most `maxLength` characters, including a separator of two after each text. */
function pack(texts: readonly string[], maxLength: number): string[][] {
  const runs: string[][] = [];
  let length = Infinity;
  for (const text of texts) {
    if (length + text.length + 2 > maxLength) {
      runs.push([]);
      length = 0;
    }
    runs.at(-1)!.push(text);
    length += text.length + 2;
  }
  return runs;
}

function hasOutlived(store: Store, { key, lease, revision }: Attempt): boolean {
  const row = store.rows.get(key);
  if (row === undefined) return false;
  const holder = attributesOf(row).lease;
  // A failed checkpoint brings back the row with its ended lease.
  return holder === undefined ? revisionOf(row) === revision : holder === lease && store.lease(lease) === undefined;
}
