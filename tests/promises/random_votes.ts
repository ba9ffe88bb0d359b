// Seeded chains of votes as release 0.9 saves them. This file imports only types, so the recorder can feed them to a
// checkout of that release. After a change here, record `0.9.0/votes.json` again with `record_votes.ts`.
import { createHash } from "node:crypto";
import type { OldEntry, OldOutput, OldUpdate } from "../../src/node/old_vote.ts";
import type { SessionTag, Write } from "../../src/store/operations.ts";
import type { Snapshot } from "../../src/store/snapshot.ts";
import type { Step } from "../../src/store/steps.ts";

export const MACHINE_NAME = "votes";
export const FIRST_INSTANCE = 10;
export const CHAINS = 100;
export const VOTES_PER_CHAIN = 25;

const KEYS = ["a", "b", "c/1", "c/2", "c/3", "lock"];
const ITEMS = ["x/1", "x/2", "x/3", "y/1", "y/2", "z/1"].map((key) => `_machine/${key}`);
const TIMERS = ["1", "2", "3", "4-result-7"].map((id) => `_machine/.timers/00000000000000${id}`);
const FAILED = ["1", "2", "9"].map((id) => `_machine/.timers_failed/00000000000000${id}`);
const HEADERS = [1, 1, 2].map((version) => JSON.stringify({ name: MACHINE_NAME, version }));
const CLOSED_HEADERS = ["restoring 0123abcd ", "restoring 0123abcd 2"];
const LEASES = ["l1", "l2", "l3"];
const ELECTION_FLAGS = "435610280820";
const NO_SPACE_KEY = "\0short,disk A";

/** Returns a short hash of all that a state holds, apart from its protocol version. */
export function hashOf({ version: _, ...state }: Snapshot): string {
  return createHash("sha256").update(canonicalText(state)).digest("hex").slice(0, 4);
}

export function canonicalText(state: object): string {
  const sorted = (value: object) => Object.fromEntries(Object.entries(value).sort(([a], [b]) => a < b ? -1 : 1));
  return JSON.stringify(state, (_, value) => value?.constructor === Object ? sorted(value) : value);
}

export class RandomVotes {
  readonly hasMachine: boolean;
  readonly first: Snapshot;
  /** The length of a large value. It is chosen to fill the store, its reserves, or an instance. */
  readonly #large: number;
  #random: number;
  #sequence = 0;
  #sent: SessionTag[] = [];
  #state!: Snapshot;
  #instanceNumber = 0;

  constructor(seed: number) {
    this.#random = Math.imul(seed, 0x9e3779b1);
    this.hasMachine = seed % 4 > 0;
    const [quota, large] = seed % 15 === 7
      ? [1_500_000, 500_000]
      : this.#pick([[1000, 300], [3000, 900], [3000, 9000], [20_000, 6000], [1e8, 500]]);
    this.#large = large!;
    // This table is full after three more sessions.
    const sessions = Array.from({ length: seed % 60 === 13 ? 9997 : 0 }, (_, id) => [0, `${id}`, 1, 1, true, 0]);
    this.first = {
      ...{ members: { members: [], removed: [] }, sessions, watermark: -1, machine: [], version: 8, quota },
      ...(this.hasMachine && { runs: { name: MACHINE_NAME, version: 1 } }),
    } as unknown as Snapshot;
  }

  /** Returns a vote for the instance after this state. */
  next(state: Snapshot, instanceNumber: number): OldEntry {
    this.#state = state;
    this.#instanceNumber = instanceNumber;
    const pairs = this.#some(
      8,
      () => this.hasMachine && this.#chance(0.6) ? this.#call() : [this.#write(), null] as const,
    );
    const leases = state.store?.leases ?? [];
    const maxBytes = this.#below(2 * this.#large);
    return {
      updates: pairs.map(([update]) => update),
      ...(this.hasMachine && { outputs: pairs.map(([, output]) => output), now: 1000 * this.#below(instanceNumber) }),
      ...this.#maybe(0.15, { shortage: { result: "no space", maxBytes, maxLeaseBytes: this.#below(2000) } }),
      ...this.#maybe(0.2, {
        expired: leases.filter(() => this.#chance(0.5)).map(({ id, revision }) => [id, revision]),
      }),
      ...this.#maybe(0.2, { leaseClockMs: 1000 * instanceNumber }),
      ...this.#maybe(0.03, { idleUpTo: instanceNumber - 5 }),
    } as OldEntry;
  }

