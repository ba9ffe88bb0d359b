// Long-running clients, and the checks of what they see. They are never restarted, whatever the operator does.
import type { PaxosClient } from "../../src/client/client.ts";
import type { ClientOperation, OperationOutcome, RecordedOperation } from "../../src/sim/checkers/history.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import { type Site, Violation } from "./site.ts";

const KEYS = ["x", "y"];
const BEACON = "beacons/latest";
const TTL_MS = 4000;
/** A connection to a host that lost power is noticed only when the watch is renewed, after 30 seconds. */
const WATCH_LIMIT_MS = 45_000;

export type Origin = "recovered" | "created" | "created with unset clocks";

/** The life of one cluster. Each recovery or re-creation begins a new era. */
interface Era {
  /** Whether it began with the values of an earlier one. */
  readonly isRecovered: boolean;
  readonly history: RecordedOperation[];
}

export class Load {
  readonly #eras: Era[] = [{ isRecovered: false, history: [] }];
  readonly #clients: PaxosClient[] = [];
  readonly #end = new AbortController();
  /** What each watcher believes the beacon to be. */
  readonly #views = new Map<string, string | null>();
  #time = 0;
  #clientCount = 0;
  #highestFence = -1;
  #earlierFence = -1;
  #terms = 0;
  #holder: { readonly signal: AbortSignal; readonly era: number } | null = null;

  constructor(private readonly site: Site) {}

  get operations(): number {
    return this.#eras.reduce((sum, { history }) => sum + history.length, 0);
  }

