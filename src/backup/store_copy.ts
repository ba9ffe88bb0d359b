// Copies the store as it is at one instance, while writes go on.
//
// Each page is followed by the changes up to its instance. The latest record of each key is then the store at the
// instance of the last page.
import type { PaxosClient } from "../client/client.ts";
import { ChangeCursor } from "../client/kv/change_cursor.ts";
import { entryOf } from "../client/kv/encoding.ts";
import { DEFAULT_TIMEOUT_MS } from "../client/api/options.ts";
import { compareKeys } from "../common/key_order.ts";
import { DEFAULT_QUOTA_BYTES } from "../store/limits.ts";
import { headerOf } from "../machine/program.ts";
import { MACHINE_PREFIX } from "../machine/machine_keys.ts";
import { revisionAt } from "../store/steps.ts";
import { hasOutlivedLease, namesHolder } from "./holders.ts";
import type { Item, OnProgress, Origin } from "./item.ts";
import { Spool } from "./spool.ts";
import {
  describeStore,
  itemOf,
  orThrow,
  type PageOptions,
  ReadError,
  readPage,
  type StoredItem,
  type StorePage,
} from "./store_contents.ts";
import { pickContent } from "../store/rows/row.ts";

/** The lasting keys of a store. They can be read repeatedly until the copy is disposed. */
export interface StoreCopy extends Disposable {
  readonly origin: Origin;
  /** The node that sent the last page. */
  readonly node: string;
  /** An upper bound on the number of items. */
  readonly size: number;
  items(): Iterable<Item>;
}

interface CopyListener {
  readonly onProgress: OnProgress;
  /** Called when the copy starts again. */
  retrying(reason: string): void;
}

/** The pages that were read do not belong to one state. */
export class InconsistentCopy extends Error {}

/** A key as it was read or written; its value is `null` if it was deleted. */
type Record = readonly [key: string, value: string | null, rest?: Omit<StoredItem, "key" | "value">];

const MAX_ATTEMPTS = 3;
/** Changes wait in memory up to this size, so that a key that is written all the time is spooled rarely. */
const PENDING_BYTES = 8_000_000;
const REPLACED = "the cluster was recovered or re-created meanwhile";

/** Throws a `ReadError` if a request fails, and `InconsistentCopy` if several attempts have missed changes. */
export async function copyStore(client: PaxosClient, options: PageOptions, listener: CopyListener): Promise<StoreCopy> {
  for (let attempt = 1;; attempt++) {
    const copier = new Copier(client, options);
    try {
      return await copier.run(listener.onProgress);
    } catch (error) {
      copier.records[Symbol.dispose]();
      if (!(error instanceof InconsistentCopy) || attempt === MAX_ATTEMPTS) throw error;
      listener.retrying(error.message);
    }
  }
}

/** Returns a lower bound on the bytes that the key counts towards the quota. */
function bytesOf(key: string, item: StoredItem | null): number {
  return key.length + (item?.value.length ?? 0);
}

class Copier {
  readonly records = new Spool<Record>();
  /** The latest change of each key that is not in `records` yet; `null` for a deletion. */
  readonly #pending = new Map<string, StoredItem | null>();
  #pendingBytes = 0;
  #spooledBytes = 0;
  #size = 0;
  #hasLeases = false;
  readonly #prefix: string;
  readonly #options: Omit<PageOptions, "prefix">;

