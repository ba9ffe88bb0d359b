import { fnv1a } from "../../node/state/hash.ts";
import type { CollectionOptions, Key, Schema } from "./definition.ts";
import type { DeclaredIndex } from "../indexes/index_entry.ts";
import { isSchema } from "../schema.ts";
import type { ItemSchemas } from "./item_schemas.ts";

const INDEXES: unique symbol = Symbol.for("paxos.indexes") as never;
const OPTIONS: unique symbol = Symbol.for("paxos.collection") as never;
const NAME = /^[a-zA-Z][\w-]*$/;

type Options = CollectionOptions<Key, unknown>;
type GivenIndex = readonly [name: string, keyOf: DeclaredIndex["keyOf"], isUnique?: boolean];

export interface DeclaredCollection {
  /** Its name in commands and queries. */
  readonly name: string;
  /** Its name in the store, and so in everything that a node sees. */
  readonly storedName: string;
  readonly indexes: readonly DeclaredIndex[];
  readonly schemas: ItemSchemas | null;
}

/** What `collection` returns. */
export class Declaration {
  readonly #options: Options;
  readonly #indexes: readonly GivenIndex[];

  constructor(options?: Options, indexes: readonly GivenIndex[] = []) {
    // Earlier releases ignored the argument, which may be a name, as in `names.map(collection)`.
    this.#options = options instanceof Function || typeof options === "object" ? checkOptions(options ?? {}) : {};
    this.#indexes = indexes;
  }

  get [OPTIONS](): Options {
    return this.#options;
  }

  get [INDEXES](): readonly GivenIndex[] {
    return this.#indexes;
  }

  index(name: string, keyOf: DeclaredIndex["keyOf"], options?: { readonly unique?: boolean }): Declaration {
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
    const { unique = false, ...others } = options ?? {};
    if (typeof (options ?? {}) !== "object" || typeof unique !== "boolean" || Object.keys(others).length > 0) {
      throw new Error(`the options of the index ${name} are invalid: use { unique: true }, or none`);
    }
    return new Declaration(this.#options, [...this.#indexes, [name, keyOf, unique]]);
  }
}

function checkOptions(options: Options): Options {
  if (isSchema(options)) throw new Error("collection takes its schema as an option: use collection({ value: SCHEMA })");
  for (const [name, value] of Object.entries(options)) {
    if (name === "storedAs") continue;
    if (name !== "key" && name !== "value") {
      throw new Error(`a collection has no option ${name}: use key, value or storedAs`);
    }
    // An `undefined` is refused too, because it is what a circular import gives, and would turn the check off.
    if (!isSchema(value)) {
      throw new Error(`${name} of a collection must be a Standard Schema of version 1, such as one of Zod or Valibot`);
    }
  }
  return options;
}

/** Validates the names of the collections, and returns each under its stored name. */
export function declaredCollections(collections: Schema): ReadonlyMap<string, DeclaredCollection> {
  const declared = new Map<string, DeclaredCollection>();
  for (const [name, declaration] of Object.entries<Partial<Declaration> | undefined>(collections as never)) {
    const { key, value, storedAs: storedName = name } = declaration?.[OPTIONS] ?? {};
    checkName(name);
    checkName(storedName);
    // Migrations may use either name, so no name may stand for two collections.
    if (storedName !== name && (declared.has(storedName) || Object.hasOwn(collections, storedName))) {
      throw new Error(`${name} is stored as ${storedName}, and another collection has that name: rename the other one`);
    }
    const indexes = (declaration?.[INDEXES] ?? []).map(([index, keyOf, isUnique = false]) => (
      { name: index, fullName: `${storedName}.${index}`, keyOf, isUnique, hash: fnv1a(String(keyOf)) }
    ));
    declared.set(storedName, { name, storedName, indexes, schemas: key || value ? { key, value } : null });
  }
  return declared;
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
  return collections.values().find((collection) => collection.name === name)?.storedName ?? name;
}
