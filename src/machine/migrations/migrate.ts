import { headerOf, programOf } from "../../node/machine/replicated/program.ts";
import { MACHINE_PREFIX, TIMER_PREFIX } from "../../node/state/machine_keys.ts";
import { TIME_DIGITS, withVersion } from "../../node/machine/timers/replicated/timer_rows.ts";
import { PLACE, type StateMachine, VERSIONS } from "../../node/state/state_machine.ts";
import type { Key, KeyedDefinition, Schema } from "../keyed/definition.ts";
import { storedNameOf } from "../keyed/declaration.ts";
import type { KeyedMachine } from "../keyed/keyed_machine.ts";
import { encodeKey } from "../keyed/key_encoding.ts";
import { toJson } from "../keyed/plain_json.ts";
import { DUE } from "../timers/due.ts";
import type { Versions } from "../versions.ts";
import type { Update } from "../../node/state/entry.ts";
import { actionId, newAction } from "../actions/schedule.ts";
import { addAction } from "../../node/machine/actions/replicated/rows.ts";
import { policiesOf } from "../actions/declaration.ts";

/** The data of an earlier version, for {@link migrate}. */
export interface OldData {
  /** The version that has written it. */
  readonly version: number;
  /** The items of each collection, as `scan` returns them. */
  readonly items?: Readonly<Record<string, Iterable<readonly [key: Key, value: unknown]>>>;
  /** The waiting timers and actions, each with the arguments of `schedule`. */
  readonly timers?: readonly (readonly [at: number, name: string, argument?: unknown])[];
}

/**
 * Gives old data to a machine without a cluster, runs the steps of its `versions`, and returns it. {@link each} has
 * an example.
 *
 * @throws {Error} If a migration fails or is missing, or if its result does not fit a schema or a unique index.
 */
export function migrate<M extends StateMachine>(machine: M, { version, items = {}, timers = [] }: OldData): M {
  if (programOf(machine)?.build === undefined) {
    throw new Error("pass an instance of a machine with migrations, such as any class from machine()");
  }
  if (!Number.isSafeInteger(version) || version < 1) throw new Error(`the old version is ${version}: use 1 or higher`);
  const versions = machine as StateMachine as Versions & {
    readonly definition: KeyedDefinition<Schema, object, object>;
  };
  const own = versions.own as KeyedMachine;
  const rows = new Map([[MACHINE_PREFIX, headerOf({ name: versions[VERSIONS].name, version })]]);
  for (const [name, pairs] of Object.entries(items)) {
    const storedName = storedNameOf(own.catalog.collections, name);
    if (!own.catalog.collections.has(storedName)) throw new Error(`the machine has no collection ${name}`);
    for (const [key, value] of pairs) rows.set(`${MACHINE_PREFIX}${storedName}/${encodeKey(key)}`, toJson(value));
  }
  const actions = policiesOf(versions.definition);
  for (const [at, ...call] of timers) {
    const policy = actions.get(call[0]);
    if (policy !== undefined) {
      const text = withVersion(toJson(call), call.length > 1, version);
      const id = actionId({ instanceNumber: 0, position: 0, now: at }, rows.size, text);
      addAction(rows, newAction(id, at, text, policy));
      continue;
    }
    rows.set(
      TIMER_PREFIX + [at, rows.size].map((part) => String(part).padStart(TIME_DIGITS, "0")).join("-"),
      toJson(call),
    );
  }
  machine.restore([...rows].map(([key, value]) => [key, value, 0]));
  runMaintenance(versions);
  own.checkItems();
  return machine;
}

/** Runs what nodes propose by themselves: the pages of migrations, and the start of recurrences. */
export function runMaintenance(machine: Versions): void {
  for (let [update] = machine[DUE](-Infinity); update !== undefined; [update] = machine[DUE](-Infinity)) {
    applyOrThrow(machine, update);
  }
}

/** Applies an update in an instance of its own. */
export function applyOrThrow(machine: Versions, update: Update): void {
  const { instanceNumber } = machine[PLACE];
  machine[PLACE] = { ...machine[PLACE], instanceNumber: instanceNumber + 1 };
  const { applied, result } = machine.apply(update, instanceNumber);
  if (!applied) throw new Error(result);
}
