// Turns a call of a keyed machine into its output, without changing the store.
import type { Output, Update, Write } from "../entry.ts";
import { MAX_CHANGE_BYTES } from "../limits.ts";
import { REFUSALS, refusedOutput } from "../refusals.ts";
import type { Program } from "./program.ts";
import { valueBytes } from "../sizes.ts";
import type { CommandPlace } from "../state_machine.ts";
import { POSITIONS } from "../store/steps.ts";
import type { Workspace } from "./workspace.ts";

/** Reading is this much cheaper than a change, when it comes to filling an instance. */
export const READS_PER_CHANGE = 10;

/** Runs a command, or a timer, which deletes itself and has no client for a result. Throws what the command throws. */
export function runCommand(program: Program, keys: Workspace, update: Update, place: CommandPlace): Output {
  if (update.timer !== undefined) keys.set(update.timer, null);
  const result = program.command(keys, update, place);
  const { writes } = keys;
  return result === undefined || update.timer !== undefined ? { writes } : { writes, result };
}

/** Runs `upgrade` as the only change of an instance. */
export function runUpgrade(
  program: Program,
  keys: Workspace,
  old: unknown,
  place: Omit<CommandPlace, "position">,
): Output {
  program.upgrade(keys, old, { ...place, position: POSITIONS - 1 });
  return { writes: keys.writes };
}

/** Refuses writes that the store would refuse for their size. An entry with them might not fit in a message. */
export function withinLimit(output: Output): Output {
  const bytes = output.writes!.reduce((sum: number, write: Write) => sum + valueBytes(write), 0);
  return bytes <= MAX_CHANGE_BYTES ? output : refusedOutput(REFUSALS.tooManyChanges(MAX_CHANGE_BYTES));
}
