// Converts a long list over several turns of the event loop, so that other requests are served meanwhile. The list has
// been read already and its rows never change, so writes between the turns do not show in it.
import type { KvEntry } from "../../client/client.ts";
import { entryWith } from "../../client/kv/encoding.ts";
import { DECODE, type Decoding } from "../../client/kv/lists.ts";
import type { Row } from "../../store/steps.ts";
import { encodeText } from "../../system/platform/bytes.ts";

/** Number of items that are converted without a look at the clock. */
export const SLICE_ITEMS = 512;
/** How long a conversion may run before it yields. */
export const TURN_MS = 2;

/** This needs a timer, because Deno rarely polls its sockets between turns of `setImmediate`. */
export function yieldToSockets(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve));
}

async function mapSlices<Item, Result>(items: readonly Item[], convert: (slice: Item[]) => Result): Promise<Result[]> {
  const results: Result[] = [];
  let beganMs = performance.now();
  for (let at = 0; at < items.length; at += SLICE_ITEMS) {
    if (performance.now() - beganMs >= TURN_MS) {
      await yieldToSockets();
      beganMs = performance.now();
    }
    results.push(convert(items.slice(at, at + SLICE_ITEMS)));
  }
  return results;
}

function decodingWith(encode: (text: string) => Uint8Array): Required<Decoding> {
  const entriesOf = (rows: readonly Row[]): KvEntry[] => rows.map((row) => entryWith(row, encode));
  return {
    [DECODE]: (rows) =>
      rows.length <= SLICE_ITEMS ? entriesOf(rows) : mapSlices(rows, entriesOf).then((slices) => slices.flat()),
  };
}

/** The option that makes `kv.list` decode its rows in slices. */
export const IN_SLICES: Required<Decoding> = decodingWith(encodeText);

const NO_BYTES = new Uint8Array();

/** Like `IN_SLICES`, but text has no bytes. A list that stays in memory while it is sent gets them from `withBytes`. */
export const WITHOUT_BYTES: Required<Decoding> = decodingWith(() => NO_BYTES);

export function entriesWithBytes(rows: readonly Row[]): KvEntry[] {
  return rows.map((row) => entryWith(row, encodeText));
}

export function withBytes(entry: KvEntry): KvEntry {
  return entry.text === null ? entry : { ...entry, bytes: encodeText(entry.text) as KvEntry["bytes"] };
}

/** Returns the JSON of the array that `show` makes of the items, without its brackets. */
export async function jsonElements<Item>(items: readonly Item[], show: (slice: Item[]) => unknown[]): Promise<string> {
  const parts = await mapSlices(items, (slice) => JSON.stringify(show(slice)).slice(1, -1));
  return parts.filter((part) => part !== "").join(",");
}
