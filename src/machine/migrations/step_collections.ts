import { StoredCollection, type WriteCheck } from "../define/collection.ts";
import type { Key, Range } from "../define/collection_types.ts";
import type { Items } from "../define/items.ts";
import { encodeKey } from "../define/key_encoding.ts";
import { NamedFields } from "./lost_fields.ts";

/** The items that one call of a step has read or replaced, by their keys in the store. */
export class TouchedItems {
  readonly items: Map<string, Readonly<{ before: string | null; named: NamedFields }>> = new Map();

  /** Call this before an item is written, and with each value that the step gets. */
  touch(items: Items, id: string): NamedFields {
    const key = items.keyOf(id);
    if (!this.items.has(key)) this.items.set(key, { before: items.keys.peek(key), named: new NamedFields() });
    return this.items.get(key)!.named;
  }
}

/** A collection as a `walk` or a plain function gets it. It records what is needed to find lost fields. */
export class StepCollection extends StoredCollection {
  readonly #touch: (key: Key) => NamedFields;

  constructor(items: Items, check: WriteCheck, touched: TouchedItems) {
    super(items, check);
    this.#touch = (key) => touched.touch(items, encodeKey(key));
  }

  override get(key: Key): unknown {
    return this.#touch(key).watch(super.get(key));
  }

  override scan(range?: Range<Key>): [Key, unknown][] {
    return super.scan(range).map(([key, value]) => [key, this.#touch(key).watch(value)]);
  }

  override set(key: Key, value: unknown): void {
    this.#touch(key);
    super.set(key, value);
  }
}
