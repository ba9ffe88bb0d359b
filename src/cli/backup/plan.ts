// Compares items with the store, before anything is written.
import type { CallOptions, PaxosClient } from "../../client/client.ts";
import {
  itemTooLarge,
  keyError,
  MAX_KEYS,
  MAX_QUOTA_BYTES,
  MAX_SHORT_KEY_UNITS,
  MAX_STATE_BYTES,
} from "../../state/limits.ts";
import { storedBytes } from "../../state/sizes.ts";
import { type Item, type OnProgress, quotaFor, stepBytes } from "./item.ts";
import { KeyLookup, ReadError, readPage, type StorePage, usageOf } from "./store_contents.ts";

/** What to do with an item. A write `shrinks` if it makes room in the store. */
export type Action = "none" | "conflict" | "shrinks" | "write";

export interface Plan {
  /** One for each item, in their order. */
  readonly actions: readonly Action[];
  readonly writes: number;
  /** The size of all writes in one transaction. */
  readonly bytes: number;
  readonly hasTransactions: boolean;
  /** Why the cluster cannot take the items; `null` if it can. */
  readonly problem: string | null;
}

export interface PlanOptions extends CallOptions {
  readonly overwrite: boolean;
}

/** Items that can be read more than once. */
export interface Items {
  readonly count: number;
  items(): Iterable<Item>;
}

/** A custom state machine may accept writes although it cannot list its keys. */
const UNLISTED: StorePage = { items: [], more: false, instance: 0, node: "", hasTransactions: false };

/** Decides which items to write, and whether the cluster can take them. Throws a `ReadError`. */
export async function planWrites(
  client: PaxosClient,
  source: Items,
  { overwrite, ...options }: PlanOptions,
  onProgress?: OnProgress,
): Promise<Plan> {
  const first = await readPage(client, options).catch((error) => {
    if (error instanceof ReadError && error.failure.outcome === "refused" && error.failure.cause === "refused") {
      return UNLISTED;
    }
    throw error;
  });
  const { hasTransactions } = first;
  const usage = await usageOf(client, first, options);
  const before = usage ?? { bytes: first.items.reduce((sum, item) => sum + sizeOf(item), 0), keys: first.items.length };
  const after = { bytes: before.bytes, keys: before.keys };
  const lookup = new KeyLookup(client, options, first);
  const actions: Action[] = [];
  let [writes, bytes] = [0, 0];
  let problem: string | null = null;
  for (const item of source.items()) {
    onProgress?.("comparing", actions.length, source.count);
    const old = await lookup.find(item.key);
    if (old !== undefined && !overwrite) {
      actions.push(isSame(old, item) ? "none" : "conflict");
      continue;
    }
    const growth = sizeOf(item) - (old === undefined ? 0 : sizeOf(old));
    actions.push(growth < 0 ? "shrinks" : "write");
    after.bytes += growth;
    after.keys += Number(old === undefined);
    writes++;
    bytes += stepBytes(item);
    problem ??= problemWith(item, hasTransactions, usage?.quota !== undefined);
  }
  if (after.bytes > Math.max(usage?.quota ?? MAX_STATE_BYTES, before.bytes)) {
    problem = tooFull(after.bytes, usage?.quota);
  }
  if (after.keys > Math.max(MAX_KEYS, before.keys)) {
    problem = `the store would have ${after.keys} keys, and ${MAX_KEYS} is the limit: ${REMOVE_KEYS}`;
  }
  return { actions, writes, bytes, hasTransactions, problem };
}

const REMOVE_KEYS = "remove keys from the file or the cluster";

function tooFull(bytes: number, quota: number | undefined): string {
  const raise = quota === undefined ? "see paxos quota" : `raise it with paxos quota ${quotaFor(bytes, quota) / 1e6}MB`;
  const advice = bytes > MAX_QUOTA_BYTES ? REMOVE_KEYS : `${REMOVE_KEYS}, or ${raise}`;
  return `the store would hold ${bytes} bytes, and ${quota ?? MAX_STATE_BYTES} is the limit: ${advice}`;
}

function problemWith(item: Item, hasTransactions: boolean, hasQuota: boolean): string | null {
  if (!hasTransactions && (item.binary || item.flags)) {
    return "it has binary values or flags, which need protocol version 3: see paxos status";
  }
  const tooLong = hasQuota ? null : keyError(item.key, MAX_SHORT_KEY_UNITS);
  return tooLong === null ? itemTooLarge(item) : `${item.key}: ${tooLong}`;
}

function sizeOf(item: Item): number {
  return storedBytes(item.key, item.value, item.flags === "0" ? { ...item, flags: "" } : item);
}

function isSame(a: Item, b: Item): boolean {
  return a.value === b.value && a.binary === b.binary && (a.flags ?? "0") === (b.flags ?? "0");
}
