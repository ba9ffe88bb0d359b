// Keys that a fault test stores first and checks last, so that its faults meet segments and transfers.
import type { PaxosClient } from "../../src/client/client.ts";
import { Random } from "../../src/machine/define/random.ts";
import { DEFAULT_QUOTA_BYTES, MAX_QUOTA_BYTES } from "../../src/store/limits.ts";
import { sleep } from "../support/until.ts";

export const BALLAST_PREFIX = "ballast/";
const KEY_BYTES = 2000;
const KEYS_PER_TRANSACTION = 100;
const WRITERS = 3;
const TIMEOUT_MS = 120_000;

const keyOf = (index: number) => BALLAST_PREFIX + String(index).padStart(7, "0");
const valueOf = (index: number) => "".padEnd(KEY_BYTES - keyOf(index).length, `${index} `);

export class Ballast {
  readonly keys: number;

  constructor(readonly bytes: number) {
    this.keys = Math.ceil(bytes / KEY_BYTES);
  }

  /** Writes the keys. Throws if that fails. */
  async store(client: PaxosClient): Promise<void> {
    if (2 * this.bytes > DEFAULT_QUOTA_BYTES) await client.setQuota(MAX_QUOTA_BYTES, { timeoutMs: TIMEOUT_MS });
    await Promise.all(Array.from({ length: WRITERS }, async (_, writer) => {
      const start = writer * KEYS_PER_TRANSACTION;
      for (let first = start; first < this.keys; first += WRITERS * KEYS_PER_TRANSACTION) {
        const result = await this.#write(client, first, TIMEOUT_MS);
        if (result.outcome !== "chosen") throw new Error(`${keyOf(first)} could not be written: ${result.reason}`);
      }
    }));
  }

  /** Rewrites random keys with their values until `isOver`, so that nodes keep writing and deleting segments. */
  async churn(client: PaxosClient, isOver: () => boolean): Promise<void> {
    const random = new Random(1);
    while (this.keys > 0 && !isOver()) {
      await this.#write(client, random.below(this.keys), 2000);
      await sleep(100);
    }
  }

  #write(client: PaxosClient, first: number, timeoutMs: number) {
    const indexes = Array.from({ length: Math.min(KEYS_PER_TRANSACTION, this.keys - first) }, (_, at) => first + at);
    return client.kv.txn(indexes.map((at) => ({ op: "set", key: keyOf(at), value: valueOf(at) })), { timeoutMs });
  }

  /** Reads a node's own copy of the keys. Returns what is wrong with it, if anything. */
  async check(client: PaxosClient, node: string): Promise<string[]> {
    let index = 0;
    for await (const page of client.kv.pages(BALLAST_PREFIX, { node, local: true, timeoutMs: TIMEOUT_MS })) {
      if (page.outcome !== "value") return [`node ${node} does not list its keys: ${page.reason}`];
      for (const { key, text } of page.entries) {
        if (key !== keyOf(index)) return [`node ${node} has ${key} in the place of ${keyOf(index)}`];
        if (text !== valueOf(index++)) return [`node ${node} has a wrong value for ${key}`];
      }
    }
    return index === this.keys ? [] : [`node ${node} has ${index} of ${this.keys} preloaded keys`];
  }
}