  async start(): Promise<void> {
    const { site, site: { fail } } = this;
    for (let count = 0; count < 3; count++) this.#clients.push(await site.client());
    const [first, second, third] = this.#clients as [PaxosClient, PaxosClient, PaxosClient];
    for (const client of [first, second]) {
      this.work(client, this.#end.signal);
      this.#contend(client).catch(fail);
    }
    await third.propose("none", { key: BEACON });
    this.#watch(third).catch(fail);
    this.#watchPrefix(first).catch(fail);
  }

  /** Reads and writes until the signal aborts, half of the time through one node if `node` is not given. */
  work(client: PaxosClient, signal: AbortSignal, node?: string, thinkMs = 1200): Promise<void> {
    const { site, site: { random } } = this;
    const id = this.#clientCount++;
    const loop = async () => {
      const seen = new Map<string, string>();
      for (let count = 0; !signal.aborted; count++) {
        const key = random.pick(KEYS);
        const value = `${id}.${count}`;
        const expected = seen.get(key);
        const operation: ClientOperation = random.chance(0.4)
          ? { type: "read", key }
          : expected !== undefined && random.chance(0.4)
          ? { type: "compareAndSet", key, expected, value }
          : { type: "write", key, value };
        const outcome = await this.perform(
          client,
          operation,
          node ?? (random.chance(0.5) ? random.pick(site.names) : undefined),
          id,
        );
        if (outcome?.type === "chosen") seen.set(key, value);
        if (outcome?.type === "ok" && outcome.value !== null) seen.set(key, outcome.value);
        await site.sleep(0, thinkMs);
      }
    };
    return loop().catch(site.fail);
  }

  /** Performs and records one operation. Returns `null` for a write that was refused without being tried. */
  async perform(
    client: PaxosClient,
    operation: ClientOperation,
    node?: string,
    id = 0,
  ): Promise<OperationOutcome | null> {
    const call = this.#time++;
    const firstEra = this.#eras.length - 1;
    const options = { key: operation.key!, timeoutMs: 2000, ...(node && { node }) };
    let outcome: OperationOutcome = { type: "unknown" };
    if (operation.type === "read") {
      const found = await client.get(options);
      if (found.outcome === "value") outcome = { type: "ok", value: found.value, instanceNumber: found.instanceNumber };
    } else {
      const condition = operation.type === "compareAndSet" && { expect: operation.expected };
      const result = await client.propose(operation.value, { ...options, ...condition });
      if (result.outcome === "not_chosen" && result.cause !== "condition") return null;
      outcome = result.outcome === "chosen"
        ? { type: "chosen", instanceNumber: result.instanceNumber }
        : { type: result.outcome };
    }
    // An operation that spans several eras may have taken effect in any of them.
    const eras = this.#eras.slice(firstEra);
    const record = { client: id, call, return: this.#time++, operation };
    for (const { history } of eras) {
      history.push({ ...record, outcome: eras.length > 1 ? { type: "unknown" } : outcome });
    }
    return outcome;
  }

  /** Call this while no cluster has a quorum. Fencing tokens must keep rising, unless the clocks are wrong. */
  beginEra(origin: Origin): void {
    this.#eras.push({ isRecovered: origin === "recovered", history: [] });
    if (origin !== "created with unset clocks") return;
    this.#earlierFence = this.#highestFence;
    this.#highestFence = -1;
  }

  /**
   * Call this when a re-created cluster has moved its instance number forward. From then on, tokens must exceed the old
   * ones.
   */
  async restored(): Promise<void> {
    // A claim that was chosen earlier may still be on its way.
    await this.site.sleep(TTL_MS);
    this.#highestFence = Math.max(this.#highestFence, this.#earlierFence);
  }

  /** Checks that every client can write, that every watcher sees it, and that the lease still changes hands. */
  async checkProgress(): Promise<void> {
    const { site } = this;
    const value = `beacon ${this.#time++}`;
    const terms = this.#terms;
    for (const client of this.#clients) {
      await site.until(
        "a client writes",
        async () => (await client.propose(value, { key: BEACON })).outcome === "chosen",
      );
    }
    for (const watcher of ["watch", "kv.watch"]) {
      await site.until(`${watcher} sees the last write`, () => this.#views.get(watcher) === value, WATCH_LIMIT_MS);
    }
    await site.until("a client gets the lease", () => this.#terms > terms);
  }

  /** Stops the clients and checks the history of each era. */
  async finish(): Promise<void> {
    this.#end.abort();
    for (const client of this.#clients) client.close();
    await this.site.sleep(3000);
    const earlier = new Set<string>();
    for (const { history, isRecovered } of this.#eras) {
      const checked = checkLinearizability([...isRecovered ? inherited(history, earlier) : [], ...history], 1_000_000);
      if (checked.verdict !== "LINEARIZABLE") throw new Violation("linearizability", explainLinearizability(checked));
      for (const { operation } of history) if (operation.type !== "read") earlier.add(operation.value);
    }
  }

  async #contend(client: PaxosClient): Promise<void> {
    for await (const lease of client.terms("lease", { ttlMs: TTL_MS, signal: this.#end.signal })) {
      const era = this.#eras.length;
      if (lease.fence <= this.#highestFence) {
        throw new Violation("fencing", `token ${lease.fence} was granted after token ${this.#highestFence}`);
      }
      if (this.#holder?.era === era && !this.#holder.signal.aborted) {
        throw new Violation("exclusion", `token ${lease.fence} was granted while another client held the lease`);
      }
      this.#highestFence = lease.fence;
      this.#holder = { signal: lease.signal, era };
      this.#terms++;
      await this.site.sleep(500, 3000);
    }
  }

  async #watch(client: PaxosClient): Promise<void> {
    const { signal } = this.#end;
    let last = -1;
    let resets = 0;
    for await (const event of client.watch({ key: BEACON, from: 1, signal })) {
      if (event.kind === "update") {
        if (event.instanceNumber < last) throw new Violation("watch", `instance ${event.instanceNumber} after ${last}`);
        last = event.instanceNumber;
        this.#views.set("watch", event.value);
        continue;
      }
      if (event.from === 0 && ++resets >= this.#eras.length) {
        throw new Violation("watch", "a reset without a new cluster");
      }
      last = event.to;
      let found = await client.get({ key: BEACON });
      for (; found.outcome !== "value" && !signal.aborted; found = await client.get({ key: BEACON })) {
        await this.site.sleep(200);
      }
      if (found.outcome === "value") this.#views.set("watch", found.value);
    }
  }

  async #watchPrefix(client: PaxosClient): Promise<void> {
    for await (const { entries } of client.kv.watch("beacons/", { prefix: true, signal: this.#end.signal })) {
      this.#views.set("kv.watch", entries[0]?.text ?? null);
    }
  }
}

/**
 * Returns writes that explain the values which a recovered cluster took over. Instance numbers expose one that returns
 * later.
 */
function inherited(history: readonly RecordedOperation[], earlier: ReadonlySet<string>): RecordedOperation[] {
  const keys = new Map<string, string>();
  for (const { operation, outcome } of history) {
    const seen = outcome.type === "ok" ? outcome.value : operation.type === "compareAndSet" ? operation.expected : null;
    if (seen !== null && earlier.has(seen)) keys.set(seen, operation.key!);
  }
  return [...keys].map(([value, key]) => (
    { client: -1, call: -1, return: null, operation: { type: "write", key, value }, outcome: { type: "unknown" } }
  ));
}
