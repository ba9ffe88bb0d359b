import { Random } from "../../machine/define/random.ts";
import type { ClientRequest, ClientUpdate } from "../../protocol/requests.ts";
import { type KeyConditions, revisionAt, revisionOf, type SetStep, type Step } from "../../store/steps.ts";
import type { Store } from "../../store/store.ts";
import type { Span } from "../faults/fault_profile.ts";
import { NODE_TIMEOUT_MS } from "../world/client.ts";
import type { World } from "../world/world.ts";
import { attributesOf } from "../../store/rows/row.ts";
import type { Planned } from "../world/events.ts";

/** These keys are disjoint from those of the register clients. */
const KEYS = ["x/1", "x/2", "y/1"];
const STREAM_KEYS = [...KEYS, "z/1", "z/2", "z/3"];
const PREFIXES = ["x/", "y/", "x/1"];
const TTLS_MS = [30, 300, 2000];

/** Draws an update when it is due, so that it can refer to the state at that time. `null` stands for a prefix read. */
type Draw = (store: Store) => Omit<ClientUpdate, "session"> | null;

/**
 * Sends transactions, prefix reads, watches and lease operations without waiting for answers. The checkers judge them.
 */
export class StoreWorkload {
  #random = new Random(0);
  #watchRandom = new Random(0);
  #requests = 0;
  #watches = 0;

  constructor(readonly world: World, readonly schedule: (atMs: number, item: Planned) => void) {}

