import { toJson } from "./plain_json.ts";
import type { RollbackGuard } from "./item_checks.ts";
import type { ItemCache, Keys } from "../program.ts";
import { MACHINE_PREFIX } from "../machine_keys.ts";
import { fromJson } from "../../common/json.ts";
import { heapBytes } from "../../store/sizes.ts";
import type { Key } from "./collection_types.ts";
import { decodeKey } from "./key_encoding.ts";
import { copyJson, isContainer } from "../../common/json_copy.ts";

/** The rows of one collection. An item's `id` is its encoded key, and its `text` is JSON. */
export class Items {
  /** Set after a rollback, if a later build has written items with another schema. */
  guard: RollbackGuard | undefined;

  constructor(readonly keys: Keys, readonly name: string) {}

  /** Every call opens all collections, and uses few. */
  get prefix(): string {
    return `${MACHINE_PREFIX}${this.name}/`;
  }

  /** `+` would build a rope, which V8 compares more slowly. */
  keyOf(id: string): string {
    return [MACHINE_PREFIX, this.name, "/", id].join("");
  }

  stored(id: string): string | null {
    return this.keys.get(this.keyOf(id));
  }

  /** Returns a stored text as the machine's code sees it. */
  current(_id: string, text: string): string {
    return text;
  }

  /** Returns the value that the machine's code gets for a stored text. */
  decode(id: string, stored: string): unknown {
    const text = this.current(id, stored);
    this.guard?.checkRead(this.keys, id, text);
    return fromJson(text);
  }

  /** Returns the text that `set` stores for a value. */
  encode(id: string, value: unknown): string {
    const text = toJson(value);
    const stored = this.guard && this.keys.peek(this.keyOf(id));
    return stored ? this.guard!.keepFields(this.keys, this.current(id, stored), text) : text;
  }

  /** Begins a scan. Returns the node's cache of `ParsedItem`s, if this call may use it. */
  openCache(): ItemCache | undefined {
    if (this.guard !== undefined) return undefined;
    this.keys.cache?.begin(this.name);
    return this.keys.cache;
  }

  /** Returns a scanned item as the machine's code sees it. The cache, which lacks `name`, may keep it. */
  parse(cache: ItemCache | undefined, name: string, id: string, stored: string, idStart = 0): [Key, unknown] {
    if (!cache?.wantsRow) return [decodeKey(id), this.decode(id, stored)];
    const item = new ParsedItem(id, stored, idStart);
    const key = this.keyOf(id);
    const bytes = item.bytes + heapBytes(name) + 2 * heapBytes(key) + heapBytes(stored);
    cache.add(name, key, key.length + stored.length, item, bytes);
    return item.copy();
  }

  write(id: string, text: string | null): void {
    this.keys.set(this.keyOf(id), text);
  }
}

// A node keeps the items that queries scan in parsed form. The machine's code only ever gets copies of them.

/** Larger values are parsed each time. V8 copies a wide object slowly, and a deep one could overflow the stack. */
const MAX = { bytes: 100_000, fields: 100, depth: 16 };
/** What the parts of a value take in the heap at most, besides their texts. */
const BYTES = { object: 64, field: 24, scalar: 32 };

export class ParsedItem {
  /** An estimate of its memory. */
  readonly bytes: number;
  readonly #key: Key;
  /** It is the text if the form is "text". A "flat" value is an object with only scalars. */
  readonly #value: unknown;
  readonly #form: "text" | "flat" | "other";

  /** `idStart` is the position of the ID in the entry of an index. */
  constructor(id: string, text: string, readonly idStart: number) {
    const value = text.length < MAX.bytes ? fromJson(text) : text;
    const bytes = bytesOf(value, 0);
    const isParsed = bytes < MAX.bytes;
    const isFlat = isContainer(value) && !Array.isArray(value) && !Object.values(value).some(isContainer);
    this.#key = decodeKey(id);
    this.#value = isParsed ? value : text;
    this.#form = !isParsed ? "text" : isFlat ? "flat" : "other";
    this.bytes = BYTES.object + bytesOf(this.#key, 0) + (isParsed ? bytes : 0);
  }

  copy(): [Key, unknown] {
    const value = this.#value;
    if (this.#form === "flat") return [copyJson(this.#key), { ...value as object }];
    return [copyJson(this.#key), this.#form === "text" ? fromJson(value as string) : copyJson(value)];
  }
}

function bytesOf(value: unknown, depth: number): number {
  if (!isContainer(value)) return BYTES.scalar + (typeof value === "string" ? heapBytes(value) : 0);
  const names = Array.isArray(value) ? [] : Object.keys(value);
  // V8 keeps fields with numbers as names, which come first, in an array that may be much longer than their count.
  if (depth === MAX.depth || names.length > MAX.fields || /^\d+$/.test(names[0] ?? "")) return Infinity;
  const own = names.reduce((sum, name) => sum + BYTES.field + heapBytes(name), BYTES.object);
  return Object.values(value).reduce((sum: number, part) => sum + bytesOf(part, depth + 1), own);
}
