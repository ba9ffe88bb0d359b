import { isClosedBy, type Layout, parseLayout, stepsAhead, versionIn } from "../deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../store/machine_keys.ts";
import { CONVERSION_FAILED, type DeployRecord, type IndexFunction, type Keys } from "../program.ts";
import { dataModelOf, type DeclaredModel } from "../migrations/data_model.ts";
import { ConvertingItems } from "../migrations/converting_items.ts";
import { IndexedItems, StoredCollection } from "./collection.ts";
import { type DeclaredCollection, declaredCollections } from "./declaration.ts";
import type { Schema } from "./collection_types.ts";
import type { KeyedDefinition } from "./option_types.ts";
import { Items } from "./items.ts";
import { type DeclaredIndex, entryOf, splitUnique } from "../indexes/index_entry.ts";
import { indexView } from "../indexes/index_view.ts";
import { failureQuoting } from "../../store/refusals.ts";
import { misfitOf } from "./item_schemas.ts";
import { CallConversions } from "../migrations/call_conversions.ts";
import { describeThrown } from "../run/machine_errors.ts";

/** The collections, indexes and migrations of a definition. */
export class Catalog {
  /** By their stored names. */
  readonly collections: ReadonlyMap<string, DeclaredCollection>;
  readonly calls: CallConversions;
  readonly model: DeclaredModel;
  readonly indexFunctions = new Map<DeclaredIndex, IndexFunction>();
  /** See `Program.checks`. */
  readonly checks: IndexFunction[] = [];
  #cached: { readonly text: string | null; readonly layout: Layout } = { text: null, layout: parseLayout(null) };

  constructor(readonly definition: KeyedDefinition<Schema, object, object>) {
    this.collections = declaredCollections(definition.collections);
    this.calls = new CallConversions(definition);
    this.model = dataModelOf(definition, this.collections, [
      ...this.calls.names.commands,
      ...this.calls.actions.keys(),
    ]);
    for (const collection of this.collections.values()) {
      const { storedName, indexes, schemas } = collection;
      for (const index of indexes) {
        const plain = this.#functionOf(storedName, index.fullName, (id, text) => entryOf(index, id, text));
        this.indexFunctions.set(index, index.isUnique ? { ...plain, splitUnique } : plain);
      }
      if (schemas === null) continue;
      this.checks.push(this.#functionOf(storedName, `${storedName}.(schema)`, (id, text) => {
        const misfit = misfitOf(schemas, id, text);
        if (misfit !== null) throw failureQuoting(misfit, (why) => why);
        return null;
      }));
    }
  }

  layoutIn(keys: Keys): Layout {
    return this.#parse(keys.get(LAYOUT_KEY));
  }

  /** It does not count towards the limit of the call. */
  deployIn(keys: Keys): DeployRecord {
    return this.#parse(keys.peek(LAYOUT_KEY)).deploy ?? {};
  }

  #parse(text: string | null): Layout {
    if (text !== this.#cached.text) this.#cached = { text, layout: parseLayout(text) };
    return this.#cached.layout;
  }

  #functionOf(collection: string, name: string, compute: (id: string, text: string) => string | null): IndexFunction {
    const { model } = this;
    const prefix = `${MACHINE_PREFIX}${collection}/`;
    const open: IndexFunction["open"] = (keys) => {
      const version = versionIn(keys.peek(MACHINE_PREFIX)) ?? model.version;
      const steps = stepsAhead(this.#parse(keys.peek(LAYOUT_KEY)), version, model);
      // `converted` only peeks.
      const items = steps.length === 0 ? null : new ConvertingItems(keys as Keys, collection, model, steps);
      return (key, text) => {
        const id = key.slice(prefix.length);
        return compute(id, items === null ? text : convertForIndex(items, id, text));
      };
    };
    return { name, prefix, open };
  }

  /** Returns the collections for a command or query. */
  open(keys: Keys): Record<string, object> {
    const { steps } = this.layoutIn(keys);
    const collections: Record<string, object> = {};
    for (const declared of this.collections.values()) {
      const name = declared.storedName;
      const items = steps.length === 0 ? new Items(keys, name) : new ConvertingItems(keys, name, this.model, steps);
      collections[declared.name] = steps.length > 0 && isClosedBy(steps, name)
        ? closedCollection(keys, declared.name, declared.indexes)
        : this.#withIndexes(items, declared);
    }
    return collections;
  }

  #withIndexes(items: Items, declared: DeclaredCollection): StoredCollection {
    const indexed = new IndexedItems(items, declared, this.indexFunctions);
    const collection = new StoredCollection(items, indexed);
    // Every call opens all indexes, and `Reflect.set` takes many times as long as an assignment.
    const views = collection as unknown as Record<string, object>;
    for (const index of declared.indexes) {
      // This hides the collection's `count` if an index has that name.
      views[index.name] = indexView(indexed, index);
    }
    return collection;
  }
}

function convertForIndex(items: ConvertingItems, id: string, text: string): string {
  try {
    return items.converted(id, text);
  } catch (cause) {
    const error = new Error(`${describeThrown(cause)}, in its migration`, { cause });
    throw Object.assign(error, { code: CONVERSION_FAILED });
  }
}

/** Stands for a collection that a `walk` uses. A call that only receives it goes on. */
function closedCollection(keys: Keys, name: string, declared: readonly DeclaredIndex[]): object {
  const wait = (): never =>
    keys.defer(`the collection ${name} is being migrated: try again later, and see paxos status`);
  const reads = { scan: wait, count: wait };
  return {
    get: wait,
    set: wait,
    delete: wait,
    ...reads,
    ...Object.fromEntries(declared.map(({ name }) => [name, reads])),
  };
}
