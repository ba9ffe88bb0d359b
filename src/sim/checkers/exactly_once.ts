import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import { MAINTENANCE_KEY } from "../../machine/run/call.ts";

/**
 * No write is applied in two instances. Writes are identified by their values, which the default workload keeps unique.
 */
export class ExactlyOnceChecker implements Checker {
  #instanceOfWrite = new Map<string, number>();

  /** With `repeats`, values need not be unique, and writes are identified by session and sequence number. */
  constructor(readonly repeats = false) {}

  /** Compares the new values of an instance with earlier ones. A repeated update must have no effect. */
  announced(_witness: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, results } = effect;
    for (const { update: { value, session, timer }, applied, isNew } of results) {
      if (!applied || !isNew || value === null || timer === MAINTENANCE_KEY) continue;
      const write = timer ?? (this.repeats ? String(session) : value);
      const before = this.#instanceOfWrite.get(write) ?? instanceNumber;
      this.#instanceOfWrite.set(write, before);
      if (before === instanceNumber) continue;
      const written = JSON.stringify(value);
      const message = `${written} was written once, but instances ${before} and ${instanceNumber} both apply it`;
      return { kind: "exactly-once", message };
    }
    return null;
  }
}
