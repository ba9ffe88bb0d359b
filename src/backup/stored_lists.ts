// Finds the stored keys that the numbered lists of an input replace.

export class StoredLists {
  /** For each list, the numbers of its stored elements, each with one of its keys that the input lacks, if any. */
  readonly #elements: Map<string, Map<string, string | null>>;
  /** The first stored key of a list that the input lacks. */
  #leftover: string | null = null;

  constructor(lists: readonly string[]) {
    this.#elements = new Map(lists.map((list) => [list, new Map()]));
  }

  /** Records a stored key. Returns whether it has the name of a list, or of a part of an element. */
  add(key: string, isInInput: boolean): boolean {
    for (const { index, 1: number } of key.matchAll(/\/(\d+)(?=\/|$)/g)) {
      const elements = this.#elements.get(key.slice(0, index));
      if (elements === undefined) continue;
      elements.set(number!, elements.get(number!) ?? (isInInput ? null : key));
      if (!isInInput) this.#leftover ??= key;
      return true;
    }
    const isList = this.#elements.has(key);
    if (isList && !isInInput) this.#leftover ??= key;
    return isList;
  }

  /** Why the lists cannot be written without deleting keys, or `null`. Old and new elements would be mixed. */
  conflict(): string | null {
    if (this.#leftover === null) return null;
    return `a stored list has the key ${this.#leftover}, which the input lacks: to replace the list, add --overwrite`;
  }

  /** Why the lists cannot be replaced, or `null`. Numbers that do not count up from 0 may be IDs, ports or years. */
  problem(): string | null {
    for (const [list, elements] of this.#elements) {
      const strays = new Map(elements);
      let length = 0;
      while (strays.delete(String(length))) length++;
      const stray = strays.values().find((key) => key !== null);
      if (stray === undefined) continue;
      return `the list ${list} would replace ${stray}, which may be other data, because there is no ${list}/${length}` +
        ": check --prefix, or delete such keys first";
    }
    return null;
  }
}
