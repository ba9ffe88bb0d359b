// Reads the `calls` of a definition. Clients need this part too.
import type { CallConversion } from "../define/collection_types.ts";
import type { CallTable } from "../program.ts";

export type CallChanges = Readonly<Record<number, Readonly<Record<string, CallConversion | null>>>>;

/** The parts of a definition that describe its versions. */
export interface Versions {
  readonly calls?: CallChanges;
  readonly sameCalls?: Readonly<Record<number, Readonly<Record<string, "same">>>>;
  readonly migrations?: Readonly<Record<number, unknown>>;
}

/** A key such as `queries.card` tells a query from a command of the same name. */
export function parseCallName(key: string): readonly [tables: readonly CallTable[], name: string] {
  const match = /^(commands|queries)\.(.*)$/s.exec(key);
  return match === null ? [["commands", "queries"], key] : [[match[1] as CallTable], match[2]!];
}

export function changeIn<Change = CallConversion | null>(
  list: Readonly<Record<string, Change>> = {},
  table: CallTable,
  name: string,
): Change | undefined {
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

export function isListed({ calls, sameCalls }: Versions, version: number, table: CallTable, name: string): boolean {
  return changeIn(calls?.[version], table, name) !== undefined ||
    changeIn(sameCalls?.[version], table, name) === "same";
}

/**
 * Returns the oldest version that may run a call of this one. A version that converts items may have changed a call
 * which it does not list, and the old code could not notice that.
 */
export function oldestFor(versions: Versions, table: CallTable, name: string, version: number): number {
  const unchanged = unchangedSince(versions.calls ?? {}, table, name, version);
  for (let since = version; since > unchanged; since--) {
    const convertsItems = [versions.migrations?.[since] ?? []].flat().some((step) => Object(step).kind !== "eachTimer");
    if (convertsItems && !isListed(versions, since, table, name)) return since;
  }
  return unchanged;
}
