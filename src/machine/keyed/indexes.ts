// An index has one entry for each item: a row whose key is the index key followed by the item's key, and whose value is
// the item's ID. Each item also has a record of its entries, so removing them runs no code on its old value.
import { machineFailure } from "../../node/state/refusals.ts";
import { fromJson } from "../../node/state/json.ts";
import type { Layout } from "../../node/machine/replicated/layout.ts";
import { MACHINE_PREFIX } from "../../node/machine/replicated/program.ts";
import { keyError } from "../../node/state/limits.ts";
import { synchronous } from "../handlers.ts";
import type { Key, Range } from "./definition.ts";
import type { Items } from "./items.ts";
import { decodeKey, encodeKey } from "./key_encoding.ts";
import { scanRange } from "./range.ts";

const ENTRY_PREFIX = `${MACHINE_PREFIX}.index/`;
const RECORD_PREFIX = `${MACHINE_PREFIX}.indexed/`;
/** On how many items a function with other source text is compared with its stored index. */
const SAMPLED_ITEMS = 20;

export interface DeclaredIndex {
  readonly name: string;
  /** `COLLECTION.INDEX`. */
  readonly fullName: string;
  readonly hash: number;
  readonly keyOf: (value: unknown, key: Key) => unknown;
  /** The hash of the stored index that this function has been found to match. */
  matches?: number | undefined;
}

/** Keeps and reads the indexes of one collection. Without `declared` ones, it only removes entries. */
export class Indexes {
  readonly #prefix: string;

  constructor(private readonly items: Items, private readonly declared: readonly DeclaredIndex[] = []) {
    this.#prefix = `${ENTRY_PREFIX}${items.name}/`;
  }

  /** Writes an item and its entries. */
  write(id: string, text: string | null): void {
    const entries = this.#entriesOf(id, text);
    this.items.write(id, text);
    this.#replace(id, entries);
  }

  /** Brings the entries of an item up to date. Returns the indexes that were not. */
  refresh(id: string, text: string | null): readonly DeclaredIndex[] {
    const changed = this.#replace(id, this.#entriesOf(id, text));
    return this.declared.filter(({ name }) => changed.some((entry) => entry.startsWith(`${name}/`)));
  }

  scan(index: DeclaredIndex, layout: Layout, range?: Range<Key>): [Key, unknown][] {
    const { items, items: { keys } } = this;
    if (layout.unfilled.includes(index.fullName)) {
      keys.defer(`the index ${index.fullName} is being filled: try again later, and see paxos status`);
    }
    for (const bound of [range?.prefix, range?.from, range?.after, range?.before, range?.cursor]) {
      if (Array.isArray(bound ?? [])) continue;
      throw machineFailure(
        `a bound of the index ${index.fullName} must be a list that starts with the index key, ` +
          "as in { prefix: [email], cursor: [email, lastId] }",
      );
    }
    this.checkFunctions(layout);
    const base = `${this.#prefix}${index.name}/`;
    const prefix = encodeKey(range?.prefix ?? [], true);
    const encodeCursor = (cursor: unknown): string => {
      const parts = encodeKey(cursor);
      if (parts.startsWith(prefix)) return parts + this.#lengthSuffixAt(base + parts);
      throw machineFailure(
        `a cursor of the index ${index.fullName} must start with the prefix: ` +
          "give the index key and then the item's key, as in [email, lastId]",
      );
    };
    return scanRange(keys, base, range, encodeCursor).map(([key, id]) => {
      const text = items.read(id);
      if (text === null || this.#prefix + entryOf(index, id, text) !== key) this.#refuse(index);
      // With lists of several lengths, an item's key would otherwise pass for a part of its index key.
      if (key.length - suffixOf(decodeKey(id)).length < base.length + prefix.length) {
        throw machineFailure(
          `the prefix is longer than a key of the index ${index.fullName}: give all keys the same length`,
        );
      }
      return [decodeKey(id), fromJson(text)];
    });
  }

  /**
   * Returns the length that `suffixOf` adds to the entry with these parts, which may have been deleted. A cursor does
   * not say where its index key ends, so this takes that from a neighbour. Without one, the length makes no difference.
   */
  #lengthSuffixAt(parts: string): string {
    const [neighbour] = scanRange(this.items.keys, `${parts}!`, { limit: 1 });
    if (neighbour === undefined) return "";
    const key = decodeKey(neighbour[1]);
    const furtherParts = neighbour[0].slice(parts.length + 1).split("!").length - 1;
    return Array.isArray(key) ? `!${key.length - furtherParts}` : "";
  }

