/** A queue from which items can also leave out of turn. Each operation takes constant time. */
export class Queue<T> {
  readonly #items = new Set<T>();
  /** It is kept, because a new iterator would have to skip the places of all deleted items. */
  #next: Iterator<T, undefined> | null = null;

  add(item: T): void {
    this.#items.add(item);
  }

  delete(item: T): void {
    this.#items.delete(item);
    // An iterator that is not advanced keeps every earlier table of its set alive.
    if (this.#items.size === 0) this.#next = null;
  }

  /** Removes and returns the first item. */
  shift(): T | undefined {
    if (this.#items.size === 0) return undefined;
    const item = (this.#next ??= this.#items.values()).next().value!;
    this.delete(item);
    return item;
  }
}
