// Release 0.7 stored its indexes. This folder keeps those rows up to date until no member needs them, so that any node
// can go back during the upgrade. Nothing else needs it.
//
// An index has one entry for each item: a row whose key is the index key followed by the item's key, and whose value is
// the item's ID. Each item also has a record of its entries, so removing them runs no code on its old value.
import { machineFailure } from "../../../node/state/refusals.ts";
import { type Layout, storesIndexes } from "../../../node/machine/deploys/replicated/layout.ts";
import type { Bounds, IndexOutage, IndexReader, Keys } from "../../../node/machine/replicated/program.ts";
import { MACHINE_PREFIX } from "../../../node/state/machine_keys.ts";
import { keyError } from "../../../node/state/limits.ts";
import type { DeclaredCollection } from "../../keyed/declaration.ts";
import type { Key } from "../../keyed/definition.ts";
import { Items } from "../../keyed/items.ts";
import { decodeKey, encodeKey } from "../../keyed/key_encoding.ts";
import { countRows, scanRange, scanRows } from "../../keyed/range.ts";
import { type DeclaredIndex, entryOf } from "../index_entry.ts";

const ENTRY_PREFIX = `${MACHINE_PREFIX}.index/`;
const RECORD_PREFIX = `${MACHINE_PREFIX}.indexed/`;
/** On how many items a function with other source text is compared with its stored index. */
const SAMPLED_ITEMS = 20;

/** For each function, the hash of the stored index with which it has agreed on a sample. */
const MATCHES = new WeakMap<DeclaredIndex, number | undefined>();

/** Keeps and reads the indexes of one collection. Without `declared` ones, it only removes entries. */
export class StoredIndexes {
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

  open(index: DeclaredIndex, layout: Layout): IndexReader | IndexOutage {
    if (layout.unfilled.includes(index.fullName)) return "building";
    this.checkFunctions(layout);
    const { items, items: { keys } } = this;
    const base = this.#prefix + index.name;
    const inStore = (bounds: Bounds): Bounds => ({ ...bounds, start: base + bounds.start, end: base + bounds.end });
    return {
      count: (bounds) => countRows(keys, inStore(bounds)),
      scan: (bounds) =>
        scanRows(keys, inStore(bounds)).map(([key, id]) => {
          // The caller reads the item too, and it must count towards the call's limit only once.
          const text = keys.peek(items.keyOf(id));
          if (text === null || this.#prefix + storedEntryOf(index, id, items.current(id, text)) !== key) {
            this.#refuse(index);
          }
          return key.slice(base.length);
        }),
    };
  }

  /**
   * Detects an index function that has changed without a new version, by running it on a sample of the items. Different
   * source text alone proves nothing, because bundlers change that too.
   */
  checkFunctions(layout: Layout): void {
    const { items } = this;
    for (const index of this.declared) {
      const stored = layout.indexes[index.fullName];
      if (stored === index.hash || stored === MATCHES.get(index) || layout.unfilled.includes(index.fullName)) continue;
      let after: Key | undefined;
      for (let count = 0; count < SAMPLED_ITEMS && (count === 0 || !items.keys.isPageFull()); count++) {
        const [row] = scanRange(items.keys, items.prefix, { after, limit: 1 });
        if (row === undefined) break;
        const id = row[0].slice(items.prefix.length);
        const entry = this.#recordOf(id).find((entry) => entry.startsWith(`${index.name}/`));
        if (entry !== storedEntryOf(index, id, items.current(id, row[1]))) this.#refuse(index);
        after = decodeKey(id);
      }
      if (after !== undefined) MATCHES.set(index, stored);
    }
  }

  /** The error names no item, because the caller may have no right to read it. */
  #refuse({ fullName }: DeclaredIndex): never {
    return this.items.keys.defer(
      `the function of the index ${fullName} has changed: undo that, or deploy a new version, which rebuilds the index`,
    );
  }

  #entriesOf(id: string, text: string | null): string[] {
    const entries = text === null ? [] : this.declared.flatMap((index) => storedEntryOf(index, id, text) ?? []);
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

  /** Returns an item's stored entries. Spaces can separate them, because encoded keys contain none. */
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

/** Returns `undefined` for an item that the index leaves out. */
function storedEntryOf(index: DeclaredIndex, id: string, text: string): string | undefined {
  const entry = entryOf(index, id, text, (part) => {
    if (typeof part === "string" || Number.isSafeInteger(part)) return encodeKey(part);
    throw machineFailure(
      `the index ${index.fullName} must return a list of text and whole numbers until all nodes have 0.8, not ${part}`,
    );
  });
  return entry === null ? undefined : index.name + entry;
}

/**
 * Returns an index whose function disagrees with its stored entries. Skips the collections with pending steps: a
 * corrected function may differ there, and the node that has the correction must stay able to run the pages.
 */
export function changedIndex(
  collections: ReadonlyMap<string, DeclaredCollection>,
  keys: Keys,
  layout: Layout,
): string | undefined {
  for (const [name, { indexes }] of collections) {
    if (layout.steps.some(({ target }) => target === name)) continue;
    for (const index of indexes) {
      try {
        new StoredIndexes(new Items(keys, name), [index]).checkFunctions(layout);
      } catch {
        // An error of the function is a difference too, because the one that filled the index accepted every item.
        return index.fullName;
      }
    }
  }
}

/** Returns the stored indexes that the writes of calls must keep up to date; `null` if there are none. */
export function storedIndexesOf(
  items: Items,
  declared: readonly DeclaredIndex[],
  layout: Layout,
): StoredIndexes | null {
  // An index that was removed has entries until its step has run.
  const hasEntries = declared.length > 0 ||
    layout.steps.some(({ kind, target }) => kind === "index" && target === items.name);
  return hasEntries && storesIndexes(layout, items.keys) ? new StoredIndexes(items, declared) : null;
}
