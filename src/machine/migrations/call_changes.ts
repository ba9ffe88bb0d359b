// Reads the `calls` of a definition. Clients need this part too.
import type { CallConversion } from "../define/collection_types.ts";
import type { CallTable } from "../program.ts";

export type CallChanges = Readonly<Record<number, Readonly<Record<string, CallConversion | null>>>>;

/** A key such as `queries.card` tells a query from a command of the same name. */
export function parseCallName(key: string): readonly [tables: readonly CallTable[], name: string] {
  const match = /^(commands|queries)\.(.*)$/s.exec(key);
  return match === null ? [["commands", "queries"], key] : [[match[1] as CallTable], match[2]!];
}

export function changeIn(
  list: CallChanges[number] = {},
  table: CallTable,
  name: string,
): CallConversion | null | undefined {
  const key = [`${table}.${name}`, name].find((key) => Object.hasOwn(list, key));
  return key === undefined ? undefined : list[key];
}

/** Returns whether this version has given the name to a call. */
export function isNewName(list: CallChanges[number], table: CallTable, name: string): boolean {
  return Object.entries(list).some(([key, change]) => change?.as === name && parseCallName(key)[0].includes(table));
}

/** A version without a list counts as having changed every call. */
export function unchangedSince(calls: CallChanges, table: CallTable, name: string, version: number): number {
  for (let since = version;; since--) {
    const list = calls[since];
    if (list === undefined || changeIn(list, table, name) !== undefined || isNewName(list, table, name)) {
      return since;
    }
  }
}
