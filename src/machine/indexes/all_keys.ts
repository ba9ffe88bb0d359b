// A collection is counted as a range of an index whose entries are the keys themselves. The layers then account for
// the writes that the store does not have yet.
import type { Row } from "../../store/steps.ts";
import type { Table } from "../../store/rows/table.ts";
import type { IndexFunction } from "../program.ts";
import { countBefore, type IndexEntries } from "./layer.ts";

export const ALL_KEYS: IndexFunction = { name: "", prefix: "", open: () => (key) => key };

export function keysOf(rows: Table<Row>): IndexEntries {
  return {
    failures: 0,
    entryOf: (key) => rows.get(key)?.[0] ?? null,
    countBefore: (bound) => countBefore(rows, bound),
    *scan(direction, start) {
      for (const [key] of rows[direction](start)) yield key;
    },
  };
}
