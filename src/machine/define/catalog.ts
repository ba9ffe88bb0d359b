import { StoredCollection, type WriteCheck } from "./collection.ts";
import { entryOf, refuseDuplicate, splitUnique } from "../indexes/index_entry.ts";
import { indexView, openIndex } from "../indexes/index_view.ts";
import { isClosedBy, type Layout, parseLayout, stepsAhead, versionIn } from "../deploys/layout.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../machine_keys.ts";
import {
  type CallTable,
  CONVERSION_FAILED,
  type DeployRecord,
  type IndexFunction,
  type Keys,
  type UnlistedCall,
} from "../program.ts";
import { dataModelOf, type DeclaredModel } from "../migrations/data_model.ts";
import { ConvertingItems } from "../migrations/converting_items.ts";
import { type DeclaredCollection, declaredCollections } from "./declaration.ts";
import type { Schema } from "./collection_types.ts";
import type { KeyedDefinition } from "./option_types.ts";
import { EchoedFields } from "./echoed_fields.ts";
import { Items } from "./items.ts";
import { checkNameOf, checkSchemas, recordFields, RollbackGuard } from "./item_checks.ts";
import { misfitError } from "./misfits.ts";
import { misfitsOf } from "./item_schemas.ts";
import { CallConversions } from "../migrations/call_conversions.ts";
import { isLostField } from "../migrations/lost_fields.ts";
import { describeThrown } from "../run/machine_errors.ts";

/** A status should fit in a datagram. */
const MAX_NAMED = 30;

/** What a call needs to open a collection. `indexes` has the function of each declared index. */
type Prepared = Readonly<{ declared: DeclaredCollection; indexes: IndexFunction[]; check: WriteCheck | undefined }>;

/** The collections, indexes and migrations of a definition. */
export class Catalog {
  /** By their stored names. */
  readonly collections: ReadonlyMap<string, DeclaredCollection>;
  readonly calls: CallConversions;
  readonly model: DeclaredModel;
  readonly indexes: IndexFunction[] = [];
  /** See `Program.checks`. */
  readonly checks: IndexFunction[] = [];
  readonly #prepared: Prepared[] = [];
  #cached: { readonly text: string | null; readonly layout: Layout } = { text: null, layout: parseLayout(null) };

  constructor(readonly definition: KeyedDefinition<Schema, object, object>) {
    this.collections = declaredCollections(definition.collections);
    this.calls = new CallConversions(definition);
    this.model = dataModelOf(definition, this.collections, [
      ...this.calls.names.commands,
      ...this.calls.actions.keys(),
    ]);
    for (const declared of this.collections.values()) {
      const { storedName, schemas } = declared;
      const indexes = declared.indexes.map((index) => {
        const plain = this.#functionOf(storedName, index.fullName, (id, text) => entryOf(index, id, text));
        return index.isUnique ? { ...plain, splitUnique } : plain;
      });
      this.indexes.push(...indexes);
      this.#prepared.push({ declared, indexes, check: this.#writeCheckOf(declared, indexes) });
      if (schemas === null && this.model.steps.some(({ kind, target }) => kind === "each" && target === storedName)) {
        this.checks.push(onlyLostFields(this.#functionOf(storedName, checkNameOf(declared), () => null)));
      }
      if (schemas === null) continue;
      this.checks.push(this.#functionOf(storedName, checkNameOf(declared), (id, text) => {
        const misfits = misfitsOf(schemas, id, text);
        if (misfits.length > 0) throw misfitError(misfits);
        return null;
      }));
    }
  }

  /** `name` is the `fullName` of a declared index. */
  indexNamed(name: string): IndexFunction {
    return this.indexes.find((index) => index.name === name)!;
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

  /** Returns whether a step of this version can change the items of a collection. */
  #converts(version: number, collection: string): boolean {
    const steps = this.model.steps.filter((step) => step.version === version && step.kind !== "eachTimer");
    return isClosedBy(steps, collection) || steps.some(({ target }) => target === collection);
  }

