// Reads a list that is too large for one read, as it was at one instance.
import type { KvEntry, KvListOptions, KvReadOutcome } from "../../client/client.ts";
import { MAX_LIMIT } from "../../client/kv/lists.ts";
import { refusalOfRead } from "../../store/closed_ranges.ts";
import { RESTORES_KEY } from "../../store/limits.ts";
import { isWithin } from "../../store/rows/listing.ts";
import { withValue } from "../../store/rows/row.ts";
import { revisionAt, type Row } from "../../store/steps.ts";
import { hasCopy, isFinal } from "../http/node_view.ts";
import { entriesWithBytes, withBytes, WITHOUT_BYTES } from "../http/slices.ts";
import { readOptions, type StoreOptions } from "../http/store.ts";
import type { Items } from "./streams.ts";

type Selection = Pick<KvListOptions, "within"> & Readonly<{ key: string; keysOnly: boolean; local: boolean }>;

/**
 * Rows never change, so if this node is recent enough, the snapshot is an array of its rows. Otherwise the client reads
 * the pages of another node, and the changes between them.
 */
export async function readSnapshot(
  options: StoreOptions,
  { key, local, ...selection }: Selection,
): Promise<KvReadOutcome<{ readonly items: Items<KvEntry>; readonly resumeRevision: number }>> {
  const { client, node } = options;
  const { within, keysOnly } = selection;
  const request = { ...selection, ...WITHOUT_BYTES, ...readOptions(options, local) };
  const first = await client.kv.list(key, { ...request, atomic: true, keysOnly: true, limit: 1 });
  if (first.outcome !== "value") return first;
  const { store } = node.state;
  const isCurrent = hasCopy(node) && isFinal(node) && node.instanceNumber >= first.nodeInstanceNumber;
  if (isCurrent && refusalOfRead(store, { key, prefix: true, ...selection }) === null) {
    const rows = store.rows.copyWithPrefix(key);
    const isSelected = ([name]: Row): boolean => name !== RESTORES_KEY && isWithin(name, within);
    const slice = (start: number, end: number): KvEntry[] =>
      entriesWithBytes(rows.slice(start, end).filter(isSelected).map((row) => keysOnly ? withValue(row, "") : row));
    return { ...first, items: { length: rows.length, slice }, resumeRevision: revisionAt(node.instanceNumber) - 1 };
  }
  // The limit skips the single request, which has already failed.
  const found = await client.kv.list(key, { ...request, limit: MAX_LIMIT, timesEachRequest: true });
  if (found.outcome !== "value") return found;
  const { entries } = found;
  return {
    ...found,
    items: { length: entries.length, slice: (start, end) => entries.slice(start, end).map(withBytes) },
  };
}
