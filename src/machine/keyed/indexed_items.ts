import type { Layout } from "../../node/machine/deploys/replicated/layout.ts";
import type { IndexFunction, IndexReader } from "../../node/machine/replicated/program.ts";
import { machineFailure } from "../../node/state/refusals.ts";
import { type DeclaredIndex, entryOf } from "../indexes/index_entry.ts";
import { readerOrDefer } from "../indexes/indexes.ts";
import { storedIndexesOf } from "../indexes/stored/rows.ts";
import { refuseDuplicate } from "../indexes/unique.ts";
import type { ItemWriter } from "./collection.ts";
import type { DeclaredCollection } from "./declaration.ts";
import { misfitOf } from "./item_schemas.ts";
import type { Items } from "./items.ts";

/**
 * The items of a collection with its indexes and schemas, for one call. Every call opens all collections, and closures
 * would take several times as much memory as this class.
 */
export class IndexedItems implements ItemWriter {
  readonly #stored: ReturnType<typeof storedIndexesOf>;

  constructor(
    readonly items: Items,
    private readonly declared: DeclaredCollection,
    private readonly layout: Layout,
    private readonly functions: ReadonlyMap<DeclaredIndex, IndexFunction>,
  ) {
    this.#stored = storedIndexesOf(items, declared.indexes, layout);
  }

  open(index: DeclaredIndex): IndexReader {
    const { keys } = this.items;
    const derived = keys.openIndex?.(this.functions.get(index)!) ?? "failed";
    // A node of 0.7 computes no indexes, and a host that was sized for it may lack the memory for both kinds.
    const reader = derived === "failed" && this.#stored !== null ? this.#stored.open(index, this.layout) : derived;
    return readerOrDefer(keys, index.fullName, reader);
  }

  write(id: string, text: string | null): void {
    const { declared } = this;
    if (text !== null) {
      this.#stored?.checkFunctions(this.layout);
      checkSchemas(declared, id, text);
      for (const index of declared.indexes) {
        // An item on which a function fails would close its index on every node. A stored index runs it on writing.
        const entry = this.#stored === null || index.isUnique ? entryOf(index, id, text) : null;
        if (entry !== null && index.isUnique) refuseDuplicate(this.open(index), entry, declared.name, index.name);
      }
    }
    (this.#stored ?? this.items).write(id, text);
  }
}

/** Throws unless an item that is about to be stored fits the schemas of its collection. */
export function checkSchemas({ name, schemas }: DeclaredCollection, id: string, text: string): void {
  const misfit = schemas && misfitOf(schemas, id, text);
  if (misfit === null) return;
  throw machineFailure(
    `the item does not fit the schema of ${name}, because ${misfit}: correct the item or the schema`,
  );
}
