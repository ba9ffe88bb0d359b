/**
 * A long-lived map of short-lived values. V8 replaces the table of a `Map` as entries come and go, and the discarded
 * tables keep their values alive until a major collection. V8 then takes requests for long-lived, and allocates them
 * in the old generation. So each value is in a box, which is emptied on removal.
 */
export class InFlightMap<Key, Value> {
  readonly #boxes = new Map<Key, { value: Value | undefined }>();

  get size(): number {
    return this.#boxes.size;
  }

  get(key: Key): Value | undefined {
    return this.#boxes.get(key)?.value;
  }

  set(key: Key, value: Value): void {
    this.#boxes.set(key, { value });
  }

  delete(key: Key): boolean {
    const box = this.#boxes.get(key);
    if (box !== undefined) box.value = undefined;
    return this.#boxes.delete(key);
  }

  *values(): Generator<Value, void> {
    for (const { value } of this.#boxes.values()) yield value!;
  }
}
