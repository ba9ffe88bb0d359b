// The built-in query with which a restore has a node's build check a page of items, before any of them is written. It
// runs the node's own checks on a store that holds only that page.
import { compareKeys } from "../../common/key_order.ts";
import { invalidArgument } from "../../store/refusals.ts";
import { createRow } from "../../store/rows/row.ts";
import { revisionAt } from "../../store/steps.ts";
import { Store } from "../../store/store.ts";
import { DerivedIndexes } from "./derived_indexes.ts";
import { DUPLICATE } from "./misfit_counts.ts";
import { failuresOf, type Misfits, misfitsIn } from "./misfits.ts";
import type { Keys, Program } from "../program.ts";
import { dataVersionReader } from "../deploys/data_version.ts";

export type PageRow = readonly [key: string, value: string];

export interface PageReport {
  /** The stored names of the build's collections. */
  readonly collections: readonly string[];
  /** Keys without one of these prefixes have no check, and need not be sent. */
  readonly prefixes: readonly string[];
  readonly misfits: readonly Misfits[];
  /** The entries of the unique indexes. Only the caller sees all pages, so it must find the duplicates. */
  readonly unique: readonly (readonly [index: string, indexKey: string, key: string])[];
}

/** Besides the items, `rows` must have their header, their layout and their markers. */
export function checkPage(_keys: Keys, rows: unknown, _now: number, program: Program): PageReport {
  if (!Array.isArray(rows) || !rows.every(isRow)) throw invalidArgument("give a list of keys with their values");
  const store = new Store();
  const revision = revisionAt(0);
  const sorted = [...new Map(rows)].sort(([a], [b]) => compareKeys(a, b));
  store.rows.load(sorted.map(([key, value]) => createRow(key, value, revision, revision)));
  const indexes = new DerivedIndexes(store, program, dataVersionReader(store, () => program.model.version, program));
  const tasks = indexes.tasks.filter(({ awaitsMigration }) => !awaitsMigration);
  indexes.finish(tasks);
  const unique = tasks.filter(({ duplicates }) => duplicates !== undefined).flatMap((task) => {
    const { name, prefix, splitUnique } = task.definition;
    const entries = Array.from(task.open().scan("from", ""), (entry) => splitUnique!(entry));
    return entries.map(([indexKey, id]) => [name, indexKey, prefix + id] as const);
  });
  return {
    collections: program.collections,
    prefixes: tasks.map(({ definition }) => definition.prefix),
    misfits: [...misfitsIn(tasks).filter(({ kind }) => kind !== DUPLICATE), ...indexes.all.flatMap(failuresOf)],
    unique,
  };
}

function isRow(row: unknown): row is PageRow {
  return Array.isArray(row) && typeof row[0] === "string" && typeof row[1] === "string";
}
