// What shares the cluster with the queue: plain writes, a watch on them, and an election. A violation ends the process.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { PaxosClient } from "@paxos/paxos/client";

const PREFIX = "plain/";
const WRITE_INTERVAL_MS = 50;
const TERM_MS = 500;
const TIMEOUT_MS = 120_000;

export class Neighbours {
  readonly first: PaxosClient;
  readonly second: PaxosClient;
  readonly #stop = new AbortController();
  readonly #loops: Promise<void>[];
  /** The revisions of the confirmed writes, by key. */
  readonly #written = new Map<string, number>();
  readonly #watched = new Map<string, number>();
  #terms = 0;
  #lastTerm = { fence: 0, signal: AbortSignal.abort() };

  constructor(first: PaxosClient, second: PaxosClient) {
    this.first = first;
    this.second = second;
    this.#loops = [this.#write(), this.#watch(), this.#contend(first), this.#contend(second)];
  }

  /** Waits for another write and another term, and until the watch has seen every earlier write. */
  async makeProgress(): Promise<void> {
    const written = [...this.#written];
    const terms = this.#terms;
    const endMs = performance.now() + TIMEOUT_MS;
    const conditions = {
      "no plain write succeeds": () => this.#written.size > written.length,
      "the watch has missed a write": () => written.every(([key, revision]) => this.#watched.get(key) === revision),
      "nobody is elected": () => this.#terms > terms,
    };
    for (const [problem, holds] of Object.entries(conditions)) {
      for (; !holds(); await sleep(50)) assert(performance.now() < endMs, problem);
    }
  }

  async end(): Promise<{ writes: number; terms: number }> {
    await this.makeProgress();
    this.#stop.abort();
    await Promise.all(this.#loops);
    const listed = await this.first.kv.list(PREFIX, { timeoutMs: TIMEOUT_MS });
    assert(listed.outcome === "value", "the plain keys could not be listed");
    const stored = new Map(listed.entries.map(({ key, text }) => [key, text]));
    for (const key of this.#written.keys()) assert.equal(stored.get(key), key, `${key} is lost`);
    return { writes: this.#written.size, terms: this.#terms };
  }

  async #write(): Promise<void> {
    for (let count = 0; !this.#stop.signal.aborted; count++) {
      const key = PREFIX + count;
      const put = await this.first.kv.put(key, key);
      if (put.outcome === "chosen") this.#written.set(key, put.revision);
      await sleep(WRITE_INTERVAL_MS);
    }
  }

  async #watch(): Promise<void> {
    for await (
      const { written } of this.second.kv.watch(PREFIX, { prefix: true, from: 0, signal: this.#stop.signal })
    ) {
      for (const { key, revision } of written) {
        assert(!this.#watched.has(key), `the watch has reported ${key} twice`);
        this.#watched.set(key, revision);
      }
    }
  }

  async #contend(client: PaxosClient): Promise<void> {
    for await (const { fence, signal } of client.terms("scheduler", { ttlMs: 3000, signal: this.#stop.signal })) {
      assert(this.#lastTerm.signal.aborted, "two clients hold the lease");
      assert(fence > this.#lastTerm.fence, "the fencing token has not risen");
      const work = new AbortController();
      this.#lastTerm = { fence, signal: AbortSignal.any([signal, work.signal]) };
      this.#terms++;
      await sleep(TERM_MS);
      work.abort();
    }
  }
}
