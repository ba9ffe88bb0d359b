import { invariant } from "../paxos/chain/invariant.ts";

/** An item in a heap, by which it can be moved or removed. */
export interface HeapNode<Item> {
  readonly item: Item;
  readonly key: number;
}

interface Slot<Item> extends HeapNode<Item> {
  key: number;
  index: number;
}

/** An indexed binary min-heap. Changing a key leaves no stale node behind. */
export class Heap<Item> {
  readonly #slots: Slot<Item>[] = [];

  get top(): HeapNode<Item> | undefined {
    return this.#slots[0];
  }

  add(item: Item, key: number): HeapNode<Item> {
    const slot = { item, key, index: this.#slots.length };
    this.#slots.push(slot);
    this.#sift(slot);
    return slot;
  }

  move(node: HeapNode<Item>, key: number): void {
    const slot = node as Slot<Item>;
    invariant(this.#slots[slot.index] === slot, "only a node of the heap is moved");
    slot.key = key;
    this.#sift(slot);
  }

  remove(node: HeapNode<Item>): void {
    const { index } = node as Slot<Item>;
    invariant(this.#slots[index] === node, "only a node of the heap is removed");
    const last = this.#slots.pop()!;
    if (last === node) return;
    last.index = index;
    this.#sift(last);
  }

  /** Returns at most `limit` of the items whose keys are at most `maxKey`. The top comes first. */
  upTo(maxKey: number, limit: number): Item[] {
    const items: Item[] = [];
    const indexes: number[] = [0];
    for (const index of indexes) {
      const slot = this.#slots[index];
      if (slot === undefined || slot.key > maxKey) continue;
      if (items.push(slot.item) === limit) break;
      indexes.push(2 * index + 1, 2 * index + 2);
    }
    return items;
  }

  #sift(slot: Slot<Item>): void {
    const slots = this.#slots;
    let { index } = slot;
    while (index > 0 && slots[index - 1 >> 1]!.key > slot.key) index = this.#place(slots[index - 1 >> 1]!, index);
    for (let child = 2 * index + 1; child < slots.length; child = 2 * index + 1) {
      if (child + 1 < slots.length && slots[child + 1]!.key < slots[child]!.key) child++;
      if (slots[child]!.key >= slot.key) break;
      index = this.#place(slots[child]!, index);
    }
    this.#place(slot, index);
  }

  /** Returns the index that the slot had before. */
  #place(slot: Slot<Item>, index: number): number {
    const before = slot.index;
    this.#slots[slot.index = index] = slot;
    return before;
  }
}
