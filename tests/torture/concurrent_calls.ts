// The load of `torture --commands`. One process hands out all calls, so it knows which outcomes have preceded each.
import type { PaxosClient } from "../../src/client/client.ts";
import type { Random } from "../../src/machine/define/random.ts";
import type { Cluster } from "../support/cluster.ts";
import { sleep } from "../support/until.ts";
import { CallLedger } from "./call_ledger.ts";
import { journalAt } from "./command_load.ts";
import { type Append, type Burst, callerOf, type CallerReport, type Query } from "./journal_caller.ts";
import { RECOVERY_MS } from "./round.ts";

/** The mean time between two bursts of commands. It is longer while none is confirmed, so that a slow host recovers. */
const PAUSE_MS = { usual: 60, stalled: 250 };
const MAX_BURST = 8;
/** Long answers take another path than short ones. */
const MAX_LIMIT = 60;
/** A repeat is of one of this many latest commands with a key, so that some overlap their first attempt. */
const REPEATABLE = 20;
const REQUIRED = [
  ...["batches of commands", "keys in batches"].flatMap((path) => [
    `remote ${path}`,
    `embedded ${path}`,
  ]),
  "remote batches of queries",
  "remote batches of token queries",
  "embedded direct reads",
  "embedded direct token reads",
];

/** Sends bursts without waiting for their outcomes, so that a paused node finds new calls when it resumes. */
export class ConcurrentCalls {
  readonly ledger = new CallLedger();
  /** Calls by caller, kind and outcome, and the batches that a node has answered. */
  readonly counts = new Map<string, number>();
  readonly #remote: readonly ((burst: Burst) => Promise<void>)[];
  readonly #unfinished = new Set<Promise<void>>();
  #repeatable: Append[] = [];
  #lastConfirmed: Pick<Query, "line" | "atLeast"> | null = null;
  #commands = 0;
  #isRunning = false;

  constructor(readonly cluster: Cluster, clients: readonly PaxosClient[], readonly random: Random) {
    this.#remote = clients.map((client) => callerOf(client, (report) => this.#record("remote", "a client", report)));
  }

  /** The paths under test that no call has taken yet. */
  get missing(): string[] {
    return REQUIRED.filter((path) => !this.counts.get(path));
  }

  /** Takes a line of a node's output. */
  printed(node: string, line: string): void {
    if (line.startsWith('{"event":"called"')) this.#record("embedded", `node ${node}`, JSON.parse(line).report);
  }

  async run(isOver: () => boolean): Promise<void> {
    this.#isRunning = true;
    for (let newest = -1; !isOver();) {
      const pauseMs = newest === this.ledger.newest ? PAUSE_MS.stalled : PAUSE_MS.usual;
      newest = this.ledger.newest;
      this.#send({ appends: this.#several(() => this.#nextAppend()) });
      await sleep(this.random.wait(pauseMs));
      this.#sendQueries();
    }
    this.#isRunning = false;
    await Promise.all(this.#unfinished);
  }

  /** Checks the journal of a member. */
  async check(node: string): Promise<void> {
    await this.ledger.compare(node, () => journalAt(this.cluster.client, node, RECOVERY_MS));
  }

  #several<T>(create: () => T): T[] {
    return Array.from({ length: 1 + this.random.below(MAX_BURST) }, create);
  }

  #nextAppend(): Append {
    const { random } = this;
    const id = `command ${this.#commands++}`;
    const isRepeat = this.#repeatable.length > 0 && random.chance(0.2);
    const append = isRepeat ? random.pick(this.#repeatable) : { id, idempotencyKey: random.chance(0.5) ? id : null };
    if (append.idempotencyKey === id) this.#repeatable = [...this.#repeatable, append].slice(-REPEATABLE);
    this.ledger.begin(append);
    return append;
  }

  #sendQueries(): void {
    const send = (query: Omit<Query, "limit">) =>
      this.#send({ queries: this.#several(() => ({ ...query, limit: 1 + this.random.below(MAX_LIMIT) })) });
    send({ name: "default query", line: this.ledger.newest, atLeast: null });
    if (this.#lastConfirmed !== null) send({ name: "query with a given token", ...this.#lastConfirmed });
  }

  /** Picks one of the remote clients and running nodes. */
  #send(burst: Burst): void {
    const nodes = [...this.cluster.running.values()];
    const caller = this.random.pick([...this.#remote, ...nodes]);
    const sending = typeof caller === "function" ? caller(burst) : caller.tell(JSON.stringify({ burst }));
    this.#unfinished.add(sending);
    sending.then(() => this.#unfinished.delete(sending));
  }

  #record(place: "remote" | "embedded", caller: string, report: CallerReport): void {
    const { appended = [], found = [], paths } = report;
    const count = (what: string, more = 1) =>
      this.counts.set(`${place} ${what}`, (this.counts.get(`${place} ${what}`) ?? 0) + more);
    for (const [path, more] of Object.entries(paths)) count(path, more);
    for (const { outcome } of appended) count(`command ${outcome}`);
    for (const { name, outcome } of found) count(`${name} ${outcome}`);
    this.ledger.record(caller, report);
    const confirmed = appended.findLast(({ token }) => token !== undefined);
    if (confirmed === undefined) return;
    this.#lastConfirmed = { line: confirmed.answer!, atLeast: confirmed.token! };
    // Now is when another node is most likely to lack the command.
    if (this.#isRunning) this.#sendQueries();
  }
}
