import { machineFailure } from "../../node/state/refusals.ts";
import type { Item, Keys } from "../../node/machine/replicated/program.ts";
import { endOfPrefix, isBefore } from "../../node/state/store/key_order.ts";
import type { Key, Range } from "./definition.ts";
import { encodeKey, encodeSuccessor } from "./key_encoding.ts";

/**
 * Returns the rows of a range among the keys that start with `base`. An option of `null` counts as absent, because that
 * is how an `undefined` argument arrives.
 */
export function scanRange(
  keys: Keys,
  base: string,
  range?: Range<Key>,
  encodeCursor: (cursor: unknown) => string = encodeKey,
): readonly Item[] {
  const { prefix, from, after = null, before = null, limit = Infinity, reverse = null, ...rest } = range ?? {};
  for (const name in rest) {
    if (name === "cursor" && keys.hasCursors) continue;
    const bounds = `prefix, from, after, before${keys.hasCursors ? ", cursor" : ""}`;
    throw machineFailure(`scan has no option ${name}: use ${bounds}, limit or reverse`);
  }
  const { cursor = null } = rest;
  if (!(limit >= 0 && Math.floor(limit) === limit)) {
    throw machineFailure(`the limit of a scan must be a whole number from 0, not ${JSON.stringify(limit)}`);
  }
  if (reverse !== null && typeof reverse !== "boolean") {
    throw machineFailure(`reverse must be true or false, not ${JSON.stringify(reverse)}`);
  }
  const bound = (key: unknown): string => base + encodeKey(key ?? "", true);
  const common = bound(prefix);
  const starts = [common, bound(from)];
  const ends = [endOfPrefix(common)];
  if (after !== null) starts.push(base + encodeSuccessor(after));
  if (before !== null) ends.push(bound(before));
  if (cursor !== null) {
    if (reverse) ends.push(base + encodeCursor(cursor));
    else starts.push(`${base}${encodeCursor(cursor)}\0`);
  }
  const start = starts.reduce((latest, key) => isBefore(latest, key) ? key : latest);
  const end = ends.reduce((earliest, key) => isBefore(key, earliest) ? key : earliest);
  if (reverse) return keys.scanBefore(end, (key) => !isBefore(key, start), limit, start);
  return keys.scan(start, (key) => isBefore(key, end), limit, end);
}
