// Turns a call of a machine into its output, without changing the store.
import { MAX_CHANGE_BYTES } from "../../../store/limits.ts";
import { TIMER_PREFIX } from "../../machine_keys.ts";
import type { Invocation, Output, SingleCall, Write } from "../../../store/operations.ts";
import { type Refusal, REFUSALS } from "../../../store/refusals.ts";
import { outputBytes, updateBytes, valueBytes } from "../../../store/sizes.ts";
import type { CommandPlace } from "../../../store/state_machine.ts";
import { revisionAt } from "../../../store/steps.ts";
import { endRecording } from "../../actions/lifecycle.ts";
import { runBound } from "../../deploys/bound_calls.ts";
import type { Program } from "../../program.ts";
import { endTimer } from "../../timers/recurrences.ts";
import { removeHold } from "../../timers/timer_rows.ts";
import { builtInOf, runBuiltIn } from "../built_ins.ts";
import { callOf } from "../call.ts";
import { type Rows, Workspace } from "../workspace.ts";

/**
 * Runs a call, and throws what that throws. A timer's output also ends the timer. Only a client's command has a result,
 * because nobody waits for the others.
 */
export function runCommand(program: Program, keys: Workspace, given: SingleCall, place: CommandPlace): Output {
  const call = callOf(given);
  const builtIn = builtInOf(call);
  if (given.kind === "timer") {
    const id = given.key.slice(TIMER_PREFIX.length);
    endTimer(keys, given.key, place.now);
    endRecording(keys, id);
    if (removeHold(keys, id)) place = { ...place, isHeld: true };
  }
  const run = (text: string): string | undefined =>
    program.command(keys, text === given.text ? given : { ...given, text }, place);
  const runCall = (): string | undefined =>
    builtIn === undefined ? runBound(program, keys, call, run) : runBuiltIn(builtIn, call, keys, place, program);
  const result = keys.run(program, call, runCall);
  const { writes } = keys;
  return result === undefined || given.kind !== "command" ? { writes } : { writes, result };
}

export function failed(failure: Refusal): Output {
  return { writes: [], failure };
}

/** Returns the writes that end a timer whose command has failed, apart from the record of the failure. */
export function writesToEnd(rows: Rows, key: string, now: number): Write[] {
  const keys = new Workspace(rows, true);
  endTimer(keys, key, now);
  return keys.writes;
}

/**
 * Refuses writes that the store would refuse for their size. An entry with them might not fit in a message. The store
 * also counts each row's revisions, so a timer must leave space for them: only its proposer can record its failure.
 */
export function withinLimit(output: Output, { kind }: SingleCall, { instanceNumber }: CommandPlace): Output {
  const { writes } = output;
  const revisionBytes = kind === "timer" ? writes.length * (2 * valueBytes(revisionAt(instanceNumber)) + 6) : 0;
  if (outputBytes(output) + revisionBytes <= MAX_CHANGE_BYTES) return output;
  const bytes = writes.reduce((sum: number, write: Write) => sum + valueBytes(write), revisionBytes);
  return bytes <= MAX_CHANGE_BYTES ? output : failed(REFUSALS.tooManyChanges(MAX_CHANGE_BYTES));
}

/** About what a commit takes as JSON besides its call and its output: names of fields, a session and a policy. */
const FRAME_BYTES = { ofClient: 130, ofTimer: 50, ofFailedTimer: 120 };

/** Returns about how much the commit of this output adds to its entry. A small call takes less than half of that. */
export function commitBytes(call: Invocation, output: Output): number {
  const bytes = updateBytes(call) + outputBytes(output);
  if (call.kind === "command" || call.kind === "batch") return bytes + FRAME_BYTES.ofClient + (call.token?.length ?? 0);
  if (call.kind === "maintenance" || output.failure === undefined) return bytes + FRAME_BYTES.ofTimer;
  // The record repeats the call and the error, and the deletion of the timer its key.
  return 2 * bytes + call.key.length + FRAME_BYTES.ofFailedTimer;
}
