import {
  type AttemptEnd,
  type Claim,
  MAX_ACTION_BATCH,
} from "../../node/machine/actions/replicated/worker_protocol.ts";
import type { Commands, Names, Queries } from "../definition.ts";
import type { KeyedInstance, Schema } from "../keyed/definition.ts";
import type { ActionArgument, ClaimedAction } from "./definition.ts";
import { PLACE } from "../../node/state/state_machine.ts";
import type { Versions } from "../versions.ts";
import { applyOrThrow } from "../migrations/migrate.ts";
import { endAfterError } from "./attempt_end.ts";
import { programOf } from "../../node/machine/replicated/program.ts";
import { resultKey, timerUpdate } from "../../node/machine/timers/replicated/timer_rows.ts";

/**
 * Takes the due actions of a machine without a cluster, as a worker would. One that the test does not end is due again
 * ten seconds later.
 *
 * ```ts
 * import { action, claimActions, collection, machine } from "@paxos/paxos/machine";
 *
 * const Club = machine({
 *   name: "club",
 *   collections: { greeted: collection<string, true>() },
 *   actions: { greet: action<string>() },
 *   commands: {
 *     join: (_, email: string, { now, timers }) => timers.schedule(now, "greet", email),
 *     confirm: ({ greeted }, email: string) => greeted.set(email, true),
 *   },
 *   queries: { greeted: ({ greeted }) => greeted.count() },
 * });
 * const club = new Club();
 * club.do("join", "ann@example.com");
 * for (const mail of claimActions(club, "greet")) mail.finish(["confirm", mail.argument]);
 * console.log(club.ask("greeted")); // 1
 * ```
 */
export function claimActions<
  S extends Schema,
  Calls extends Commands<never, [timers: never]>,
  Asks extends Queries<never>,
  Actions,
  Name extends Names<Actions>,
>(machine: KeyedInstance<S, Calls, Asks, Actions>, name: Name): ClaimedAction<ActionArgument<Actions[Name]>, Calls>[] {
  if (programOf(machine)?.actions === undefined) throw new Error("pass an instance of a machine with actions");
  const versions = machine as unknown as Versions & { do<Answer>(name: string, argument: object): Answer };
  const claims: Claim[] = [];
  do claims.push(
    ...versions.do<{ actions: Claim[] }>(".actions.claim", { name, limit: MAX_ACTION_BATCH }).actions,
  ); while (machine.read(JSON.stringify([".actions.due", { name }])) !== "null");
  return claims.map(({ claim, id, argument, attempt, attempts }) => {
    function end(how: AttemptEnd): boolean {
      const { lost } = versions.do<{ lost: string[] }>(".actions.finish", { name, results: [{ claim, ...how }] });
      const key = resultKey(versions[PLACE].now, id);
      const result = machine.read(key);
      if (result !== null) applyOrThrow(versions, timerUpdate(key, result));
      return lost.length === 0;
    }
    return {
      id,
      argument: argument as never,
      attempt,
      attempts,
      finish: (command) => end({ command }),
      fail: (error) => end(endAfterError(error)),
    };
  });
}
