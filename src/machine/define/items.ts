import type { ItemCache, Keys } from "../program.ts";
import { MACHINE_PREFIX } from "../../store/machine_keys.ts";
import { fromJson } from "../../common/json.ts";
import { heapBytes } from "../../store/sizes.ts";
import type { Key } from "./collection_types.ts";
import { decodeKey } from "./key_encoding.ts";
import { ParsedItem } from "./parsed_item.ts";

/** The rows of one collection. An item's `id` is its encoded key, and its `text` is JSON. */
export class Items {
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

  /** Returns the text that the machine's code sees. */
  read(id: string): string | null {
    const text = this.stored(id);
    return text === null ? null : this.current(id, text);
  }

  /** Like `read`, if the stored text is at hand. */
  current(_id: string, text: string): string {
    return text;
  }

  /** Begins a scan. Returns the node's cache of `ParsedItem`s, if this call may use it. */
  openCache(): ItemCache | undefined {
    this.keys.cache?.begin(this.name);
    return this.keys.cache;
  }

  /** Returns a scanned item as the machine's code sees it. The cache, which lacks `name`, may keep it. */
  parse(cache: ItemCache | undefined, name: string, id: string, stored: string, idStart = 0): [Key, unknown] {
    if (!cache?.wantsRow) return [decodeKey(id), fromJson(this.current(id, stored))];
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