  /**
   * Notices a function that has changed without a version. Its text proves nothing, because bundlers change that too.
   */
  checkFunctions(layout: Layout): void {
    const { items } = this;
    for (const index of this.declared) {
      const stored = layout.indexes[index.fullName];
      if (stored === index.hash || stored === index.matches || layout.unfilled.includes(index.fullName)) continue;
      let after: Key | undefined;
      for (let count = 0; count < SAMPLED_ITEMS && (count === 0 || !items.keys.isPageFull()); count++) {
        const [row] = scanRange(items.keys, items.prefix, { after, limit: 1 });
        if (row === undefined) break;
        const id = row[0].slice(items.prefix.length);
        const entry = this.#recordOf(id).find((entry) => entry.startsWith(`${index.name}/`));
        if (entry !== entryOf(index, id, items.current(id, row[1]))) this.#refuse(index);
        after = decodeKey(id);
      }
      if (after !== undefined) index.matches = stored;
    }
  }

  /** Names no item, because the caller may have no right to read it. */
  #refuse({ fullName }: DeclaredIndex): never {
    return this.items.keys.defer(
      `the function of the index ${fullName} has changed: undo that, or deploy a new version, which rebuilds the index`,
    );
  }

  #entriesOf(id: string, text: string | null): string[] {
    const entries = text === null ? [] : this.declared.flatMap((index) => entryOf(index, id, text) ?? []);
    for (const entry of entries) {
      const problem = keyError(this.#prefix + entry);
      if (problem !== null) {
        throw machineFailure(`in the index ${this.items.name}.${entry.split("/", 1)[0]}, ${problem}`);
      }
    }
    return entries;
  }

  #recordKey(id: string): string {
    return [RECORD_PREFIX, this.items.name, "/", id].join("");
  }

  /** Encoded keys contain no spaces. */
  #recordOf(id: string): string[] {
    return this.items.keys.get(this.#recordKey(id))?.split(" ") ?? [];
  }

  /** Returns the entries that were added or removed. */
  #replace(id: string, entries: readonly string[]): string[] {
    const { keys } = this.items;
    const old = this.#recordOf(id);
    const removed = old.filter((entry) => !entries.includes(entry));
    const added = entries.filter((entry) => !old.includes(entry));
    for (const entry of removed) keys.set([this.#prefix, entry].join(""), null);
    for (const entry of added) keys.set([this.#prefix, entry].join(""), id);
    if (removed.length + added.length > 0) keys.set(this.#recordKey(id), entries.join(" ") || null);
    return [...removed, ...added];
  }
}

/** Returns `undefined` for an item that the index leaves out. The format is stored, so it must never change. */
function entryOf({ name, fullName, keyOf }: DeclaredIndex, id: string, text: string): string | undefined {
  const key = decodeKey(id);
  const parts = synchronous(`the index ${fullName}`, keyOf(fromJson(text), key), "write") ?? undefined;
  if (parts === undefined) return undefined;
  if (!Array.isArray(parts) || !parts.every((part) => typeof part === "string" || Number.isSafeInteger(part))) {
    throw machineFailure(
      `the index ${fullName} must return a list of text and whole numbers, or undefined to leave the item out, ` +
        `not ${JSON.stringify(parts)}`,
    );
  }
  return `${name}/${encodeKey(parts, true)}${suffixOf(key)}`;
}

/** The length tells apart two items whose lists differ only in where the index key ends. */
function suffixOf(key: Key): string {
  return Array.isArray(key) ? `${encodeKey(key)}!${key.length}` : encodeKey([key]);
}
