import { indexesOf } from "../../machine/keyed/declaration.ts";
import type { Collection, Key, Schema } from "../../machine/keyed/definition.ts";

type Items = Pick<Collection<Key, unknown>, "scan">;

/** Returns a function that throws unless each index has the items that a full scan finds for it, each once. */
export function indexCheck(schema: Schema): (collections: unknown) => void {
  const declared = indexesOf(schema);
  const keysOf = (pairs: readonly [Key, unknown][]): string => pairs.map(([key]) => JSON.stringify(key)).sort().join();
  return (collections) => {
    for (const [collection, indexes] of declared) {
      const items: Items = Object(collections)[collection];
      for (const { name, fullName, keyOf } of indexes) {
        const found = keysOf(Reflect.get(items, name).scan());
        const expected = keysOf(items.scan().filter(([key, value]) => keyOf(value, key)));
        if (found !== expected) throw new Error(`the index ${fullName} has [${found}], and a full scan [${expected}]`);
      }
    }
  };
}
