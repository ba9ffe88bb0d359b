import { compareKeys } from "../common/key_order.ts";
import type { Item } from "./item.ts";

/** Joins sequences of items. Yields each key with its item in every sequence, or `null` where it is missing. */
export function* aligned<Sequences extends Iterable<Item>[]>(
  ...sequences: Sequences
): Generator<[key: string, ...{ [Index in keyof Sequences]: Item | null }], void> {
  const iterators = sequences.map((sequence) => sequence[Symbol.iterator]());
  const heads: (Item | undefined)[] = iterators.map((iterator) => iterator.next().value);
  for (;;) {
    const [key] = heads.filter((head) => head !== undefined).map(({ key }) => key).sort(compareKeys);
    if (key === undefined) return;
    const items = heads.map((head) => head?.key === key ? head : null);
    yield [key, ...items as { [Index in keyof Sequences]: Item | null }];
    for (const [index, item] of items.entries()) if (item !== null) heads[index] = iterators[index]!.next().value;
  }
}
