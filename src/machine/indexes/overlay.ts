import { MARKER_PREFIX } from "../deploys/layout.ts";
import type { IndexFunction, IndexOutage, Keys } from "../program.ts";
import { MACHINE_PREFIX } from "../../store/machine_keys.ts";
import { type IndexEntries, type IndexEntry, IndexLayer } from "./layer.ts";

/** The indexes of a machine in one state of its items. */
export interface IndexSource {
  /** May run the machine's code. */
  open(index: IndexFunction): IndexEntries | IndexOutage;
}

/** Returns the key of the item whose entry depends on this row; `null` if the index has none. */
export function itemKeyOf({ prefix }: IndexFunction, key: string): string | null {
  if (key.startsWith(prefix)) return key;
  const marked = key.startsWith(MARKER_PREFIX) ? MACHINE_PREFIX + key.slice(MARKER_PREFIX.length) : null;
  return marked?.startsWith(prefix) ? marked : null;
}

/**
 * Shows the indexes as they are after some writes: those of a call, of an entry, or of recent entries. The time limit
 * may interrupt a scan anywhere, so a scan changes only these layers, which can be computed again.
 */
export class IndexOverlay implements IndexSource {
  readonly #written: string[];
  /** Each layer reflects the first `done` writes. It is removed while it changes, so an interruption discards it. */
  readonly #layers = new Map<IndexFunction, { readonly layer: IndexLayer; readonly done: number }>();

  /** `keys` must already show the writes to the `written` keys. */
  constructor(
    private readonly parent: IndexSource,
    private readonly keys: Pick<Keys, "peek">,
    written: Iterable<string> = [],
    private readonly onChange?: (old: IndexEntry, entry: IndexEntry) => void,
  ) {
    this.#written = [...written];
  }

  mark(key: string): void {
    this.#written.push(key);
  }

  open(index: IndexFunction): IndexEntries | IndexOutage {
    const below = this.parent.open(index);
    if (typeof below === "string" || this.#written.length === 0) return below;
    const { layer, done } = this.#layers.get(index) ?? { layer: new IndexLayer(below), done: 0 };
    if (done === this.#written.length) return layer;
    this.#layers.delete(index);
    const entryOf = index.open(this.keys);
    for (const key of new Set(this.#written.slice(done).map((key) => itemKeyOf(index, key)))) {
      if (key === null) continue;
      const text = this.keys.peek(key);
      let entry: IndexEntry;
      try {
        entry = text === null ? null : entryOf(key, text);
      } catch {
        entry = false;
      }
      const old = layer.put(key, entry);
      this.onChange?.(old, entry);
    }
    this.#layers.set(index, { layer, done: this.#written.length });
    return layer;
  }
}
