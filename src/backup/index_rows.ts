// Some backups have rows in which the nodes stored a machine's indexes. Nodes compute their own, so these are dropped.
import { tryParse } from "../common/json.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../store/machine_keys.ts";
import type { Item, Items } from "./item.ts";

/** This prefix matches both `.index/` and `.indexed/`. */
const INDEX_ROWS = `${MACHINE_PREFIX}.index`;

/** Leaves out the index rows of a machine's items, and takes them out of its layout. */
export function withoutIndexRows(source: Items): Items {
  function* items(): Generator<Item, void> {
    for (const item of source.items()) {
      if (item.key === LAYOUT_KEY) yield { ...item, value: layoutWithoutIndexRows(item.value) };
      else if (!item.key.startsWith(INDEX_ROWS)) yield item;
    }
  }
  return { ...(source.lists && { lists: source.lists }), count: items().reduce((count) => count + 1, 0), items };
}

/**
 * Removes the steps that fill index rows from a layout, and marks its indexes as having no rows. Any other text stays
 * as it is, including a damaged one.
 */
function layoutWithoutIndexRows(text: string): string {
  const { indexes, steps, deploy } = Object(tryParse(text));
  if (!(indexes instanceof Object) || !Array.isArray(steps)) return text;
  const unfilled = Object.keys(indexes);
  const otherSteps = steps.filter((step) => step?.kind !== "index");
  if (unfilled.length === 0 && otherSteps.length === steps.length) return text;
  return JSON.stringify({
    indexes,
    unfilled,
    steps: otherSteps,
    ...(unfilled.length > 0 && { derived: true }),
    deploy,
  });
}
