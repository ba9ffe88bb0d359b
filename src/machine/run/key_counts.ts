// Counts keys by their ranks, in a time that does not depend on their number.
import { MACHINE_PREFIX } from "../machine_keys.ts";
import { invalidArgument } from "../../store/refusals.ts";
import { endOfPrefix } from "../../common/key_order.ts";
import type { Keys, Program } from "../program.ts";

export interface MachineContents {
  readonly collections: readonly { readonly name: string; readonly count: number }[];
  readonly commands: readonly string[];
  readonly queries: readonly string[];
}

export function countWithPrefix(keys: Keys, start: string): number {
  return keys.count({ start, end: endOfPrefix(start), limit: Infinity, reverse: false });
}

/** Yields the names between this prefix and the next slash, in the order of their keys. */
export function* foldersIn(keys: Keys, prefix: string): Generator<string, void> {
  const end = endOfPrefix(prefix);
  for (let start = prefix;;) {
    const [row] = keys.scan(start, end, 1);
    if (row === undefined) return;
    const slash = row[0].indexOf("/", prefix.length);
    if (slash >= 0) yield row[0].slice(prefix.length, slash);
    start = slash >= 0 ? endOfPrefix(row[0].slice(0, slash + 1)) : `${row[0]}\0`;
  }
}

/** The built-in query `.collections`. It lists those that are stored or declared, or only the one with this `name`. */
export function listCollections(keys: Keys, argument: unknown, _now: number, program: Program): MachineContents {
  const { name, ...others } = Object(argument);
  if (Object.keys(others).length > 0 || rightToCollection({ name }) === MACHINE_PREFIX && name !== undefined) {
    throw invalidArgument('the argument can have only the "name" of a collection');
  }
  const names = name === undefined ? [...foldersIn(keys, MACHINE_PREFIX), ...program.collections] : [name];
  const collections = [...new Set(names)].filter((name) => !name.startsWith(".")).sort()
    .map((name) => ({ name, count: countWithPrefix(keys, `${MACHINE_PREFIX}${name}/`) }));
  const { commands = [], queries = [] } = name === undefined ? program.code : {};
  return { collections, commands, queries };
}

/** Returns the key that an HTTP token must have the right to for that query. */
export function rightToCollection({ name }: Readonly<{ name?: unknown }>): string {
  return typeof name === "string" && /^[a-zA-Z][\w-]*$/.test(name) ? `${MACHINE_PREFIX}${name}/` : MACHINE_PREFIX;
}
