import { unbatched } from "../../../src/sim/checkers/batches.ts";
import type { OperationResult, SingleCall } from "../../../src/store/operations.ts";
import type { Refusal } from "../../../src/store/refusals.ts";

/** Outlasts the days by which the hosts' clocks differ, because `RepeatedKeys` does not model the expiry of answers. */
export const IDEMPOTENCY_TTL_MS = 365 * 24 * 3_600_000;

/** A command, timer or maintenance call, and what has become of it. A refusal within a batch is not included. */
export interface CallResult {
  readonly call: SingleCall;
  readonly isApplied: boolean;
  readonly result?: string | undefined;
  readonly refusal?: Refusal;
}

/** Returns the calls that are no duplicates. A batch stands for its commands. */
export function newCalls(results: readonly OperationResult[]): CallResult[] {
  return results.flatMap((outcome): CallResult[] => {
    if (outcome.operation.kind !== "commit" || !outcome.isNew) return [];
    const { call } = outcome.operation;
    if (call.kind === "batch") return unbatched([outcome]);
    if (outcome.kind === "applied") return [{ call, isApplied: true, result: outcome.result }];
    return [{ call, isApplied: false, ...(outcome.kind === "refused" && { refusal: outcome }) }];
  });
}

/** Recognizes the commands that only get the kept answer of an earlier one with the same idempotency key. */
export class RepeatedKeys {
  /** By key: the instance and position of its first applied command. Every node announces the same ones. */
  readonly #firstUses = new Map<string, string>();

  /** Returns the new calls of an instance, without those repeats. Call it in the chain's order. */
  withoutRepeats(instanceNumber: number, results: readonly OperationResult[]): CallResult[] {
    return newCalls(results).filter(({ call, isApplied }, position) => {
      if (call.kind !== "command" || call.idempotencyKey === undefined || !isApplied) return true;
      const place = `${instanceNumber}.${position}`;
      return this.#firstUses.getOrInsert(call.idempotencyKey, place) === place;
    });
  }
}
