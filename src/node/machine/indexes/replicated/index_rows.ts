// Removes the rows in which 0.7 has stored indexes. `machine/indexes/stored` keeps them up to date until then.
import { formatLayout, type Layout, parseLayout, storesIndexes } from "../../deploys/replicated/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../../state/machine_keys.ts";
import type { Keys } from "../../replicated/program.ts";
import type { Rows } from "../../replicated/workspace.ts";

/** This prefix matches both `.index/` and `.indexed/`. */
const INDEX_ROWS = `${MACHINE_PREFIX}.index`;

export function isIndexRow(key: string): boolean {
  return key.startsWith(INDEX_ROWS);
}

export function hasIndexRows(rows: Rows): boolean {
  const [first] = rows.from(INDEX_ROWS);
  return first !== undefined && isIndexRow(first[0]);
}

export function withoutStoredIndexes(layout: Layout): string {
  return formatLayout({ ...layout, steps: layout.steps.filter(({ kind }) => kind !== "index") });
}

/** Deletes a page of the rows. The first page takes them out of use. */
export function dropIndexRows(keys: Keys): void {
  const layout = parseLayout(keys.get(LAYOUT_KEY));
  if (storesIndexes(layout, keys)) keys.set(LAYOUT_KEY, withoutStoredIndexes(layout));
  do {
    const [row] = keys.scan(INDEX_ROWS, isIndexRow, 1);
    if (row === undefined) return;
    keys.set(row[0], null);
  } while (!keys.isPageFull());
}
