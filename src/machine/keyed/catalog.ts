import { type Layout, LAYOUT_KEY, parseLayout } from "../../node/machine/replicated/layout.ts";
import type { Keys } from "../../node/machine/replicated/program.ts";
import { buildOf, type DeclaredBuild } from "../migrations/build.ts";
import { ConvertingItems } from "../migrations/converting_items.ts";
import { StoredCollection } from "./collection.ts";
import { indexesOf } from "./declaration.ts";
import type { Key, KeyedDefinition, Range, Schema } from "./definition.ts";
import { type DeclaredIndex, Indexes } from "./indexes.ts";
import { Items } from "./items.ts";

/** The collections, indexes and migrations of a definition. */
export class Catalog {
  readonly collections: ReadonlyMap<string, readonly DeclaredIndex[]>;
  readonly build: DeclaredBuild | undefined;
  #cached: { readonly text: string | null; readonly layout: Layout } = { text: null, layout: parseLayout(null) };

  constructor(readonly definition: KeyedDefinition<Schema, object, object>) {
    if (!definition.collections) throw new Error(`${definition.name} has no state: give it collections or initial`);
    this.collections = indexesOf(definition.collections);
    this.build = buildOf(definition, [...this.collections.values()].flat());
  }

  layoutIn(keys: Keys): Layout {
    if (this.build === undefined) return this.#cached.layout;
    // Such a node would not compare the versions of the file and the data.
    if (keys.defer === undefined) throw new Error("a machine with migrations needs release 0.7: upgrade this node");
    const text = keys.get(LAYOUT_KEY);
    if (text !== this.#cached.text) this.#cached = { text, layout: parseLayout(text) };
    return this.#cached.layout;
  }

  /** Skips collections with pending steps: a corrected function may differ there, and its node must run the pages. */
  changedIndex(keys: Keys): string | undefined {
    const layout = this.layoutIn(keys);
    for (const [name, declared] of this.collections) {
      if (layout.steps.some(({ target }) => target === name)) continue;
      for (const index of declared) {
        try {
          new Indexes(new Items(keys, name), [index]).checkFunctions(layout);
        } catch {
          // An error of the function is a difference too, because the one that filled the index accepted every item.
          return index.fullName;
        }
      }
    }
  }

  /** Returns the collections for a command or query. */
  open(keys: Keys): Record<string, StoredCollection> {
    const layout = this.layoutIn(keys);
    const { steps } = layout;
    const collections: Record<string, StoredCollection> = {};
    for (const [name, declared] of this.collections) {
      const items = steps.length === 0 ? new Items(keys, name) : new ConvertingItems(keys, name, this.build!, steps);
      // An index that was removed has entries until its step has run.
      const hasEntries = declared.length > 0 || steps.some(({ kind, target }) => kind === "index" && target === name);
      collections[name] = hasEntries ? withIndexes(items, declared, layout) : new StoredCollection(items);
    }
    return collections;
  }
}

function withIndexes(items: Items, declared: readonly DeclaredIndex[], layout: Layout): StoredCollection {
  const indexes = new Indexes(items, declared);
  const collection = new StoredCollection(items, (id, text) => {
    if (text !== null) indexes.checkFunctions(layout);
    indexes.write(id, text);
  });
  for (const index of declared) {
    Reflect.set(collection, index.name, { scan: (range?: Range<Key>) => indexes.scan(index, layout, range) });
  }
  return collection;
}
