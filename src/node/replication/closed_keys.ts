import type { Update } from "../../store/entry.ts";
import { footprintOf } from "./footprint.ts";
import type { Forecast } from "./forecast.ts";

/**
 * Decides which updates may share an entry (C5 in safety.md).
 *
 * No update may change a key after a conditional update of it. So each key's fencing tokens, which are instance
 * numbers, rise strictly, and a client whose condition has failed misses no change if it watches from the next
 * instance.
 *
 * Updates that are sure to fail change nothing, so the losers of a race are batched. So are those that only check a
 * key, such as the writes that one lock guards.
 */
export class ClosedKeys {
  /** Whether no further update may follow. */
  areAllClosed = false;
  readonly #toWrites = new Set<string>();
  readonly #toChecks = new Set<string>();

  /** Without a `forecast`, every update may succeed. */
  constructor(private readonly forecast: Forecast | null) {}

  /** Adds the entry's next update. Returns `false` if it must wait for a later entry. */
  admit(update: Update): boolean {
    if (this.areAllClosed) return false;
    const footprint = footprintOf(update);
    const { keys, written, prefixes, isConditional } = footprint;
    if (!isConditional || !this.forecast?.isSureToFail(update)) {
      // An update that must wait counts too, so that one that depends on it does not overtake it and fail.
      this.forecast?.add(update, footprint);
      if (written.some((key) => this.#toWrites.has(key)) || keys.some((key) => this.#toChecks.has(key))) return false;
      if (prefixes.some((prefix) => [...this.#toWrites].some((key) => key.startsWith(prefix)))) return false;
    }
    if (!isConditional) return true;
    this.areAllClosed = prefixes.length > 0;
    for (const key of keys) this.#toWrites.add(key);
    for (const key of written) this.#toChecks.add(key);
    return true;
  }
}
