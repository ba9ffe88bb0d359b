import type { Effect } from "../../node/ports.ts";
import { isMigration } from "../../machine/run/maintenance_updates.ts";
import { causeOfCode } from "../../store/refusals.ts";
import { describeItems, type MachineView } from "../storms/machine_view.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";

/** Checks the invariant of a user-defined state machine, and that its migrations succeed. */
export class InvariantChecker implements Checker {
  /** `check` throws if the state breaks the rule. */
  constructor(
    readonly check: (collections: unknown) => void,
    readonly view: MachineView,
  ) {}

  announced({ name, instanceNumber, snapshot: { machine } }: Witness, effect: Effect): Violation | null {
    if (effect.kind === "trouble" && effect.code === "overlong_call") {
      return { kind: "error", message: effect.reason ?? effect.text, rule: "every command ends within its time limit" };
    }
    if (effect.kind !== "chosen" && effect.kind !== "caught_up") return null;
    for (const result of effect.kind === "chosen" ? effect.results : []) {
      const isPage = result.operation.kind === "commit" && isMigration(result.operation.call);
      if (!isPage || result.kind !== "refused" || causeOfCode(result.code) === "no_room") continue;
      return { kind: "error", message: result.text, rule: "every migration succeeds" };
    }
    try {
      const collections = this.view(machine);
      if (collections !== null) this.check(collections);
      return null;
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      const message = `${why}; before instance ${instanceNumber} node ${name} has ${describeItems(machine)}`;
      return { kind: "error", message, rule: "the check of the state machine holds after every instance" };
    }
  }
}