  /** Schedules bursts of requests, so that entries hold several. */
  plan(seed: number, { fromMs, stormMs }: Span): void {
    const random = this.#random = new Random(seed, 90);
    const watchRandom = this.#watchRandom = new Random(seed, 97);
    for (let burst = 0; burst < 10; burst++) {
      const atMs = random.between(fromMs, stormMs);
      for (let call = 0; call < 4; call++) {
        const dueMs = atMs + random.wait(5);
        this.schedule(dueMs, () => this.#send(dueMs, (store) => this.#command(store, dueMs)));
      }
      for (const delayMs of [0, 100, 500]) {
        const dueMs = atMs + watchRandom.wait(delayMs);
        this.schedule(dueMs, () => this.#watch(dueMs));
      }
    }
  }

  /** Schedules a plain write, which surely changes something. */
  planWrite(atMs: number): void {
    this.schedule(atMs, () => this.#send(atMs, () => this.#plainWrite(STREAM_KEYS)));
  }

  /** Sends a request to a random node, and retries it at others. */
  #send(atMs: number, draw: Draw): void {
    const random = this.#random;
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    if (nodes.length === 0) return;
    const { name, instanceNumber, state: { store } } = nodes.find(({ isMaster }) => isMaster) ??
      random.pick(nodes);
    const requestId = `+${++this.#requests}`;
    const common = { requestId, timeoutMs: NODE_TIMEOUT_MS };
    const command = draw(store);
    const request: ClientRequest = command === null
      ? { operation: "list", ...common, key: random.pick(PREFIXES), prefix: true, local: false }
      : { operation: "propose", ...common, update: { ...command, session: [instanceNumber, requestId, 1] } };
    this.schedule(atMs, { kind: "request", node: name, request });
    if (random.chance(0.5)) {
      this.schedule(atMs + random.wait(200), { kind: "request", node: random.pick(nodes).name, request });
    }
  }

  /**
   * Sends a request for changes to one node, starting near the position of another, which may be ahead of it or behind.
   */
  #watch(atMs: number): void {
    const random = this.#watchRandom;
    const nodes = [...this.world.hosts.values()].flatMap(({ node }) => node ?? []);
    if (nodes.length === 0) return;
    const from = Math.max(random.pick(nodes).instanceNumber - random.pick([0, 0, 1, 2, 4, 8]), 0);
    const request: ClientRequest = {
      operation: "changes",
      requestId: `+watch ${++this.#watches}`,
      ...(random.chance(0.7)
        ? { key: random.pick(["", ...PREFIXES]), prefix: true }
        : { key: random.pick(KEYS), prefix: false }),
      after: revisionAt(from) + random.pick([-1, -1, 0, 1]),
      timeoutMs: random.pick([0, NODE_TIMEOUT_MS]),
    };
    this.schedule(atMs, { kind: "request", node: random.pick(nodes).name, request });
  }

  #command(store: Store, atMs: number): Omit<ClientUpdate, "session"> | null {
    const random = this.#random;
    if (random.chance(0.25)) return null;
    if (random.chance(0.15)) return this.#plainWrite(KEYS);
    // Sometimes write all keys in one transaction, because random steps rarely succeed in changing two.
    if (random.chance(0.15)) {
      const steps = KEYS.map((key) => this.#maybeRewrite({ op: "set", key, value: `m${this.#requests}` }, store));
      return { value: null, steps };
    }
    if (random.chance(0.6)) {
      const steps = Array.from({ length: 1 + random.below(3) }, () => this.#step(store));
      return { value: null, steps };
    }
    const lease = `l${this.#requests}`;
    const ttlMs = random.pick(TTLS_MS);
    const options = {
      ttlMs,
      behavior: random.pick(["delete", "release"] as const),
      lockDelayMs: random.pick([0, 200]),
    };
    this.#renewLater(lease, ttlMs, atMs);
    const set = { op: "set", key: random.pick(KEYS), value: lease, lease, acquire: random.chance(0.5) } as const;
    return { value: null, steps: [{ op: "grant", lease, ...options, endsWhenEmpty: random.chance(0.3) }, set] };
  }

  #plainWrite(keys: readonly string[]): Omit<ClientUpdate, "session"> {
    return { key: this.#random.pick(keys), value: this.#random.chance(0.8) ? `w${this.#requests}` : null };
  }

  #step(store: Store): Step {
    const random = this.#random;
    const key = random.pick(KEYS);
    const value = `t${this.#requests}`;
    const row = store.rows.get(key);
    const lease = random.pick([...store.leases.list.flatMap(({ id, result }) => result ? [] : id), "none"]);
    const conditions = random.pick<KeyConditions>([
      ...[{}, {}, { ifRevision: row ? revisionOf(row) : 0 }, { ifValue: row?.[1] ?? "" }],
      ...[{ ifExists: random.chance(0.5) }, { ifLease: attributesOf(row).lease ?? lease }],
    ]);
    return random.pick<Step>([
      { op: "set", key, value, ...conditions },
      this.#maybeRewrite({ op: "set", key, value, keepLease: true, flags: "7", ...conditions }, store),
      { op: "set", key, value, lease, acquire: true },
      { op: "check", key, ...conditions },
      { op: "delete", key, ...conditions },
      random.pick<Step>([{ op: "delete", key: random.pick(PREFIXES), prefix: true }, { op: "revoke", lease }]),
    ]);
  }

  /** Every second request writes the current value again. The step may still change the flags or the lease. */
  #maybeRewrite(step: SetStep, store: Store): SetStep {
    const row = this.#requests % 2 === 0 ? store.rows.get(step.key) : undefined;
    return row === undefined ? step : { ...step, value: row[1], keepRevision: true };
  }

  #renewal(lease: string, ttlMs: number, atMs: number): Omit<ClientUpdate, "session"> {
    this.#renewLater(lease, ttlMs, atMs);
    return { value: null, steps: [{ op: "renew", lease }] };
  }

  /** Most holders renew at the last moment, to race with expiry. The others never do. */
  #renewLater(lease: string, ttlMs: number, atMs: number): void {
    if (this.#random.chance(0.3)) return;
    const dueMs = atMs + ttlMs * this.#random.between(0.9, 1.15);
    this.schedule(dueMs, () => this.#send(dueMs, () => this.#renewal(lease, ttlMs, dueMs)));
  }
}
