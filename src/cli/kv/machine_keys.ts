// Says how to change a key that belongs to a state machine.
import { MACHINE_PREFIX } from "../../node/machine/replicated/program.ts";
import { isRecurrenceKey } from "../../node/machine/replicated/recurrences.ts";
import { ALL_TIMERS, DROPPED_KEY, FAILED_PREFIX, TIMER_PREFIX } from "../../node/machine/replicated/timer_rows.ts";
import { quoted } from "../../system/platform/shell.ts";

const cancel = (selection: object): string => `paxos propose ${quoted(JSON.stringify([".timers.cancel", selection]))}`;

/** Returns the advice for a key or prefix that `--repair` cannot change; `null` if it may be an item's. */
export function adviceForInternalKey(key: string, isPrefix: boolean): string | null {
  if (isRecurrenceKey(key)) return "to end a recurring command, remove it from `recurring`, and deploy that file";
  if (key === FAILED_PREFIX || key === DROPPED_KEY) {
    return `to cancel all failed timers: ${cancel({ state: "failed" })}`;
  }
  const folder = [TIMER_PREFIX, FAILED_PREFIX].find((prefix) => key.startsWith(prefix) && key !== prefix);
  if (folder !== undefined && !isPrefix) return `to cancel this timer: ${cancel({ id: key.slice(folder.length) })}`;
  const state = key.startsWith(`${ALL_TIMERS}_`) ? "failed" : "pending";
  if (key.startsWith(ALL_TIMERS)) return `to cancel a command's ${state} timers: ${cancel({ name: "COMMAND", state })}`;
  const isInternal = key.startsWith(`${MACHINE_PREFIX}.`) || (key === MACHINE_PREFIX && !isPrefix);
  return isInternal ? "the nodes maintain this key themselves, and only a restore replaces it" : null;
}
