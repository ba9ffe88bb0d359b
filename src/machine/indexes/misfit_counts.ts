import { fnv1a } from "../../common/hash.ts";
import type { Misfit } from "../define/misfits.ts";

/** Items are counted up to this number for each kind of misfit, because the count keeps their keys in memory. */
export const MAX_MISFITS = 1000;
/** Stands for all kinds beyond those that are listed. */
export const OTHER_KINDS = 0;
/** The only kind of misfit with a unique index. */
export const DUPLICATE: number = fnv1a("duplicate");
const MAX_KINDS = 64;

interface Kind {
  readonly isUnknownField: boolean;
  /** What is wrong with each item, by its key. */
  readonly texts: Map<string, string>;
  /** Set once an item was left out. */
  hasMore: boolean;
}

/** The misfits that one check has found, by the hash of their kind. */
export class MisfitCounts {
  readonly kinds = new Map<number, Kind>();

  has(key: string): boolean {
    return this.kinds.size > 0 && this.kinds.values().some(({ texts }) => texts.has(key));
  }

  /** Replaces what is known of an item. Returns whether only items that were left out can tell if a kind has gone. */
  set(key: string, misfits: readonly Misfit[] = []): boolean {
    for (const { texts } of this.kinds.values()) texts.delete(key);
    for (const { kind: name, text, isUnknownField = false } of misfits) {
      const hash = fnv1a(name);
      const id = this.kinds.has(hash) || this.kinds.size < MAX_KINDS ? hash : OTHER_KINDS;
      const kind = this.kinds.get(id) ?? { isUnknownField, texts: new Map(), hasMore: false };
      this.kinds.set(id, kind);
      if (kind.texts.size < MAX_MISFITS) kind.texts.set(key, text);
      else kind.hasMore = true;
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