  #write(): OldUpdate {
    const base = { session: this.#session(), value: null };
    if (this.#chance(0.03)) return { ...base, steps: [], quota: this.#state.quota + this.#pick([0, 500, 5000]) };
    if (this.#chance(0.04)) {
      return { ...base, steps: ["a", "b"].map((ifLease) => ({ op: "check", key: NO_SPACE_KEY, ifLease })) };
    }
    if (this.hasMachine && this.#chance(0.2)) {
      return { ...base, restores: true, steps: this.#some(3, () => this.#restoreStep()) };
    }
    if (this.#chance(0.7)) return { ...base, steps: this.#some(3, () => this.#step()) };
    return {
      ...{ ...base, key: this.#key(), value: this.#chance(0.2) ? null : this.#value() },
      ...this.#maybe(0.15, { expect: this.#pick([null, "v"]) }),
      ...this.#maybe(0.1, { expectInstance: this.#instanceNumber - this.#below(2) }),
    };
  }

  #step(): Step {
    const lease = this.#pick(LEASES);
    const key = this.#key();
    const condition = this.#maybe(
      0.2,
      this.#pick([{ ifExists: true }, { ifRevision: 0 }, { ifValue: "v" }, { ifLease: lease }]),
    );
    const set = { op: "set", key, value: this.#value(), ...condition } as const;
    const ending = this.#pick([{}, { behavior: "release" }, { lockDelayMs: 500 }, { endsWhenEmpty: true }]);
    return this.#pick([
      set,
      set,
      { ...set, lease, ...this.#maybe(0.5, { acquire: true }), ...this.#maybe(0.5, { flags: ELECTION_FLAGS }) },
      { ...set, ...this.#pick([{ keepLease: true }, { keepRevision: true }, { flags: ELECTION_FLAGS }]) },
      { op: "check", key, ...condition },
      { op: "delete", key, ...condition },
      { op: "delete", key: this.#pick(["c/", "c/", "", "_m", "_machine/x/"]), prefix: true },
      { op: "grant", lease, ttlMs: 5000, ...ending },
      { op: this.#pick(["renew", "renew", "revoke"]), lease },
    ]) as Step;
  }

  #restoreStep(): Step {
    if (this.#chance(0.1)) return { op: "delete", key: this.#pick(["_machine/", "_machine/.timers"]), prefix: true };
    if (this.#chance(0.4)) {
      return { op: "set", key: "_machine/", value: this.#pick(this.#chance(0.2) ? CLOSED_HEADERS : HEADERS) };
    }
    return { op: "set", key: this.#pick([...ITEMS, ...FAILED, ...TIMERS]), value: this.#value() };
  }

  #call(): readonly [OldUpdate, OldOutput | null] {
    const writes = new Map(this.#some(3, () => this.#itemWrite()).slice(this.#below(2)));
    const failure = this.#pick(
      [
        { refusal: "no", code: "machine" },
        { refusal: this.#value().slice(0, 2000), code: "machine_failed" },
        { refusal: "no", code: "machine", data: "[1]" },
        { refusal: "later", code: "unavailable" },
        { refusal: "no space", code: "shortage", lacksRoom: true },
      ] as const,
    );
    const value = this.#chance(0.1) ? '[".timers.retry",{}]' : '["work",1]';
    if (this.#chance(0.4)) {
      const background = { session: [0, "", 0], value } as const;
      if (this.#chance(0.3)) {
        const value = this.#pick(['[".migrate",2]', '[".migrate",2]', '[".timers.drop",1]']);
        if (this.#chance(0.5)) {
          writes.set("_machine/.layout", JSON.stringify({ steps: [], note: this.#value().length }));
        }
        return [{ ...background, value, timer: "_machine/.upkeep" }, { writes: [...writes] }];
      }
      const timer = this.#pick(TIMERS);
      return [{ ...background, timer }, this.#chance(0.5) ? failure : { writes: [...writes.set(timer, null)] }];
    }
    const update = { session: this.#session(), value, ...this.#maybe(0.5, { token: this.#pick(["t1", "t2"]) }) };
    const result = this.#maybe(0.8, { result: JSON.stringify(this.#value().slice(0, 5000)) });
    const output = { writes: [...writes], ...result };
    if (this.#chance(0.04)) return [update, null];
    if (this.#chance(0.2)) {
      return [{ ...update, value: '[".batch","s"]', batch: this.#some(5, () => [value] as const) }, output];
    }
    if (this.#chance(0.3)) {
      const answer: Write = [`_machine/.idempotency/${this.#below(4)}`, this.#value()];
      const kept = this.#chance(0.3) ? { ...failure, writes: [answer] } : { ...output, writes: [...writes, answer] };
      return [{ ...update, idempotencyKey: "key" }, kept];
    }
    if (this.#chance(0.2)) return [update, failure];
    return [update, {
      ...output,
      ...this.#maybe(0.2, { folded: [value, value] }),
      ...this.#maybe(0.1, { isCut: true }),
    }];
  }

  #itemWrite(): Write {
    if (this.#chance(0.3)) return [this.#pick(TIMERS), '["work",1]'];
    return [this.#pick(this.#chance(0.15) ? FAILED : ITEMS), this.#chance(0.3) ? null : this.#value()];
  }

  /** Mostly new, but also duplicates, outdated updates, and sessions from the future. */
  #session(): SessionTag {
    if (this.#sent.length > 0 && this.#chance(0.12)) return this.#pick(this.#sent.slice(-6));
    const tag: SessionTag = [this.#chance(0.02) ? 999 : 2, `s${this.#below(12)}`, ++this.#sequence];
    this.#sent.push(tag);
    return tag;
  }

  #key(): string {
    return this.#pick(this.#chance(0.08) ? ["_machine/", ITEMS[0]!] : KEYS);
  }

  #value(): string {
    return this.#chance(0.5) ? "v" : "é".repeat(this.#below(3)) + "w".repeat(this.#below(this.#large));
  }

  /** A linear congruential generator. The project's own may change, and the recording must not. */
  #below(limit: number): number {
    this.#random = (Math.imul(this.#random, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor(this.#random / 2 ** 32 * limit);
  }

  #chance(probability: number): boolean {
    return this.#below(1000) < 1000 * probability;
  }

  #maybe<T extends object>(probability: number, fields: T): T | undefined {
    return this.#chance(probability) ? fields : undefined;
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#below(items.length)]!;
  }

  #some<T>(most: number, create: () => T): T[] {
    return Array.from({ length: 1 + this.#below(most) }, create);
  }
}
