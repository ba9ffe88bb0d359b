// Reads the store of a cluster, for backups and for loading them.
import { Buffer } from "node:buffer";
import type { CallOptions, GetOutcome, PaxosClient } from "../client/client.ts";
import type { KvEntry } from "../client/kv/types.ts";
import { BRIEF_STATUS, type StatusResult } from "../protocol/requests.ts";
import { compareKeys } from "../common/key_order.ts";
import type { Item, Items, OnProgress } from "./item.ts";
import { pickAttributes } from "../store/rows/row.ts";
import type { KeyAttributes } from "../store/steps.ts";
import type { ClosedRange } from "../store/operations.ts";

export type StoredItem = Item & KeyAttributes & Pick<Partial<KvEntry>, "createRevision" | "revision">;
export type Failure = Exclude<GetOutcome, { outcome: "value" }>;
export type PageOptions = CallOptions & { readonly local?: boolean; readonly prefix?: string };

/** Consecutive keys. */
export interface StorePage {
  readonly items: readonly StoredItem[];
  readonly more: boolean;
  /** The node's instance number when the values were read. */
  readonly instance: number;
  readonly node: string;
  /** The closed ranges that the read has ignored. */
  readonly closed: readonly ClosedRange[];
}

/** Ends a task of many requests at the first one that fails. */
export class ReadError extends Error {
  constructor(readonly failure: Failure) {
    super(failure.reason);
  }
}

/** Returns a successful outcome. Throws any other as a `ReadError`. */
export function orThrow<T extends { readonly outcome: "value" }>(found: T | Failure): T {
  if (found.outcome !== "value") throw new ReadError(found);
  return found;
}

/** Throws a `ReadError` for a check that `--force` overrides, unless `onForced` is there to take the problem. */
export function refuseUnlessForced(problem: string, advice: string, onForced?: (problem: string) => void): void {
  if (onForced) return onForced(problem);
  throw new ReadError({ outcome: "refused", cause: "refused", reason: `${problem}. ${advice}` });
}

export function itemOf(entry: KvEntry): StoredItem {
  const { key, text, bytes, lease, createRevision, revision } = entry;
  return {
    key,
    value: text ?? Buffer.from(bytes).toString("base64"),
    ...(text === null && { binary: true }),
    ...pickAttributes(entry),
    ...(lease && { createRevision }),
    revision,
  };
}

/** Reads the first page, or the one after a key. Throws a `ReadError`. */
export async function readPage(
  client: PaxosClient,
  { prefix = "", ...options }: PageOptions,
  after?: string,
): Promise<StorePage> {
  const pages = client.kv.pages(prefix, { ...options, ...(after !== undefined && { after }) });
  const found = (await pages.next()).value!;
  await pages.return();
  const { entries, more, nodeInstanceNumber: instance, node, closed = [] } = orThrow(found);
  return { items: entries.map(itemOf), more, instance, node, closed };
}

/** Returns the size and limits of the store from which a page came, and its state machine. */
export async function describeStore(
  client: PaxosClient,
  { node }: StorePage,
  options: CallOptions,
): Promise<Pick<StatusResult, "usage" | "machine">> {
  const brief = await client.status(node, { ...options, ...BRIEF_STATUS });
  const found = brief?.machine === undefined ? brief : await client.status(node, options);
  if (found !== null) return found;
  // If the node has stopped or paused, a read outlasts that and finds one that answers.
  node = orThrow(await client.kv.get(client.probeKey, { ...options, keysOnly: true })).node;
  return await statusOrThrow(client, node, options);
}

/**
 * Returns the time by which a cluster runs its timers, because this host's clock may be wrong. Throws a `ReadError`.
 */
export async function clusterTime(client: PaxosClient, options: CallOptions): Promise<number> {
  const { node } = orThrow(await client.kv.get(client.probeKey, { ...options, keysOnly: true }));
  const { timeAheadMs = 0 } = await statusOrThrow(client, node, options);
  const { clockMs = Date.now() } = await statusOrThrow(client, node, { ...options, ...BRIEF_STATUS });
  return clockMs + timeAheadMs;
}

/** Asks a node that has just answered a read. Throws a `ReadError`. */
export async function statusOrThrow(
  client: PaxosClient,
  node: string,
  options: Parameters<PaxosClient["status"]>[1],
): Promise<StatusResult> {
  const status = await client.status(node, options);
  if (status === null) throw new ReadError({ outcome: "unknown", reason: `node ${node} has stopped answering` });
  return status;
}

/**
 * Reads the first page and returns a lookup for these items. With a limited token, only their common prefix with
 * `prefix` is listed.
 */
export async function lookUp(
  client: PaxosClient,
  items: Iterable<Item>,
  call: CallOptions,
  prefix?: string,
): Promise<{ first: StorePage; lookup: KeyLookup }> {
  if (client.isScoped) prefix = commonPrefix(Iterator.from(items).map(({ key }) => key), prefix);
  const options = client.isScoped ? { ...call, prefix: prefix ?? client.probeKey } : call;
  const first = await readPage(client, options);
  return { first, lookup: new KeyLookup(client, options, first) };
}

/** Returns the longest start that the keys and `prefix` share; `undefined` if there are neither. */
export function commonPrefix(keys: Iterable<string>, prefix?: string): string | undefined {
  for (const key of keys) {
    prefix ??= key;
    while (!key.startsWith(prefix)) prefix = [...prefix].slice(0, -1).join("");
  }
  return prefix;
}

/** Looks up keys in ascending order, and skips the pages between them. */
class KeyLookup {
  #page: Pick<StorePage, "items" | "more">;
  #index = 0;

  constructor(private readonly client: PaxosClient, private readonly options: CallOptions, first: StorePage) {
    this.#page = first;
  }

  /** Throws a `ReadError`. */
  async find(key: string): Promise<StoredItem | undefined> {
    for (;; this.#index++) {
      while (this.#index === this.#page.items.length) {
        if (!this.#page.more) return undefined;
        const last = this.#page.items.at(-1)!.key;
        const near = key.slice(0, -1);
        this.#page = await readPage(this.client, this.options, compareKeys(near, last) > 0 ? near : last);
        this.#index = 0;
      }
      const item = this.#page.items[this.#index]!;
      if (compareKeys(item.key, key) >= 0) return item.key === key ? item : undefined;
    }
  }
}

/** Yields each stored item with the prefix, and the source's item of the same key. */
export async function* joinWithStore(
  source: Items,
  client: PaxosClient,
  options: CallOptions & { readonly prefix: string },
  onProgress?: OnProgress,
): AsyncGenerator<readonly [StoredItem, Item | undefined], void> {
  const items = Iterator.from(source.items());
  let next = items.next();
  let count = 0;
  for (let page = await readPage(client, options);; page = await readPage(client, options, page.items.at(-1)!.key)) {
    for (const old of page.items) {
      while (!next.done && compareKeys(next.value.key, old.key) < 0) next = items.next();
      yield [old, next.value?.key === old.key ? next.value : undefined];
    }
    onProgress?.("looking for keys to delete", count += page.items.length, null);
    if (!page.more) return;
  }
}
