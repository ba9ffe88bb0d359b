import type { Item, Items } from "./item.ts";
import { LAYOUT_KEY } from "../../node/state/machine_keys.ts";
import { parseLayout, storesIndexes } from "../../node/machine/deploys/replicated/layout.ts";
import { isIndexRow, withoutStoredIndexes } from "../../node/machine/indexes/replicated/index_rows.ts";

/** Leaves out the stored indexes of 0.7 if the nodes compute their own, or if the source's nodes were deleting them. */
export function withoutUnusedIndexRows(source: Items, layoutText: string | undefined, derivesIndexes = false): Items {
  const layout = parseLayout(layoutText);
  const isStored = storesIndexes(layout, { derivesIndexes: true });
  if (isStored && !derivesIndexes) return source;
  function* items(): Generator<Item, void> {
    for (const item of source.items()) {
      if (item.key === LAYOUT_KEY && isStored) yield { ...item, value: withoutStoredIndexes(layout) };
      else if (!isIndexRow(item.key)) yield item;
    }
  }
  return { ...(source.lists && { lists: source.lists }), count: items().reduce((count) => count + 1, 0), items };
}
