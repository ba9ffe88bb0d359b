import { fnv1a } from "../../common/hash.ts";
import type { CollectionOptions, Key, Schema } from "./collection_types.ts";
import type { DeclaredIndex } from "../indexes/index_entry.ts";
import { type ItemSchemas, strippingUnknownFields } from "./item_schemas.ts";
import { isSchema } from "./schema.ts";

const INDEXES: unique symbol = Symbol.for("paxos.indexes") as never;
const OPTIONS: unique symbol = Symbol.for("paxos.collection") as never;
const NAME = /^[a-zA-Z][\w-]*$/;
const COLLECTION_OPTIONS = ["key", "value", "storedAs"];

type Options = CollectionOptions<Key, unknown>;
type GivenIndex = readonly [name: string, keyOf: DeclaredIndex["keyOf"], options?: unknown];

export interface DeclaredCollection {
  /** Its name in commands and queries. */
  readonly name: string;
  /** Its name in the store, and so in everything that a node sees. */
  readonly storedName: string;
  readonly indexes: readonly DeclaredIndex[];
  readonly schemas: ItemSchemas | null;
}

/** What `collection` returns. Its options are validated later, when the collection's name is known. */
export class Declaration {
  readonly #options: unknown;
  readonly #indexes: readonly GivenIndex[];

  constructor(options?: unknown, indexes: readonly GivenIndex[] = []) {
    this.#options = options;
    this.#indexes = indexes;
  }

  get [OPTIONS](): unknown {
    return this.#options;
  }

  get [INDEXES](): readonly GivenIndex[] {
    return this.#indexes;
  }

  index(name: string, keyOf: DeclaredIndex["keyOf"], options?: unknown): Declaration {
    const taken = ["get", "set", "delete", "scan", ...this.#indexes.map(([other]) => other)];
    if (typeof name !== "string" || !NAME.test(name) || taken.includes(name)) {
      throw new Error(
        `an index cannot be called ${JSON.stringify(name)}: ` +
          `use a letter followed by letters, digits, - or _, but none of ${taken.join(", ")}`,
      );
    }
    if (typeof keyOf !== "function") {
      throw new Error(`the index ${name} needs a function, such as (item) => [item.owner]`);
    }
    return new Declaration(this.#options, [...this.#indexes, [name, keyOf, options]]);
  }
}

/** Validates the names and options of the collections, and returns each under its stored name. */
export function declaredCollections(collections: Schema): ReadonlyMap<string, DeclaredCollection> {
  const declared = new Map<string, DeclaredCollection>();
  for (const [name, declaration] of Object.entries<Partial<Declaration> | undefined>(collections as never)) {
    checkName(name);
    if (declaration?.[INDEXES] === undefined) {
      throw new Error(`${name} is not a collection: declare it as collection({ key, value }), or as collection()`);
    }
    const { key, value, storedAs: storedName = name } = optionsOf(name, declaration[OPTIONS]);
    checkName(storedName);
    // Migrations may use either name, so no name may stand for two collections.
    if (storedName !== name && (declared.has(storedName) || Object.hasOwn(collections, storedName))) {
      throw new Error(`${name} is stored as ${storedName}, and another collection has that name: rename the other one`);
    }
    const indexes = declaration[INDEXES].map(([index, keyOf, options]) => ({
      name: index,
      fullName: `${storedName}.${index}`,
      keyOf,
      isUnique: isUnique(`${name}.${index}`, options),
      hash: fnv1a(String(keyOf)),
    }));
    const schemas = key || value ? { key, value: value && strippingUnknownFields(value) } : null;
    declared.set(storedName, { name, storedName, indexes, schemas });
  }
  return declared;
}

function optionsOf(collection: string, given: unknown): Options {
  if (given === undefined) return {};
  if (isSchema(given) || typeof given !== "object" || given === null) {
    throw new Error(`the collection ${collection} needs an object with options: use collection({ value: SCHEMA })`);
  }
  for (const [name, value] of Object.entries(given)) {
    if (!COLLECTION_OPTIONS.includes(name)) {
      throw new Error(`the collection ${collection} cannot have the option ${name}: use key, value or storedAs`);
    }
    // An `undefined` is refused too, because it is what a circular import gives, and would turn the option off.
    if (name === "storedAs" ? typeof value === "string" : isSchema(value)) continue;
    const expected = name === "storedAs" ? "a name" : "a Standard Schema of version 1, such as one of Zod or Valibot";
    throw new Error(`${name} of the collection ${collection} must be ${expected}`);
  }
  return given;
}

function isUnique(index: string, given: unknown): boolean {
  if (given === undefined) return false;
  const { unique = false, ...others } = Object(given);
  if (typeof given === "object" && typeof unique === "boolean" && Object.keys(others).length === 0) return unique;
  throw new Error(`the options of the index ${index} are invalid: use { unique: true }, or none`);
}

function checkName(name: unknown): void {
  // Token permissions use the prefixes `commands` and `queries`, so no collection may have these names.
  if (typeof name === "string" && NAME.test(name) && name !== "commands" && name !== "queries") return;
  throw new Error(
    `a collection cannot be called ${JSON.stringify(name)}: ` +
      'use a letter followed by letters, digits, - or _, but not "commands" or "queries"',
  );
}

/** Takes either name of a collection. Returns an unknown name as it is. */
export function storedNameOf(collections: ReadonlyMap<string, DeclaredCollection>, name: string): string {
  return [...collections.values()].find((collection) => collection.name === name)?.storedName ?? name;
}
