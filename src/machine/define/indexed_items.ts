import type { IndexFunction, IndexReader } from "../program.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { type DeclaredIndex, entryOf } from "../indexes/index_entry.ts";
import { readerOrDefer } from "../indexes/indexes.ts";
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
  constructor(
    readonly items: Items,
    private readonly declared: DeclaredCollection,
    private readonly functions: ReadonlyMap<DeclaredIndex, IndexFunction>,
  ) {}

  open(index: DeclaredIndex): IndexReader {
    const { keys } = this.items;
    return readerOrDefer(keys, index.fullName, keys.openIndex(this.functions.get(index)!));
  }

  write(id: string, text: string | null): void {
    const { declared } = this;
    if (text !== null) {
      checkSchemas(declared, id, text);
      for (const index of declared.indexes) {
        // An item on which a function fails would close its index on every node.
        const entry = entryOf(index, id, text);
        if (entry !== null && index.isUnique) refuseDuplicate(this.open(index), entry, declared.name, index.name);
      }
    }
    this.items.write(id, text);
  }
}

/** Throws unless an item that is about to be stored fits the schemas of its collection. */
export function checkSchemas({ name, schemas }: DeclaredCollection, id: string, text: string): void {
  const misfit = schemas && misfitOf(schemas, id, text);
  if (misfit === null) return;
  const next = "correct the item or the schema";
  throw failureQuoting(misfit, (why) => `the item does not fit the schema of ${name}, because ${why}: ${next}`);
}
