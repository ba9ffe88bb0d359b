import { fnv1a } from "../../node/state/hash.ts";
import type { Schema } from "./definition.ts";
import type { DeclaredIndex } from "../indexes/index_entry.ts";

const INDEXES: unique symbol = Symbol.for("paxos.indexes") as never;
const NAME = /^[a-zA-Z][\w-]*$/;

/** What `collection` returns. */
export class Declaration {
  readonly #indexes: readonly (readonly [name: string, keyOf: DeclaredIndex["keyOf"]])[];

  constructor(indexes: Declaration[typeof INDEXES] = []) {
    this.#indexes = indexes;
  }

  get [INDEXES](): readonly (readonly [name: string, keyOf: DeclaredIndex["keyOf"]])[] {
    return this.#indexes;
  }

  index(name: string, keyOf: DeclaredIndex["keyOf"]): Declaration {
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
    return new Declaration([...this.#indexes, [name, keyOf]]);
  }
}

/** Validates the names of the collections, and returns the indexes of each. */
export function indexesOf(collections: Schema): ReadonlyMap<string, readonly DeclaredIndex[]> {
  return new Map(
    Object.entries(collections).map(([collection, declaration]) => {
      // Token permissions use the prefixes `commands` and `queries`, so no collection may have these names.
      if (!NAME.test(collection) || collection === "commands" || collection === "queries") {
        throw new Error(
          `a collection cannot be called ${JSON.stringify(collection)}: ` +
            'use a letter followed by letters, digits, - or _, but not "commands" or "queries"',
        );
      }
      const indexes = (declaration as Partial<Declaration> | undefined)?.[INDEXES] ?? [];
      return [
        collection,
        indexes.map(([name, keyOf]) => ({
          name,
          fullName: `${collection}.${name}`,
          keyOf,
          hash: fnv1a(String(keyOf)),
        })),
      ];
    }),
  );
}
