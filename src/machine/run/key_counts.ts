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

/**
 * The built-in query `.collections`. It lists those that are stored or declared. With a `prefix`, it lists only those
 * whose keys all begin with that, so that a token can ask for what it may read.
 */
export function listCollections(keys: Keys, argument: unknown, _now: number, program: Program): MachineContents {
  const { prefix = MACHINE_PREFIX, ...others } = Object(argument);
  if (Object.keys(others).length > 0 || prefix !== rightToCollections({ prefix })) {
    throw invalidArgument(`the argument can have only a "prefix" that begins with ${MACHINE_PREFIX}`);
  }
  const startOf = (name: string): string => `${MACHINE_PREFIX}${name}/`;
  const collections = [...new Set([...foldersIn(keys, MACHINE_PREFIX), ...program.collections])]
    .filter((name) => !name.startsWith(".") && startOf(name).startsWith(prefix)).sort()
    .map((name) => ({ name, count: countWithPrefix(keys, startOf(name)) }));
  const { commands = [], queries = [] } = prefix === MACHINE_PREFIX ? program.code : {};
  return { collections, commands, queries };
}

/** Returns the key that an HTTP token must have the right to for that query. */
export function rightToCollections({ prefix }: Readonly<{ prefix?: unknown }>): string {
  return typeof prefix === "string" && prefix.startsWith(MACHINE_PREFIX) ? prefix : MACHINE_PREFIX;
}

/** Returns the prefix of a collection's items, or that of the whole machine if no collection can have this name. */
export function prefixOfCollection(name: string): string {
  return /^[a-zA-Z][\w-]*$/.test(name) ? `${MACHINE_PREFIX}${name}/` : MACHINE_PREFIX;
}
