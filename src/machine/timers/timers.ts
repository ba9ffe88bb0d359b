import { addHold, deleteTimer, paddedTime, SALT_KEY, TIME_DIGITS, withVersion } from "./timer_rows.ts";
import type { DeployRecord, Keys } from "../program.ts";
import { TIMER_PREFIX } from "../machine_keys.ts";
import type { CommandPlace } from "../../store/state_machine.ts";
import { revisionAt } from "../../store/steps.ts";
import { encodeFor, TIMER } from "../define/plain_json.ts";
import type { Timers } from "../define/collection_types.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { parseCommands } from "../define/calls.ts";
import { withoutUndefined } from "../run/call.ts";
import { type Action, ACTION_PREFIX, addAction } from "../actions/rows.ts";
import { actionId, derivedId } from "../actions/ids.ts";
import { cancelAction, endRecording, newAction } from "../actions/lifecycle.ts";
import type { Catalog } from "../define/catalog.ts";
import { checkScheduled } from "./timer_checks.ts";

const padded = (number: number, digits: number): string => String(number).padStart(digits, "0");

/**
 * Returns the timers as one call sees them. Their IDs sort by time, and then in the order in which they were scheduled.
 * `timerKey` is set if the call is a timer. `versionOf` returns the version of a new timer's call, and the deploy
 * record, which says whether the timer's row must state that version.
 */
export function timersOf(
  keys: Keys,
  catalog: Catalog,
  commands: readonly string[],
  place: CommandPlace,
  timerKey: string | null,
  versionOf?: () => Readonly<{ version: number; deploy: DeployRecord | undefined }>,
): Timers {
  const { instanceNumber, position, now, isHeld, clusterId = "" } = place;
  let count = 0;
  const derive = (name: string, argument: unknown): string | null =>
    timerKey && derivedId(timerKey, count, [keys.peek(SALT_KEY) ?? clusterId, name, argument]);
  // A migration schedules calls of its own version, which the build's schemas need not describe.
  const check = (name: string, call: string): unknown => versionOf ?? checkScheduled(catalog.calls, name, call);
  return {
    schedule(at: number, name: string, argument?: unknown) {
      // Reject a delay that was passed as a time, which looks like a date in the 1970s, unless the clock is that early
      // too, as in a unit test.
      if (!Number.isFinite(at) || (at < 1e11 && now > 1e12) || Math.ceil(at) >= 10 ** TIME_DIGITS) {
        throw failureQuoting(
          `${at}`,
          (it) => `the time of a timer is ${it}: use Unix milliseconds, such as now + 60_000`,
        );
      }
      const { version, deploy } = versionOf?.() ?? { version: catalog.calls.version, deploy: catalog.deployIn(keys) };
      const policy = catalog.calls.actions.get(name);
      if (policy !== undefined) {
        const call = timerCall(name, argument, [name], version);
        check(name, call);
        let id: string;
        do {
          id = derive(name, argument) ?? actionId(place, count, call);
          count++;
        } while (keys.get(ACTION_PREFIX + id) !== null);
        const action: Action = {
          ...newAction(id, Math.max(Math.ceil(at), Math.floor(now)), call, policy),
          ...(timerKey !== null && { scheduledAt: Math.floor(now) }),
          ...(isHeld && { held: true }),
        };
        keys.atomically(() => addAction(keys, action));
        return id;
      }
      const value = timerCall(name, argument, commands, deploy?.timerVersion && version);
      check(name, value);
      const time = paddedTime(Math.max(Math.ceil(at), now + 1));
      // The time and revision change if this call runs again after a restore, so its actions derive their IDs from
      // this.
      const origin = timerKey === null ? "" : `-${derive(name, null)}`;
      for (;;) {
        const id = `${time}-${padded(revisionAt(instanceNumber, position), 16)}-${padded(count++, 5)}${origin}`;
        // A restored timer may come from a cluster that has used this instance number too.
        if (keys.get(TIMER_PREFIX + id) !== null) continue;
        // The mark comes first, because the command may catch an error of the second write.
        if (isHeld) addHold(keys, id);
        keys.set(TIMER_PREFIX + id, value);
        return id;
      }
    },
    cancel(id) {
      if (typeof id !== "string") return false;
      let existed = false;
      keys.atomically(() => {
        existed = cancelAction(keys, id) || deleteTimer(keys, id);
        endRecording(keys, id);
      });
      return existed;
    },
  };
}

/** Returns the value of a timer's row. Throws unless it is a valid call of one of these commands. */
export function timerCall(name: string, argument: unknown, commands: readonly string[], version?: number): string {
  const value = encodeFor(TIMER, withoutUndefined([name, argument]))!;
  try {
    parseCommands(value, commands);
  } catch (error) {
    // The machine's code has built this call, so the error is the machine's, and not the client's.
    const failure = failureQuoting((error as Error).message, (why) => `the call of a timer is invalid: ${why}`);
    // The text may be replicated, so the simulator gets the cause separately.
    throw commands.includes(name) ? failure : Object.assign(failure, { unknownTimer: name });
  }
  return withVersion(value, argument !== undefined, version);
}
