// Sorts and checks the keys of other programs' formats.
import { encodeValue } from "../../client/kv/encoding.ts";
import { excerpt } from "../../config/json_document.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { itemTooLarge, keyError } from "../../state/limits.ts";
import type { Backup, Item, ReadOptions } from "../backup/item.ts";
import { Spool } from "../backup/spool.ts";

type Entry = readonly [key: string, line: number, value: string, binary: boolean, flags: string];

/** More warnings than this are only counted. */
const MAX_WARNINGS = 20;

/** Receives the keys of one input. Line 0 stands for an input without lines. */
export class Collector {
  #size = 0;
  #warnings = 0;

  private constructor(
    readonly source: string,
    private readonly entries: Spool<Entry>,
    private readonly options: ReadOptions,
  ) {}

  /** Returns the keys that `read` adds. Throws a `ConfigurationError` if one is invalid, or has two values. */
  static collect(source: string, options: ReadOptions, read: (keys: Collector) => void): Backup {
    using owned = new DisposableStack();
    const keys = new Collector(source, owned.use(new Spool()), options);
    read(keys);
    let count = 0;
    for (const _ of keys.#items()) {
      count++;
      options.onProgress?.("checking", count, keys.#size);
    }
    if (keys.#warnings > MAX_WARNINGS) options.warn(`warning: and ${keys.#warnings - MAX_WARNINGS} more`);
    const kept = owned.move();
    return { source, origin: {}, count, items: () => keys.#items(), [Symbol.dispose]: () => kept.dispose() };
  }

  add(line: number, key: string, content: string | Uint8Array, flags = "0"): void {
    const { value, binary = false } = encodeValue(content);
    const invalid = key === "" ? "it is empty: give it a name" : keyError(key);
    if (invalid !== null) this.refuse(line, `${excerpt(key)} cannot be a key: ${invalid}`);
    const tooLarge = itemTooLarge({ key, value });
    if (tooLarge !== null) this.refuse(line, `${tooLarge}: shorten or remove it`);
    this.entries.add([key, line, value, binary, flags]);
    this.#size++;
  }

  warn(line: number, text: string): void {
    if (++this.#warnings <= MAX_WARNINGS) this.options.warn(`warning: ${this.#locate(line)}: ${text}`);
  }

  refuse(line: number, problem: string): never {
    throw new ConfigurationError(`${this.#locate(line)}: ${problem}.`);
  }

  *#items(): Generator<Item, void> {
    let last: Entry | undefined;
    for (const entry of this.entries) {
      const [key, line, value, binary, flags] = entry;
      if (key !== last?.[0]) yield { key, value, ...(binary && { binary }), ...(flags !== "0" && { flags }) };
      else if (value !== last[2] || binary !== last[3] || flags !== last[4]) {
        this.refuse(line, `the key ${key} has another value on line ${last[1]}: remove one of them`);
      }
      last = entry;
    }
  }

  #locate(line: number): string {
    return line === 0 ? this.source : `${this.source}:${line}`;
  }
}
