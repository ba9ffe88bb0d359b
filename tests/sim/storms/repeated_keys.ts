import type { OperationResult } from "../../../src/store/operations.ts";
import { unbatched } from "../../../src/sim/checkers/batches.ts";

/** Outlasts the days by which the hosts' clocks differ, because `RepeatedKeys` does not model the expiry of answers. */
export const IDEMPOTENCY_TTL_MS = 365 * 24 * 3_600_000;

/** Recognizes the commands that only get the kept answer of an earlier one with the same idempotency key. */
export class RepeatedKeys {
  /** By key: the instance and position of its first applied command. Every node announces the same ones. */
  readonly #firstUses = new Map<string, string>();

  /** Returns the results of an instance's single commands, without those repeats. Call it in the chain's order. */
  withoutRepeats(instanceNumber: number, results: readonly OperationResult[]): OperationResult[] {
    return unbatched(results).filter(({ update: { idempotencyKey }, applied, isNew }, position) => {
      if (idempotencyKey === undefined || !applied || !isNew) return true;
      const place = `${instanceNumber}.${position}`;
      return this.#firstUses.getOrInsert(idempotencyKey, place) === place;
    });
  }
}
