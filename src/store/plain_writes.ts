// Commits writes that cannot fail, without a transaction's steps, undo map and second measurement. The result must be
// exactly that of `applyUpdate`.
import type { Write } from "./entry.ts";
import { type Change, changeBytes, OVERHEAD_BYTES } from "./rows/changes.ts";
import type { Store } from "./store.ts";
import { MAX_CHANGE_BYTES, MAX_KEYS } from "./limits.ts";
import { instanceOf, POSITIONS, type Row } from "./steps.ts";
import { attributesOf, hasAttributes, jsonBytesOfRow } from "./rows/row.ts";

/** JSON takes at most this much for a UTF-16 unit. */
const MAX_BYTES_PER_UNIT = 6;
/** The most that a row's revisions, lock index and punctuation count towards any limit. */
const MAX_EXTRA_BYTES = 100;

/** Returns whether the writes involve no lease, and cannot fill more than this share of the store. */
export function arePlainWrites(store: Store, writes: readonly Write[], quota: number, share: number): boolean {
  const { contents, leases, rows } = store;
  if (leases.replaced.size > 0 || rows.size + writes.length > share * MAX_KEYS) return false;
  let maxBytes = 0;
  for (const [key, value] of writes) {
    if (contents.keysByLease.size > 0 && attributesOf(rows.get(key)).lease !== undefined) return false;
    maxBytes += MAX_BYTES_PER_UNIT * (key.length + (value?.length ?? 0)) + MAX_EXTRA_BYTES;
  }
  return maxBytes <= Math.min(MAX_CHANGE_BYTES, share * quota - store.bytes);
}

/** The keys must be distinct, as those of a call are. Returns the previous row of each that has changed. */
export function commitPlainWrites(
  store: Store,
  writes: readonly Write[],
  revision: number,
): (readonly [key: string, old: Row | undefined])[] {
  const { rows } = store;
  const replaced: (readonly [string, Row | undefined])[] = [];
  const changes: Change[] = [];
  let weight = OVERHEAD_BYTES;
  for (const [key, value] of writes) {
    const row = value === null ? undefined : store.nextRow(key, value, revision);
    const old = rows.put(key, row);
    if (row === old) continue;
    const change: Change = row ?? [key, null, instanceOf(revision), revision % POSITIONS];
    replaced.push([key, old]);
    changes.push(change);
    weight += OVERHEAD_BYTES +
      (row && !hasAttributes(row) ? jsonBytesOfRow(row, rows.addedBytes) : changeBytes(change));
  }
  store.commit(revision, { changes, weight });
  store.contents.assertSizes();
  return replaced;
}