  /** Call this after `open`, which has read the record. */
  get echoedFields(): EchoedFields | undefined {
    return EchoedFields.for(this.#cached.layout.deploy?.build);
  }

  /** Names all calls of this version that will probably be refused, because a later one does not list them. */
  suspicion(version: number): string | undefined {
    const suspects = (["commands", "queries"] as const).flatMap((table) =>
      this.calls.names[table].flatMap((name) => this.calls.unlisted(table, name, version))
        .map((unlisted) => ({ name: unlisted.name, text: this.suspicionOf(table, unlisted) }))
    ).filter(({ text }) => text !== undefined);
    const others = [...new Set(suspects.map(({ name }) => name))].slice(1, MAX_NAMED);
    return suspects[0] && suspects[0].text + (others.length === 0 ? "" : `; likewise for ${others.join(", ")}`);
  }

  /**
   * Says why an unlisted call will probably be refused. Only running it shows which collections it uses, so this looks
   * for their names in its source text.
   */
  suspicionOf(table: CallTable, unlisted: UnlistedCall): string | undefined {
    const current = this.calls.nameIn(table, unlisted.name, unlisted.version, this.model.version) ?? "";
    const words = String(Object(this.definition[table])[current] ?? "").split(/[^\w$-]+/);
    const used = this.collections.values()
      .find(({ name, storedName }) => words.includes(name) && this.#converts(unlisted.version, storedName));
    return used && describeUnlisted(unlisted, used.name);
  }

  /** Returns the collections for a command or query. It ends with `code` if it uses one that it may misread. */
  open(
    keys: Keys,
    unlisted?: readonly UnlistedCall[],
    code: Parameters<Keys["defer"]>[1] = "outdated_call",
  ): Record<string, object> {
    const { steps, deploy } = this.#parse(keys.get(LAYOUT_KEY));
    const collections: Record<string, object> = {};
    for (const { declared, indexes, check } of this.#prepared) {
      const name = declared.storedName;
      const old = unlisted?.find(({ version }) => this.#converts(version, name));
      if (old !== undefined) {
        collections[declared.name] = closedCollection(
          declared,
          () => keys.defer(describeUnlisted(old, declared.name), code),
        );
        continue;
      }
      if (steps.length > 0 && isClosedBy(steps, name)) {
        const text = `the collection ${declared.name} is being migrated: try again later, and see paxos status`;
        collections[declared.name] = closedCollection(declared, () => keys.defer(text));
        continue;
      }
      const items = steps.length === 0 ? new Items(keys, name) : new ConvertingItems(keys, name, this.model, steps);
      items.guard = RollbackGuard.for(declared, deploy?.build);
      const collection = collections[declared.name] = new StoredCollection(items, check);
      for (let at = 0; at < indexes.length; at++) {
        // This hides the collection's `count` if an index has that name.
        (collection as unknown as Record<string, object>)[declared.indexes[at]!.name] = indexView(items, indexes[at]!);
      }
    }
    return collections;
  }

  #writeCheckOf(declared: DeclaredCollection, indexes: readonly IndexFunction[]): WriteCheck | undefined {
    if (declared.schemas === null && indexes.length === 0) return undefined;
    return ({ keys }, id, text) => {
      const unknownFields = checkSchemas(declared, id, text);
      declared.indexes.forEach((index, at) => {
        // An index function that throws would close its index on every node.
        const entry = entryOf(index, id, text);
        if (index.isUnique && entry) refuseDuplicate(openIndex(keys, indexes[at]!), entry, declared.name, index.name);
      });
      if (unknownFields.length > 0) recordFields(keys, this.#parse(keys.peek(LAYOUT_KEY)), declared, unknownFields);
    };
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

/** Without schemas, any other failure of a conversion is left to the migration, which halts and loses nothing. */
function onlyLostFields({ name, prefix, open }: IndexFunction): IndexFunction {
  return {
    name,
    prefix,
    isForMigration: true,
    open(keys) {
      const convert = open(keys);
      return (key, text) => {
        try {
          return convert(key, text);
        } catch (error) {
          if (isLostField((error as Error).cause)) throw error;
          return null;
        }
      };
    },
  };
}

function describeUnlisted({ name, version }: UnlistedCall, collection: string): string {
  return `version ${version} converts ${collection}, and does not list ${name}, whose older calls may be misread: ` +
    `give it a conversion in that version's calls, or "same" if its argument and answer have not changed`;
}

/** Stands for a collection that a call must not use. A call that only receives it goes on. */
function closedCollection({ indexes }: DeclaredCollection, refuse: () => never): object {
  const reads = { scan: refuse, count: refuse };
  const views = Object.fromEntries(indexes.map(({ name }) => [name, reads]));
  return { get: refuse, set: refuse, delete: refuse, ...reads, ...views };
}
