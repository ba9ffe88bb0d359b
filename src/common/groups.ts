/** A multimap that drops empty groups. */
export class Groups<T> extends Map<string, Set<T>> {
  add(key: string, item: T): void {
    this.set(key, (this.get(key) ?? new Set<T>()).add(item));
  }

  remove(key: string, item: T): void {
    const group = this.get(key);
    if (group?.delete(item) && group.size === 0) this.delete(key);
  }
}
