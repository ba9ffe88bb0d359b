// Sorts and checks the keys of other programs' formats.
import { encodeValue } from "../../client/kv/encoding.ts";
import { excerpt } from "../../system/config/json_document.ts";
import { ConfigurationError } from "../../system/platform/errors.ts";
import { itemTooLarge, keyError } from "../../store/limits.ts";
import type { Backup, Item, ReadOptions } from "../item.ts";
import { Spool } from "../spool.ts";

/** The value is `null` for a key that is left out. */
type Entry = readonly [key: string, line: number, value: string | null, binary: boolean, flags: string];

/** More warnings than this are only counted, and reading ends after as many errors. */
const MAX_WARNINGS = 20;

/** Receives the keys of one input. Line 0 stands for an input without lines. */
export class Collector {
  /** What to do about a key with two values. */
  conflictAdvice = "remove one of them";
  /** The line of each list whose elements have their own keys. */
  readonly #lists = new Map<string, number>();
  #size = 0;
  #warnings = 0;
  readonly #errors: string[] = [];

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
    if (keys.#errors.length > 0) keys.#fail();
    let count = 0;
    for (const _ of keys.#items()) {
      count++;
      options.onProgress?.("checking", count, keys.#size);
    }
    if (keys.#warnings > MAX_WARNINGS) options.warn(`warning: and ${keys.#warnings - MAX_WARNINGS} more`);
    const kept = owned.move();
    const items = () => keys.#items();
    const lists = [...keys.#lists.keys()];
    return { source, origin: {}, count, lists, items, [Symbol.dispose]: () => kept.dispose() };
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

  /** Records a list whose elements follow. A second list with the same key is refused, because the two would mix. */
  addList(line: number, key: string): void {
    const earlier = this.#lists.get(key);
    if (earlier !== undefined) this.refuse(line, `the list ${key} is also on line ${earlier}: ${this.conflictAdvice}`);
    this.#lists.set(key, line);
  }

  warn(line: number, text: string): void {
    if (++this.#warnings <= MAX_WARNINGS) this.options.warn(`warning: ${this.#locate(line)}: ${text}`);
  }

  /** Leaves out a key that the input names. */
  omit(line: number, key: string, why: string): void {
    this.entries.add([key, line, null, false, "0"]);
    this.warn(line, `${key} is left out, because ${why}`);
  }

  /** Refuses the input, but goes on reading, so that one run shows what there is to correct. */
  reject(line: number, problem: string): void {
    if (this.#errors.push(`${this.#locate(line)}: ${problem}.`) === MAX_WARNINGS) this.#fail();
  }

  refuse(line: number, problem: string): never {
    this.reject(line, problem);
    this.#fail();
  }

  #fail(): never {
    for (const error of this.#errors.slice(0, -1)) this.options.warn(`error: ${error}`);
    throw new ConfigurationError(this.#errors.at(-1)!);
  }

  *#items(): Generator<Item, void> {
    let last: Entry | undefined;
    for (const entry of this.entries) {
      const [key, line, value, binary, flags] = entry;
      if (key !== last?.[0]) {
        if (value !== null) yield { key, value, ...(binary && { binary }), ...(flags !== "0" && { flags }) };
      } else if (value !== last[2] || binary !== last[3] || flags !== last[4]) {
        this.refuse(line, `the key ${key} has another value on line ${last[1]}: ${this.conflictAdvice}`);
      }
      last = entry;
    }
  }

  #locate(line: number): string {
    return line === 0 ? this.source : `${this.source}:${line}`;
  }
}
