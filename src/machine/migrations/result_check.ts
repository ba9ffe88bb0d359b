// Checks what a `walk` or a plain function has left, before its collections open. The trial of a build cannot do that,
// because the effect of such a step on an item does not follow from the item. As in the trial, only the misfits and
// duplicates beyond the recorded ones count, so an old one halts no migration.
import { fnv1a } from "../../common/hash.ts";
import { endOfPrefix, isBefore } from "../../common/key_order.ts";
import type { Catalog } from "../define/catalog.ts";
import { checkNameOf } from "../define/item_checks.ts";
import { misfitsOf } from "../define/item_schemas.ts";
import { isNewMisfit } from "../deploys/build_record.ts";
import { awaitsShape, type CheckProgress, isClosedBy, type Layout } from "../deploys/layout.ts";
import { entriesWithKeyOf, entryOf, itemIn } from "../indexes/index_entry.ts";
import { DUPLICATE, MAX_MISFITS } from "../indexes/misfit_counts.ts";
import type { Keys } from "../program.ts";
import { ConvertingItems } from "./converting_items.ts";

/** Checks the result of the first pending step, with the items as the later `each` steps will leave them. */
export class ResultCheck {
  /** The collections that no later step reshapes, by their stored names, in the order of their keys. */
  readonly #collections: ReadonlyMap<string, ConvertingItems>;

  /** `onItem` gets the key of each item before it is checked, and `null` before a whole collection. */
  constructor(
    private readonly catalog: Catalog,
    private readonly keys: Keys,
    private readonly layout: Layout,
    private readonly onItem: (key: string | null) => void,
  ) {
    const [step, ...later] = layout.steps;
    // Only a machine without a cluster has no record, and it checks all items afterwards. `eachTimer` changes no item.
    const isExempt = layout.deploy?.build === undefined || step!.kind === "eachTimer";
    const declared = isExempt ? [] : [...catalog.collections.values()];
    const items = declared
      .filter(({ schemas, indexes }) => schemas !== null || indexes.some(({ isUnique }) => isUnique))
      .filter(({ storedName }) => isClosedBy([step!], storedName) && !awaitsShape(later, storedName))
      .map(({ storedName }) => new ConvertingItems(keys, storedName, catalog.model, later))
      .sort((a, b) => isBefore(a.prefix, b.prefix) ? -1 : 1);
    this.#collections = new Map(items.map((one) => [one.name, one]));
  }

  get isNeeded(): boolean {
    return this.#collections.size > 0;
  }

  /**
   * Throws if one item has a kind of misfit that is not recorded at all. That finds most mistakes before the page that
   * makes them is stored. While a `walk` is under way, two items may share an index key until it reaches the second.
   */
  checkEarly(collection: string, id: string, isStepFinished: boolean): void {
    const items = this.#collections.get(collection);
    const text = items && this.keys.peek(items.keyOf(id));
    if (!text) return;
    const current = this.#open(items, id, text);
    this.#checkSchemas(items, id, current, {});
    if (isStepFinished) this.#checkIndexes(items, id, current, null);
  }

  /** Checks further items until the page is full. Returns `null` once all have passed. */
  advance(progress: CheckProgress): CheckProgress | null {
    const counts = { ...progress.counts };
    let { next } = progress;
    for (const items of this.#collections.values()) {
      const { prefix } = items;
      const end = endOfPrefix(prefix);
      const verdict = this.keys.verdictOn(prefix);
      if (verdict === "fits") continue;
      this.onItem(null);
      if (verdict !== "unknown") throw new Error(verdict.problem);
      if (isBefore(next, prefix)) next = prefix;
      for (let rows = this.keys.scanAhead(next, end); rows.length > 0; rows = this.keys.scanAhead(next, end)) {
        for (const [key, text] of rows) {
          const id = key.slice(prefix.length);
          const current = this.#open(items, id, text);
          this.#checkSchemas(items, id, current, counts);
          this.#checkIndexes(items, id, current, counts);
          next = `${key}\0`;
          if (this.keys.isPageFull()) return { next, counts };
        }
      }
    }
    return null;
  }

  #open(items: ConvertingItems, id: string, text: string): string {
    this.onItem(items.keyOf(id));
    return items.converted(id, text);
  }

  #checkSchemas({ name }: ConvertingItems, id: string, text: string, counts: Record<string, number>): void {
    const declared = this.catalog.collections.get(name)!;
    const misfits = declared.schemas === null ? [] : misfitsOf(declared.schemas, id, text);
    for (const [kind, { text: problem, isUnknownField }] of new Map(misfits.map((one) => [one.kind, one]))) {
      if (this.#isNew(checkNameOf(declared), fnv1a(kind), counts, isUnknownField)) {
        throw new Error(`the item does not fit the schema of ${declared.name}, because ${problem}`);
      }
    }
  }

  /** With `counts`, a shared key counts once, at its second item. */
  #checkIndexes(items: ConvertingItems, id: string, text: string, counts: Record<string, number> | null): void {
    for (const index of this.catalog.collections.get(items.name)!.indexes) {
      const entry = index.isUnique ? entryOf(index, id, text) : null;
      if (entry === null) continue;
      // An item on which the function fails is named when its turn comes.
      const reader = this.keys.openIndex(this.catalog.indexNamed(index.fullName), true);
      if (typeof reader === "string") {
        throw new Error(`the unique index ${index.fullName} cannot be read: restart the nodes if that lasts`);
      }
      const [first, second] = entriesWithKeyOf(reader, entry);
      if (second === undefined || (counts !== null && second !== entry)) continue;
      if (!this.#isNew(index.fullName, DUPLICATE, counts ?? {})) continue;
      const other = items.keyOf(itemIn(first === entry ? second : first!)[0]);
      throw new Error(`${other} has the same key in the unique index ${index.fullName}`);
    }
  }

  /** Counts a misfit, and returns whether there are now more of its kind than the record has. */
  #isNew(check: string, kind: number, counts: Record<string, number>, isUnknownField = false): boolean {
    const record = this.layout.deploy!.build!;
    // Every page stores the counts, so only the few kinds that have a limit are counted.
    if (!isNewMisfit(record, { check, kind, isUnknownField, count: MAX_MISFITS })) return false;
    const name = `${check} ${kind}`;
    counts[name] = (counts[name] ?? 0) + 1;
    return isNewMisfit(record, { check, kind, isUnknownField, count: counts[name] });
  }
}
