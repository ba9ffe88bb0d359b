import { headerOf, type Replicable } from "../program.ts";
import { MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { TIME_DIGITS, withVersion } from "../timers/timer_rows.ts";
import type { Key } from "../define/collection_types.ts";
import { storedNameOf } from "../define/declaration.ts";
import { encodeKey } from "../define/key_encoding.ts";
import { toJson } from "../define/plain_json.ts";
import { standaloneOf } from "../define/standalone.ts";
import { actionId } from "../actions/ids.ts";
import { newAction } from "../actions/lifecycle.ts";
import { withoutUndefined } from "../run/call.ts";
import { addAction } from "../actions/rows.ts";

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
export function migrate<M extends Replicable>(machine: M, { version, items = {}, timers = [] }: OldData): M {
  const own = standaloneOf(machine);
  if (!Number.isSafeInteger(version) || version < 1) throw new Error(`the old version is ${version}: use 1 or higher`);
  const rows = new Map([[MACHINE_PREFIX, headerOf({ name: own.definition.name, version })]]);
  for (const [name, pairs] of Object.entries(items)) {
    const storedName = storedNameOf(own.catalog.collections, name);
    if (!own.catalog.collections.has(storedName)) throw new Error(`the machine has no collection ${name}`);
    for (const [key, value] of pairs) rows.set(`${MACHINE_PREFIX}${storedName}/${encodeKey(key)}`, toJson(value));
  }
  const { actions } = own.catalog.calls;
  for (const [at, name, argument] of timers) {
    const call = withoutUndefined([name, argument]);
    const policy = actions.get(name);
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
  own.runMaintenance();
  own.checkItems();
  return machine;
}
