import type { Effect } from "../../node/ports.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Checks the invariant of a user-defined state machine. */
export class InvariantChecker implements Checker {
  /** `check` throws if the state breaks the rule. */
  constructor(readonly check: (state: unknown) => void) {}

  announced({ name, instanceNumber, snapshot: { machine } }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen" && effect.kind !== "caught_up") return null;
    const state = JSON.stringify(machine);
    try {
      this.check(JSON.parse(state));
      return null;
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      const message = `before instance ${instanceNumber} node ${name} has ${state}: ${why}`;
      return { kind: "error", message, rule: "the check of the state machine holds after every instance" };
    }
  }
}
