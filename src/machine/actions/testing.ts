import { withoutUndefined } from "../run/call.ts";
import { type AttemptEnd, type Claim, endAfterError, MAX_ACTION_BATCH } from "./worker_protocol.ts";
import type { Commands, Names, Queries } from "../define/definition.ts";
import type { KeyedInstance, Schema } from "../define/collection_types.ts";
import type { ActionArgument, ClaimedAction } from "./definition.ts";
import { PLACE } from "../../store/state_machine.ts";
import { standaloneOf } from "../define/standalone.ts";
import { dueTimer, resultKey } from "../timers/timer_rows.ts";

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
  Calls extends Commands,
  Asks extends Queries,
  Actions,
  Name extends Names<Actions>,
>(machine: KeyedInstance<S, Calls, Asks, Actions>, name: Name): ClaimedAction<ActionArgument<Actions[Name]>, Calls>[] {
  const standalone = standaloneOf(machine);
  const call = <Answer>(...call: [name: string, argument: object]): Answer => standalone.do(...call) as Answer;
  const claims: Claim[] = [];
  do claims.push(
    ...call<{ actions: Claim[] }>(".actions.claim", { name, limit: MAX_ACTION_BATCH }).actions,
  ); while (machine.read(JSON.stringify([".actions.due", { name }])) !== "null");
  return claims.map(({ claim, id, argument, attempt, attempts }) => {
    function end(how: AttemptEnd): boolean {
      const { lost } = call<{ lost: string[] }>(".actions.finish", { name, results: [{ claim, ...how }] });
      const key = resultKey(standalone[PLACE].now, id);
      const result = machine.read(key);
      if (result !== null) standalone.runOrThrow(dueTimer(key, result));
      return lost.length === 0;
    }
    return {
      id,
      argument: argument as never,
      attempt,
      attempts,
      finish: (command) => end({ command: command && withoutUndefined(command) }),
      fail: (error) => end(endAfterError(error)),
    };
  });
}
