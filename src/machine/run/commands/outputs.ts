// Turns a call of a machine into its output, without changing the store.
import type { Output, Update, Write } from "../../../store/entry.ts";
import { MAX_CHANGE_BYTES } from "../../../store/limits.ts";
import { REFUSALS, refusedOutput } from "../../../store/refusals.ts";
import type { Program } from "../../program.ts";
import { outputBytes, valueBytes } from "../../../store/sizes.ts";
import type { CommandPlace } from "../../../store/state_machine.ts";
import { type Rows, Workspace } from "../workspace.ts";
import { builtInOf, runBuiltIn } from "../built_ins.ts";
import { isMigration } from "../maintenance_updates.ts";
import { endTimer } from "../../timers/recurrences.ts";
import { runBound } from "../../deploys/bound_calls.ts";
import { endRecording } from "../../actions/lifecycle.ts";
import { TIMER_PREFIX } from "../../../store/machine_keys.ts";
import { callOf } from "../call.ts";

/** The weight of a read is divided by this before it counts towards a full instance, because reads are cheaper. */
export const READS_PER_CHANGE = 10;

/**
 * Runs a command or a timer, and throws what that throws. A timer's output also ends the timer, and has no result,
 * because no client waits for one.
 */
export function runCommand(program: Program, keys: Workspace, update: Update, place: CommandPlace): Output {
  const { timer, value } = update;
  const call = callOf(update);
  // A built-in command would ignore a condition, so a call that has one goes to the program, which refuses it.
  const hasCondition = update.expect !== undefined || update.expectInstance !== undefined;
  const builtIn = hasCondition ? undefined : builtInOf(call);
  // A migration sets `timer` too, but has no row to delete. The deletion would count as a write, and so change where
  // its page ends.
  if (timer !== undefined && !isMigration(update)) {
    endTimer(keys, timer, place.now);
    endRecording(keys, timer.slice(TIMER_PREFIX.length));
  }
  const run = (text: string): string | undefined =>
    program.command(keys, text === (value ?? "") ? update : { ...update, value: text }, place);
  const runCall = (): string | undefined =>
    builtIn === undefined ? runBound(program, keys, call, run) : runBuiltIn(builtIn, call, keys, place, program);
  const result = isMigration(update) ? runCall() : keys.run(runCall);
  const { writes } = keys;
  return result === undefined || timer !== undefined ? { writes } : { writes, result };
}

/** Returns the writes that end a timer whose command has failed, apart from the record of the failure. */
export function writesToEnd(rows: Rows, timer: string, now: number): Write[] {
  const keys = new Workspace(rows, true);
  endTimer(keys, timer, now);
  return keys.writes;
}

/** Refuses writes that the store would refuse for their size. An entry with them might not fit in a message. */
export function withinLimit(output: Output): Output {
  if (outputBytes(output) <= MAX_CHANGE_BYTES) return output;
  const bytes = output.writes!.reduce((sum: number, write: Write) => sum + valueBytes(write), 0);
  return bytes <= MAX_CHANGE_BYTES ? output : refusedOutput(REFUSALS.tooManyChanges(MAX_CHANGE_BYTES));
}