  constructor(private readonly client: PaxosClient, { prefix = "", ...options }: PageOptions) {
    [this.#prefix, this.#options] = [prefix, options];
  }

  async run(onProgress: OnProgress): Promise<StoreCopy> {
    const { client, records } = this;
    const prefix = this.#prefix;
    const options = this.#options;
    const read = (after?: string) => readPage(client, { ...options, prefix }, after);
    let page = await read();
    const { clusterId } = client;
    const cursor = new ChangeCursor(client, { key: prefix, prefix: true }, revisionAt(page.instance) - 1);
    const { usage, machine } = await describeStore(client, page, options);
    const hasMachine = machine !== undefined && MACHINE_PREFIX.startsWith(prefix);
    // Add the machine's header, because a machine that has written nothing has not stored one yet. A stored header
    // replaces this one.
    if (hasMachine) this.#add(MACHINE_PREFIX, { key: MACHINE_PREFIX, value: headerOf(machine) });
    const { quota = DEFAULT_QUOTA_BYTES, bytes, keys: totalKeys } = usage!;
    const maxBytes = 2 * (Math.max(quota, bytes) + PENDING_BYTES);
    for (let keys = 0, previous = page;; page = await read(previous.items.at(-1)!.key)) {
      for (const item of page.items) this.#add(item.key, item);
      await this.#follow(cursor, previous, page);
      if (this.#spooledBytes > maxBytes) {
        throw new InconsistentCopy("the store is written faster than it can be copied");
      }
      onProgress("reading", keys += page.items.length, prefix === "" ? totalKeys : null);
      if (!page.more) break;
      previous = page;
    }
    this.#spoolPending();
    // Without a quorum, every leased key is assumed to expire.
    const outlives = this.#hasLeases && !options.local ? await this.#findLasting() : () => false;
    if (cursor.isReplaced()) throw new InconsistentCopy(REPLACED);
    return {
      origin: {
        ...(clusterId && { cluster_id: clusterId }),
        instance: page.instance,
        ...(prefix !== "" ? { prefix } : quota !== DEFAULT_QUOTA_BYTES && { quota }),
        ...(hasMachine && { backup_machine: machine.name }),
      },
      node: page.node,
      size: this.#size,
      *items() {
        for (const [key, value, { lease, ...rest } = {}] of records.latest()) {
          if (value === null || (lease !== undefined && !outlives(key, lease))) continue;
          const item = { key, value, ...pickContent(rest) };
          if (!namesHolder(item)) yield item;
        }
      },
      [Symbol.dispose]: () => records[Symbol.dispose](),
    };
  }

  #add(key: string, item: StoredItem | null): void {
    this.#spooledBytes += bytesOf(key, item);
    if (item === null) return this.records.add([key, null]);
    const { key: _, revision: _revision, value, ...rest } = item;
    this.#size++;
    this.#hasLeases ||= rest.lease !== undefined;
    this.records.add(Object.keys(rest).length > 0 ? [key, value, rest] : [key, value]);
  }

  #recordChange(key: string, item: StoredItem | null): void {
    const replaced = this.#pending.get(key);
    this.#pending.set(key, item);
    this.#pendingBytes += bytesOf(key, item) - (replaced === undefined ? 0 : bytesOf(key, replaced));
    if (this.#pendingBytes > PENDING_BYTES) this.#spoolPending();
  }

  #spoolPending(): void {
    for (const [key, item] of this.#pending) this.#add(key, item);
    this.#pending.clear();
    this.#pendingBytes = 0;
  }

  /**
   * Records the changes made between two page reads, for the keys up to the end of the earlier page. Later keys are yet
   * to be read.
   */
  async #follow(cursor: ChangeCursor, { instance: from, items }: StorePage, page: StorePage): Promise<void> {
    const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = this.#options;
    const call = { timeoutMs, retryMs: timeoutMs, ...(node !== undefined && { node }) };
    const stop = await cursor.advanceTo(revisionAt(page.instance) - 1, call, (change) => {
      if (compareKeys(change[0], items.at(-1)!.key) > 0) return;
      this.#recordChange(change[0], change[1] === null ? null : itemOf(entryOf(change)));
    });
    switch (stop?.kind) {
      case "stalled":
        throw new ReadError(stop.failure);
      case "replaced":
        throw new InconsistentCopy(REPLACED);
      case "gap":
        throw new InconsistentCopy("the nodes no longer have all changes since the last page");
      case "refused":
        throw new InconsistentCopy(`the store may have changed between two pages, and ${stop.reason}`);
    }
    if (page.instance < from) {
      throw new InconsistentCopy(`node ${page.node} went back from instance ${from} to ${page.instance}`);
    }
  }

  /**
   * Returns a test for whether a leased key outlives its lease, because the end of the lease releases the key instead
   * of deleting it.
   */
  async #findLasting(): Promise<(key: string, lease: string) => boolean> {
    const { kv } = this.client;
    const options = this.#options;
    const releases = new Map<string, boolean>();
    for await (const page of kv.leasePages(options)) {
      for (const { id, behavior } of orThrow(page).leases) releases.set(id, behavior === "release");
    }
    const survivors = new Set<string>();
    for (const [key, , { lease, createRevision } = {}] of this.records.latest()) {
      if (lease === undefined || releases.has(lease)) continue;
      if (await hasOutlivedLease(this.client, key, createRevision, options)) survivors.add(key);
    }
    return (key, lease) => releases.get(lease) ?? survivors.has(key);
  }
}
