// Finds results that a caller would not get as they were returned, because they travel as JSON.
import { findNonJson } from "../../machine/define/plain_json.ts";
import { markOf } from "../../store/refusals.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { runWithin } from "../../system/platform/run_within.ts";
import type { Replica } from "./replica.ts";
import { Call } from "../../machine/run/call.ts";

const MAX_GUESSES = 30;
/** The time for all guesses of one query. A guessed argument may cause an endless loop. */
const GUESSING_MS = 100;

export class AlteredResults {
  /** One warning for each subject. */
  readonly warnings: Map<string, string> = new Map();

  check(subject: string, value: unknown, isGuessed: boolean): void {
    // This throws for a cycle, for which the call itself fails.
    ignoreErrors(() => {
      const part = findNonJson(value ?? null);
      // A guessed argument easily leads to `NaN` or `undefined`, which real callers would never see.
      if (part === null || (isGuessed && !part.startsWith("a "))) return;
      this.warnings.set(subject, `warning: ${subject} contains ${part}, which JSON alters: use only plain JSON`);
    });
  }

  /** `sample` makes no queries, so each is tried without an argument, and with parts of the latest commands' ones. */
  tryQueries(replica: Replica, names: readonly string[], commands: readonly string[], place: CommandPlace): void {
    const parts = commands.slice(-MAX_GUESSES).flatMap((command) => {
      const argument = new Call("command", command).argument ?? null;
      return argument instanceof Object ? [argument, ...Object.values(argument)] : [argument];
    });
    const guesses = [[], ...[...new Set([1, ...parts])].slice(0, MAX_GUESSES).map((part) => [part])];
    const onResult = (name: string, result: unknown) => this.check(`the result of the query ${name}`, result, true);
    for (const name of names) {
      runWithin(GUESSING_MS, () => {
        for (const guess of guesses) {
          try {
            replica.read(JSON.stringify([name, ...guess]), { ...place, onResult });
          } catch (error) {
            this.check(`a Refusal of the query ${name}`, markOf(error).original, true);
          }
        }
      });
    }
  }
}
