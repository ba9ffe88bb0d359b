// Few callers read the text of a long answer, so it is encoded on demand. The outcome stays a plain object. All share
// one getter, because V8 keeps accessors in the old generation, where a closure would keep its answer alive.

/** A constructor that returns its argument lets a subclass add private fields to that. */
class Given {
  constructor(target: object) {
    return target;
  }
}

class LazyValue extends Given {
  readonly #json: unknown;
  #text: string | undefined;

  constructor(target: object, json: unknown) {
    super(target);
    this.#json = json;
  }

  static readonly PROPERTY: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: LazyValue | { readonly answer: unknown }): string {
      // A proxy of the outcome, or a copy of its properties, lacks the private fields.
      if (!(#json in this)) return JSON.stringify(this.answer);
      return this.#text ??= JSON.stringify(this.#json);
    },
    set(this: object, value: string | null): void {
      Object.defineProperty(this, "value", { value, writable: true });
    },
  };
}

/** Adds the property `value`, with the text of `json`. */
export function withLazyValue(outcome: object, json: unknown): object {
  return Object.defineProperty(new LazyValue(outcome, json), "value", LazyValue.PROPERTY);
}
