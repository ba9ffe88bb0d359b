import { failureQuoting, machineFailure } from "../../store/refusals.ts";
import type { Bounds } from "../program.ts";
import { endOfPrefix, isBefore } from "../../common/key_order.ts";
import type { Key, Range } from "./collection_types.ts";
import { encodeKey, encodeSuccessor, type PartEncoder } from "./key_encoding.ts";

const OPTIONS = "prefix, from, after, before, cursor, limit or reverse";

/** Throws for a range that was meant to select some items, but selects all, as after a caller has omitted an ID. */
export function refuseMissingPrefix(range: Range<Key> | undefined): void {
  if (range === undefined) return;
  if (typeof range !== "object" || range === null || Array.isArray(range)) {
    throw machineFailure("the argument of scan or count is not a range: use an object, such as { prefix }");
  }
  if (!("prefix" in range) || (range.prefix ?? null) !== null) return;
  throw machineFailure(
    `the prefix is ${range.prefix}, which would select every item: validate the argument, or leave the option out`,
  );
}

/** An option of `null` counts as absent, because that is how an `undefined` argument arrives. */
export function boundsOf(
  base: string,
  range: Range<Key> | undefined,
  encodePart?: PartEncoder,
  encodeCursor: (cursor: unknown) => string = encodeKey,
): Bounds {
  const { prefix, from, after = null, before = null, limit = Infinity, reverse = null, cursor = null, ...rest } =
    range ?? {};
  for (const name in rest) {
    throw failureQuoting(name, (name) => `scan has no option ${name}: use ${OPTIONS}`);
  }
  if (!(limit >= 0 && Math.floor(limit) === limit)) {
    throw failureQuoting(JSON.stringify(limit), (it) => `the limit of a scan must be a whole number from 0, not ${it}`);
  }
  if (reverse !== null && typeof reverse !== "boolean") {
    throw failureQuoting(JSON.stringify(reverse), (it) => `reverse must be true or false, not ${it}`);
  }
  const bound = (key: unknown): string => base + encodeKey(key ?? "", true, encodePart);
  const common = bound(prefix);
  // A bound outside the prefix would select all items or none. An empty one is the usual start of the first page.
  if (common !== base) {
    for (const [name, key] of [["from", from], ["after", after], ["before", before], ["cursor", cursor]] as const) {
      if (key === undefined || key === null) continue;
      const encoded = bound(key);
      if (encoded !== base && !encoded.startsWith(common)) throw outsidePrefix(name, prefix);
    }
  }
  const starts = [common, bound(from)];
  const ends = [endOfPrefix(common)];
  if (after !== null) starts.push(base + encodeSuccessor(after, encodePart));
  if (before !== null) ends.push(bound(before));
  if (cursor !== null) {
    if (reverse) ends.push(base + encodeCursor(cursor));
    else starts.push(`${base}${encodeCursor(cursor)}\0`);
  }
  const start = starts.reduce((latest, key) => isBefore(latest, key) ? key : latest);
  const end = ends.reduce((earliest, key) => isBefore(key, earliest) ? key : earliest);
  return { start, end, limit, reverse: reverse ?? false };
}

function outsidePrefix(option: string, prefix: unknown): Error {
  const example = Array.isArray(prefix) ? `[user], ${option}: [user, 2]` : `"user/", ${option}: "user/b"`;
  return machineFailure(`the option ${option} must start with the prefix: repeat that, as in { prefix: ${example} }`);
}
