// Reaches the data of a machine without a cluster.
import { programOf, refuseAtNode, type Replicable } from "../program.ts";
import type { Commands, Queries } from "./definition.ts";
import type { KeyedInstance, ReadonlyCollections, Schema } from "./collection_types.ts";
import type { StandaloneMachine } from "./standalone_machine.ts";
import { PLACE } from "../../store/state_machine.ts";

/** `instanceof` would not do, because each entry point of the npm package has its own copy of the classes. */
export function standaloneOf(machine: Replicable): StandaloneMachine {
  const program = programOf(machine);
  if (program === null) throw new Error("pass an instance of a state machine, as in new Shop()");
  refuseAtNode(program);
  return machine as StandaloneMachine;
}

/**
 * Returns the collections of a machine without a cluster, as a query gets them. They show the effect of later commands
 * too, and a scan can have any size.
 *
 * ```ts
 * import { collection, collectionsOf, machine } from "@paxos/paxos/machine";
 *
 * const Votes = machine({
 *   name: "votes",
 *   collections: { votes: collection<string, number>() },
 *   commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
 * });
 * const poll = new Votes();
 * poll.do("vote", "tea");
 * console.log(collectionsOf(poll).votes.scan()); // [ [ "tea", 1 ] ]
 * ```
 */
export function collectionsOf<
  S extends Schema,
  Calls extends Commands,
  Asks extends Queries,
  Actions,
>(machine: KeyedInstance<S, Calls, Asks, Actions>): ReadonlyCollections<S> {
  const collections: Record<string, object> = {};
  for (const { name, indexes } of standaloneOf(machine).catalog.collections.values()) {
    const open = (): object => standaloneOf(machine).openCollections()[name]!;
    const views = indexes.map(({ name }) => [name, reopening(() => Reflect.get(open(), name), ["scan", "count"])]);
    collections[name] = { ...reopening(open, ["get", "scan", "count"]), ...Object.fromEntries(views) };
  }
  return collections as ReadonlyCollections<S>;
}

/** An open collection or index is valid only until the next write, so each call opens its own. */
function reopening(open: () => object, methods: readonly string[]): object {
  type Reader = Record<string, (argument: unknown) => unknown>;
  return Object.fromEntries(methods.map((name) => [name, (argument: unknown) => (open() as Reader)[name]!(argument)]));
}

/**
 * Makes `do` and `ask` of a machine without a cluster throw if a node would refuse the size of a command, query or
 * answer. Returns the machine. It does not limit the time of a call.
 *
 * ```ts
 * import { collection, enforceLimits, machine } from "@paxos/paxos/machine";
 *
 * const Notes = machine({
 *   name: "notes",
 *   collections: { notes: collection<string, string>() },
 *   commands: { add: ({ notes }, text: string, { id }) => notes.set(id, text) },
 * });
 * try {
 *   enforceLimits(new Notes()).do("add", "x".repeat(3_000_000));
 * } catch (error) {
 *   console.log(String(error).includes("split its argument")); // true
 * }
 * ```
 */
export function enforceLimits<M extends Replicable>(machine: M): M {
  standaloneOf(machine).hasNodeLimits = true;
  return machine;
}

/**
 * Sets the `now` of a machine without a cluster, in Unix milliseconds. Its clock starts at 0, and moves only when it is
 * set.
 *
 * The timers and recurring commands that are due then run once, with this `now`. If some fail, the first error is
 * thrown after the last timer. {@link Timers} has an example.
 */
export function setTime(instance: Replicable, now: number): void {
  if (!Number.isSafeInteger(now)) throw new Error(`the time is ${now}: use whole Unix milliseconds`);
  const machine = standaloneOf(instance);
  // Recurrences begin before the clock moves, as they would in a cluster that has been running.
  machine.runMaintenance();
  machine[PLACE] = { ...machine[PLACE], now };
  const failures = machine.dueTimers(now).flatMap((timer) => {
    const { instanceNumber } = machine[PLACE];
    machine[PLACE] = { instanceNumber: instanceNumber + 1, position: 0, now };
    const { applied, result } = machine.run(timer, instanceNumber);
    return applied || result === undefined ? [] : [`the timer ${timer.text} has failed: ${result}`];
  });
  if (failures.length > 0) throw new Error(failures[0]);
}
