import type { Keys } from "../../node/state/keyed/program.ts";
import { isBefore } from "../../node/state/store/key_order.ts";
import type { Collection, Key, Range } from "./definition.ts";
import { decodeKey, encodeKey, encodeSuccessor } from "./key_encoding.ts";
import { fromJson } from "../../node/state/json.ts";

/**
 * Maximum nesting of a value. It is twice that of an argument, so that a command can store any argument inside another
 * object.
 */
const MAX_DEPTH = 128;

/** Stores JSON under the keys with a prefix. */
export class StoredCollection implements Collection<Key, unknown> {
  readonly #keys: Keys;
  readonly #prefix: string;

  constructor(keys: Keys, prefix: string) {
    this.#keys = keys;
    this.#prefix = prefix;
  }

  /** `+` would build a rope, which V8 compares more slowly. */
  #storeKeyOf(key: Key): string {
    return [this.#prefix, encodeKey(key)].join("");
  }

  get(key: Key): unknown {
    const text = this.#keys.get(this.#storeKeyOf(key));
    return text === null ? undefined : fromJson(text);
  }

  set(key: Key, value: unknown): void {
    checkJson(value, 0);
    this.#keys.set(this.#storeKeyOf(key), JSON.stringify(value));
  }

  delete(key: Key): boolean {
    const stored = this.#storeKeyOf(key);
    const existed = this.#keys.get(stored) !== null;
    if (existed) this.#keys.set(stored, null);
    return existed;
  }

  /** A bound of `null` counts as absent, because that is how an `undefined` argument arrives. */
  scan(range?: Range<Key>): [Key, unknown][] {
    const { prefix, from, after = null, before = null, limit = Infinity, ...rest } = range ?? {};
    for (const name in rest) throw new Error(`scan has no option ${name}: use prefix, from, after, before or limit`);
    if (!(limit >= 0 && Math.floor(limit) === limit)) {
      throw new Error(`the limit of a scan must be a whole number from 0, not ${JSON.stringify(limit)}`);
    }
    const bound = (key: unknown): string => this.#prefix + encodeKey(key ?? "", true);
    const common = bound(prefix);
    const end = before === null ? null : bound(before);
    const start = [common, bound(from), after === null ? "" : this.#prefix + encodeSuccessor(after)]
      .reduce((latest, key) => isBefore(latest, key) ? key : latest);
    return this.#keys.scan(start, (key) => key.startsWith(common) && (end === null || isBefore(key, end)), limit)
      .map(([key, text]) => [decodeKey(key.slice(this.#prefix.length)), fromJson(text)]);
  }
}

/**
 * Refuses what JSON would silently alter, such as `NaN` or a `Map`. A property that is `undefined` counts as absent.
 */
export function checkJson(value: unknown, depth: number): void {
  if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) return;
  if (depth >= MAX_DEPTH) throw new Error(`the value is nested more than ${MAX_DEPTH} levels deep: flatten it`);
  const prototype = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
  if (Array.isArray(value)) {
    for (const part of value) checkJson(part, depth + 1);
  } else if (prototype === Object.prototype || prototype === null) {
    for (const part of Object.values(value!)) if (part !== undefined) checkJson(part, depth + 1);
  } else {
    const kind = value === undefined || typeof value === "number" ? value : `a ${value.constructor.name}`;
    throw new Error(`a collection cannot store ${kind}: use only plain JSON`);
  }
}
