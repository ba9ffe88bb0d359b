import type { Update } from "./entry.ts";
import { footprintOf } from "./footprint.ts";
import type { Forecast } from "./forecast.ts";

/**
 * Decides which updates may share an entry (C5 in safety.md).
 *
 * A conditional update that may succeed is the last in its entry that touches its key. So each key's fencing tokens,
 * which are instance numbers, rise strictly. Updates that only check a key may share an entry, so the writes that one
 * lock guards are batched.
 */
export class ClosedKeys {
  /** Whether no further update may follow. */
  areAllClosed = false;
  readonly #toWrites = new Set<string>();
  readonly #toChecks = new Set<string>();

  /** Without a `forecast`, every update may succeed. */
  constructor(private readonly hasIndependentKeys: boolean, private readonly forecast: Forecast | null) {}

  /** Adds the entry's next update. Returns `false` if it must wait for a later entry. */
  admit(update: Update): boolean {
    if (this.areAllClosed) return false;
    const footprint = footprintOf(update);
    const { keys, written, prefixes, isConditional } = footprint;
    if (written.some((key) => this.#toWrites.has(key)) || keys.some((key) => this.#toChecks.has(key))) return false;
    if (prefixes.some((prefix) => [...this.#toWrites].some((key) => key.startsWith(prefix)))) return false;
    if (isConditional && this.forecast?.isSureToFail(update)) return true;
    this.forecast?.add(update, footprint);
    if (!isConditional) return true;
    this.areAllClosed = !this.hasIndependentKeys || prefixes.length > 0;
    for (const key of keys) this.#toWrites.add(key);
    for (const key of written) this.#toChecks.add(key);
    return true;
  }
}
