// The keys of the capacity benchmark in one system, and the clients that write them.
import { setTimeout as sleep } from "node:timers/promises";
import type { Client, Contestant } from "./contestants.ts";
import { type Limit, percentile } from "./rounds.ts";

export const CLIENTS = 64;
const KEY_BYTES = 30;
/** What a key counts towards the quota besides its value. */
export const KEY_OVERHEAD_BYTES: number = KEY_BYTES + 10;
/** The size of the transactions that are in flight during a bulk write. */
const WINDOW_BYTES = 600_000;
/** How long a transaction of a bulk write is repeated. On a busy host, some time out. */
const RETRY_MS = 600_000;
/** etcd's limit on the operations of a transaction, per byte of it. */
const MIN_ENTRY_BYTES = 100;

export const keyOf = (index: number): string => `services/node/${String(index).padStart(KEY_BYTES - 14, "0")}`;

/** Knows the value of every key, so that a compare-and-set needs no read. */
export class DataSet {
  /** The number of writes that did not succeed. */
  failed = 0;
  readonly #versions: Uint32Array;
  readonly #padding: string;

  constructor(readonly system: Contestant, readonly keys: number, readonly valueBytes: number) {
    this.#versions = new Uint32Array(keys);
    this.#padding = "v".repeat(valueBytes);
  }

  /** The size of the data, as the quota counts it. */
  get bytes(): number {
    return this.keys * (KEY_OVERHEAD_BYTES + this.valueBytes);
  }

  /** Writes all keys in order, in transactions. */
  async load(): Promise<void> {
    let next = 0;
    await this.#writeInBulk(() => next < this.keys ? next++ : null);
  }

  /** Writes random keys in transactions until `isDone`, which is given their number. Returns that number. */
  async overwrite(isDone: (written: number) => boolean): Promise<number> {
    let written = 0;
    await this.#writeInBulk(() => isDone(written) ? null : (written++, this.#randomKey(0, 1)));
    return written;
  }

  /**
   * Runs closed-loop clients on random keys. Returns their successful writes, the time they took, and the latency of
   * all.
   */
  async run(
    operation: "put" | "compareAndSet",
    count: number,
    limit: Limit,
  ): Promise<{ writes: number; ms: number; p99Ms: number }> {
    const clients = await this.#clients(count);
    const startMs = performance.now();
    const latencies: number[] = [];
    const isDone = () =>
      "seconds" in limit ? performance.now() - startMs >= 1000 * limit.seconds : latencies.length >= limit.operations;
    let writes = 0;
    await Promise.all(clients.map(async (client, number) => {
      while (!isDone()) {
        const sentMs = performance.now();
        if (await this.#write(client, operation, this.#randomKey(number, count))) writes++;
        latencies.push(performance.now() - sentMs);
      }
    }));
    return { writes, ms: performance.now() - startMs, p99Ms: percentile(latencies, 99) };
  }

  /** Puts random keys on a fixed schedule while `work` runs. A client that is late catches up. */
  async atRate(perSecond: number, work: () => Promise<void>): Promise<{ perSecond: number; slowestMs: number }> {
    const clients = await this.#clients(CLIENTS);
    const startMs = performance.now();
    let writes = 0;
    let slowestMs = 0;
    let isOver = false;
    const writers = clients.map(async (client, number) => {
      for (let turn = number; !isOver; turn += CLIENTS, writes++) {
        const waitMs = startMs + 1000 * turn / perSecond - performance.now();
        if (waitMs > 0) await sleep(waitMs);
        const sentMs = performance.now();
        await this.#write(client, "put", this.#randomKey(number, CLIENTS));
        slowestMs = Math.max(slowestMs, performance.now() - sentMs);
      }
    });
    await work().finally(() => isOver = true);
    await Promise.all(writers);
    return { perSecond: 1000 * writes / (performance.now() - startMs), slowestMs };
  }

  async #clients(count: number): Promise<Client[]> {
    const leader = await this.system.leader();
    return await Promise.all(Array.from({ length: count }, () => this.system.client(leader)));
  }

  /** Clients have disjoint keys, so that no compare-and-set fails. */
  #randomKey(client: number, clients: number): number {
    return client + clients * Math.floor(Math.random() * Math.floor(this.keys / clients));
  }

  #valueOf(index: number, version: number): string {
    const head = `${index}.${version}.`;
    return head + this.#padding.slice(head.length);
  }

  async #write(client: Client, operation: "put" | "compareAndSet", index: number): Promise<boolean> {
    const key = keyOf(index);
    const version = this.#versions[index]!;
    const value = this.#valueOf(index, version + 1);
    const succeeded =
      await (operation === "put"
        ? client.put(key, value)
        : client.compareAndSet(key, this.#valueOf(index, version), value));
    if (succeeded) this.#versions[index]!++;
    else this.failed++;
    return succeeded;
  }

  /** Writes each key's current value, so concurrent transactions may overlap, and a failed one can be repeated. */
  async #writeInBulk(nextKey: () => number | null): Promise<void> {
    const { transactionBytes } = this.system;
    const size = Math.max(Math.floor(transactionBytes / Math.max(KEY_BYTES + this.valueBytes, MIN_ENTRY_BYTES)), 1);
    await Promise.all((await this.#clients(Math.ceil(WINDOW_BYTES / transactionBytes))).map(async (client) => {
      while (true) {
        const entries: [string, string][] = [];
        for (let index; entries.length < size && (index = nextKey()) !== null;) {
          entries.push([keyOf(index), this.#valueOf(index, this.#versions[index]!)]);
        }
        if (entries.length === 0) return;
        for (const endMs = performance.now() + RETRY_MS; !await client.putAll(entries); await sleep(100)) {
          this.failed++;
          if (performance.now() > endMs) throw new Error(`a transaction has failed for ${RETRY_MS} ms`);
        }
      }
    }));
  }
}
