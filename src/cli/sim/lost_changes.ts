// Finds commands that change a value of a collection and do not store it afterwards.
import { type Collection, type CommandContext, type Key, machine } from "../../machine/machine.ts";
import type { Replicable } from "../../machine/program.ts";
import { formatPlace, userFrame } from "../../server/user_code/user_sources.ts";
import { FailedWrites } from "./index_functions.ts";
import { optionsOf } from "./machine_definition.ts";

type Items = Collection<Key, unknown>;

export interface LostChange {
  readonly command: string;
  readonly collection: string;
  /** The key, as JSON. */
  readonly key: string;
  /** An error whose stack leads to the call that first read or stored the value. */
  readonly origin: Error;
}

/** Returns an equivalent factory whose machines add to `found` the first lost change of each command and collection. */
export function findingLostChanges(
  createMachine: () => Replicable,
  found: Map<string, LostChange>,
  onLateWrite: (command: string, origin: Error) => void = () => {},
  writes: FailedWrites = new FailedWrites(),
): () => Replicable {
  const options = optionsOf(Object(createMachine()).definition);
  const commands = Object.entries(options.commands).map(([command, run]) => [
    command,
    (collections: Readonly<Record<string, Items>>, argument: unknown, context: CommandContext): unknown => {
      const snapshots = new Map<object, unknown[]>();
      const watched = Object.entries(collections).map(([name, items]) =>
        [name, watch(name, items, snapshots, writes)] as const
      );
      const result = run.call(options.commands, collections, argument, context);
      for (const items of Object.values(collections)) {
        items.set = items.delete = () => (onLateWrite(command, new Error()), false);
      }
      for (const [collection, findChange] of watched) {
        const id = `${collection}/${command}`;
        const change = found.has(id) ? null : findChange();
        if (change !== null) found.set(id, { command, collection, ...change });
      }
      return result;
    },
  ]);
  const Machine = machine({ ...options, commands: Object.fromEntries(commands) } as never);
  return () => new Machine();
}

function warningAbout(command: string, origin: Error, path: string): string {
  const place = userFrame(origin, path);
  return `warning: ${place === null ? path : formatPlace(place, path)}: the command ${command}`;
}

export function lateWriteWarning(command: string, origin: Error, path: string): string {
  return `${warningAbout(command, origin, path)} writes after it has returned, so the write is lost. ` +
    "Do not use a collection in a promise's callback.";
}

export function lostChangeWarning({ command, collection, key, origin }: LostChange, path: string): string {
  return `${warningAbout(command, origin, path)} changes the value of ` +
    `${key} in ${collection} and does not set it afterwards, so the change is lost. ` +
    `Call ${collection}.set after the last change, or change a copy if it is not meant to be stored.`;
}

/**
 * Takes a shallow snapshot of every object and array that enters or leaves the collection. Returns a function that
 * finds one that has changed since. Proxies would reveal the line of the change, but `structuredClone` refuses them.
 */
function watch(
  collection: string,
  items: Items,
  snapshots: Map<object, unknown[]>,
  writes: FailedWrites,
): () => Pick<LostChange, "key" | "origin"> | null {
  /**
   * The objects and arrays within each key's value. Each belongs to the first key that it was seen under, even if
   * stored elsewhere too.
   */
  const partsByKey = new Map<string, Map<object, Error>>();
  const partsOf = (key: Key) => partsByKey.getOrInsertComputed(JSON.stringify(key), () => new Map());
  const remember = (key: Key, part: unknown, origin: Error): void => {
    if (typeof part !== "object" || part === null) return;
    if (!snapshots.has(part)) partsOf(key).set(part, origin);
    snapshots.set(part, snapshotOf(part));
    for (const child of Object.values(part)) remember(key, child, origin);
  };
  // Each call of the machine gets new collections, so nothing needs to be restored.
  const { get, set, delete: remove } = items;
  // Its indexes are its own properties. A collection that the call must not use also has its methods there.
  for (
    const source of [items, ...Object.values(items).filter((part) => typeof part === "object")] as Pick<Items, "scan">[]
  ) {
    const { scan } = source;
    source.scan = function (range) {
      const pairs = scan.call(this, range);
      const origin = new Error();
      for (const [key, value] of pairs) remember(key, value, origin);
      return pairs;
    };
  }
  items.get = function (key) {
    const value = get.call(this, key);
    remember(key, value, new Error());
    return value;
  };
  items.set = function (key, value) {
    writes.unfinished = { collection, key, value };
    set.call(this, key, value);
    writes.unfinished = null;
    for (const part of partsOf(key).keys()) snapshots.set(part, snapshotOf(part));
    remember(key, value, new Error());
  };
  items.delete = function (key) {
    const existed = remove.call(this, key);
    for (const part of partsOf(key).keys()) snapshots.delete(part);
    partsOf(key).clear();
    return existed;
  };
  return () => {
    for (const [key, parts] of partsByKey) {
      for (const [part, origin] of parts) {
        const before = snapshots.get(part)!;
        const now = snapshotOf(part);
        if (before.length !== now.length || before.some((entry, i) => entry !== now[i])) return { key, origin };
      }
    }
    return null;
  };
}

function snapshotOf(part: object): unknown[] {
  return [...Object.keys(part), ...Object.values(part)];
}
