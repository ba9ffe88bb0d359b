// Keeps a store at its quota, where a write is applied or refused depending on every write before it.
import type { PaxosClient } from "../../src/client/client.ts";
import { HANG_MS, sleep } from "../support/until.ts";

const PREFIX = "full/";
const LARGE_SHARE = 0.3;
const MAX_LARGE_BYTES = 10_000;
/** Small keys are never deleted, so that the final check covers the writes of every moment. */
const MAX_SMALL_BYTES = 20;
const FILL_WRITERS = 16;
const THINK_MS = 10;

/** What the clients were told about a key. It is absent from the record if its put was refused. */
export interface Expected {
  readonly bytes: number;
  /** Known if the put was acknowledged. A put that is applied twice changes it. */
  revision?: number | undefined;
  presence: "present" | "absent" | "unknown";
}

export type Found = Readonly<{ key: string; text: string | null; revision: number }>;

const valueOf = (key: string, bytes: number) => "".padEnd(bytes, key);

/** Each client puts new keys, and deletes the oldest large one whenever the store is full. No key is written twice. */
export class FullStore {
  /** The outcomes of each client's puts, with `no_room` for a full store. */
  readonly outcomes: string[][];
  readonly #expected = new Map<string, Expected>();
  /** The large keys that are present, the oldest first. */
  readonly #deletable: string[] = [];
  #workers: readonly Promise<void>[] = [];
  #puts = 0;
  #isOver = false;

  /** Returns once the first client has filled the store. */
  static async start(clients: readonly PaxosClient[]): Promise<FullStore> {
    const store = new FullStore(clients);
    await Promise.all(Array.from({ length: FILL_WRITERS }, async () => {
      while (await store.#put(clients[0]!) !== "no_room");
    }));
    store.#workers = clients.map((client, index) => store.#work(client, index));
    return store;
  }

  private constructor(clients: readonly PaxosClient[]) {
    this.outcomes = clients.map(() => []);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#workers);
  }

  /** Reads a node's own copy of the keys. Returns the violations. */
  async check(client: PaxosClient, node: string): Promise<string[]> {
    const options = { node, timeoutMs: HANG_MS };
    // A linearizable read makes the node catch up.
    await client.kv.get(PREFIX, options);
    const found: Found[] = [];
    for await (const page of client.kv.pages(PREFIX, { ...options, local: true })) {
      if (page.outcome !== "value") return [`node ${node} does not list its keys: ${page.reason}`];
      found.push(...page.entries);
    }
    const problems = keyProblemsOf(found, this.#expected);
    return problems.length === 0 ? [] : [`node ${node}: ${problems[0]} (${problems.length} in all)`];
  }

  async #work(client: PaxosClient, index: number): Promise<void> {
    while (!this.#isOver) {
      const outcome = await this.#put(client);
      this.outcomes[index]!.push(outcome);
      if (outcome === "no_room") await this.#deleteOldest(client);
      await sleep(THINK_MS);
    }
  }

  async #put(client: PaxosClient): Promise<string> {
    const key = `${PREFIX}${this.#puts++}`;
    const isLarge = Math.random() < LARGE_SHARE;
    const bytes = Math.ceil(Math.random() * (isLarge ? MAX_LARGE_BYTES : MAX_SMALL_BYTES));
    const result = await client.kv.put(key, valueOf(key, bytes));
    if (result.outcome === "not_chosen") return result.cause === "no_room" ? "no_room" : result.outcome;
    if (result.outcome === "chosen") {
      this.#expected.set(key, { bytes, revision: result.revision, presence: "present" });
      if (isLarge) this.#deletable.push(key);
    } else this.#expected.set(key, { bytes, presence: "unknown" });
    return result.outcome;
  }

  async #deleteOldest(client: PaxosClient): Promise<void> {
    const key = this.#deletable.shift();
    if (key === undefined) return;
    const { outcome } = await client.kv.delete(key);
    if (outcome === "not_chosen") this.#deletable.unshift(key);
    else this.#expected.get(key)!.presence = outcome === "chosen" ? "absent" : "unknown";
  }
}

/** Compares the keys of a store with what its clients were told. */
export function keyProblemsOf(found: readonly Found[], expected: ReadonlyMap<string, Expected>): string[] {
  const keys = new Set(found.map(({ key }) => key));
  const lost = [...expected].filter(([key, { presence }]) => presence === "present" && !keys.has(key));
  return [
    ...lost.map(([key]) => `${key} is lost`),
    ...found.flatMap(({ key, text, revision }) => {
      const told = expected.get(key);
      if (told === undefined) return [`${key} exists, although its put was refused`];
      if (told.presence === "absent") return [`${key} exists, although it was deleted`];
      if (text !== valueOf(key, told.bytes)) return [`${key} has a wrong value`];
      const isSame = (told.revision ?? revision) === revision;
      return isSame ? [] : [`${key} has revision ${revision}, but was acknowledged with ${told.revision}`];
    }),
  ];
}
