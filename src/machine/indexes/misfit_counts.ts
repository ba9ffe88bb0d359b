import { fnv1a } from "../../common/hash.ts";
import type { Misfit } from "../define/misfits.ts";

/** Items are counted up to this number for each kind of misfit, because the count keeps their keys in memory. */
export const MAX_MISFITS = 1000;
/** Stands for all kinds beyond those that are listed. */
export const OTHER_KINDS = 0;
/** The only kind of misfit with a unique index. */
export const DUPLICATE: number = fnv1a("duplicate");
/** Unknown fields leave room for the misfits that matter more. */
const MAX_KINDS = { all: 96, withUnknownFields: 64 };

interface Kind {
  readonly isUnknownField: boolean;
  /** What is wrong with each item, by its key. */
  readonly texts: Map<string, string>;
  /** Set once an item was left out. */
  hasMore: boolean;
  /** The key that was added last. */
  last?: string;
}

/** The misfits that one check has found, by the hash of their kind. */
export class MisfitCounts {
  readonly kinds: Map<number, Kind> = new Map();

  has(key: string): boolean {
    return this.kinds.size > 0 && this.kinds.values().some(({ texts }) => texts.has(key));
  }

  /** Replaces what is known of an item. Returns whether only items that were left out can tell if a kind has gone. */
  set(key: string, misfits: readonly Misfit[] = []): boolean {
    for (const { texts } of this.kinds.values()) texts.delete(key);
    for (const { kind: name, text, isUnknownField = false } of misfits) {
      const hash = fnv1a(name);
      const limit = isUnknownField ? MAX_KINDS.withUnknownFields : MAX_KINDS.all;
      const id = this.kinds.has(hash) || this.kinds.size < limit ? hash : OTHER_KINDS;
      const kind: Kind = this.kinds.get(id) ?? { isUnknownField, texts: new Map(), hasMore: false };
      this.kinds.set(id, kind);
      if (kind.texts.size === MAX_MISFITS) {
        kind.hasMore = true;
        // All items may have an unknown field for good. Keeping the last one too saves a queue, whose first items go
        // first, from being checked again after every 1,000 of them.
        if (!isUnknownField) continue;
        kind.texts.delete(kind.last!);
      }
      kind.texts.set(key, text);
      kind.last = key;
    }
    let isIncomplete = false;
    for (const [id, { texts, hasMore }] of this.kinds) {
      if (texts.size > 0) continue;
      this.kinds.delete(id);
      isIncomplete ||= hasMore;
    }
    return isIncomplete;
  }
}
