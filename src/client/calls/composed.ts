import { DeprecatedCalls } from "../api/deprecated.ts";
import type { CompoundWrite } from "../api/on_behalf.ts";
import type { HeldLease, LeaseOptions } from "../leases/lease.ts";
import type { LastRead } from "../leases/holder_writes.ts";
import { Term, warnOfMisspeltTimeout } from "../leases/term.ts";
import {
  type CallOptions,
  type GetOptions,
  refuseMisspeltTtl,
  type UpdateOptions,
  type WatchOptions,
} from "../api/options.ts";
import type { GetOutcome, UpdateOutcome, WatchEvent } from "../api/outcomes.ts";
import { UpdateQueues, type ValueChange } from "./update.ts";
import { ALL_VALUES, keyError } from "../../node/state/limits.ts";
import type { ActionsOf } from "../actions/types.ts";
import {
  type ConnectionOptions,
  createProxy,
  type MachineClient,
  type MachineProxy,
  type MachineType,
  type Transport,
} from "./machine_proxy.ts";
import { type Connection, createConnection, requireVersion, type UntypedProxy } from "./connection.ts";
import type { ProtocolSource } from "./binding.ts";

/** The method that follows the answers of a query. It is a symbol, because it is not part of the API. */
export const WATCH_QUERY: unique symbol = Symbol("watch query");

const CLOSED = "the client is closed";

/** Higher-level client operations built on `get`, `propose` and `watch`. */
export abstract class ComposedCalls extends DeprecatedCalls {
  readonly #terms = new Set<Term>();
  readonly #lastReads = new Map<string, LastRead>();
  readonly #updates: UpdateQueues = new UpdateQueues(this);
  readonly #limitOutage: (giveUp: (reason: string) => void) => () => void;
  readonly #compoundWrite: CompoundWrite;
  readonly #transport: Transport;
  #isClosed = false;

  /**
   * `limitOutage` starts monitoring, and calls `giveUp` if an outage lasts too long. It returns a function that stops
   * the monitoring.
   *
   * @internal
   */
  constructor(
    limitOutage: (giveUp: (reason: string) => void) => () => void = () => () => {},
    compoundWrite: CompoundWrite = (options, write) => write(options),
    protocol: ProtocolSource = { ask: () => Promise.resolve(1) },
  ) {
    super();
    this.#limitOutage = limitOutage;
    this.#compoundWrite = compoundWrite;
    this.#transport = {
      protocol,
      propose: (value, options) => this.propose(value, options),
      get: (options) => this.get(options),
      watch: (key, options) => this[WATCH_QUERY](key, options),
      openCalls: 0,
    };
  }

  /** Reads a value. */
  abstract get(options?: GetOptions): Promise<GetOutcome>;
  /** Returns the updates of a value. */
  abstract watch(options?: WatchOptions): AsyncIterable<WatchEvent>;
  /** @internal */
  abstract [WATCH_QUERY](key: string, options: WatchOptions): AsyncIterable<{ readonly value: string | null }>;

  /**
   * Atomically replaces a value with the result of `change`, which is called again after a conflicting write. It never
   * retries after `unknown`, so the change is applied at most once.
   *
   * ```ts
   * const counted = await client.update((old) => String(Number(old ?? 0) + 1), { key: "visits" });
   * if (counted.outcome === "chosen") console.log(counted.value); // 1
   * ```
   *
   * @throws {TypeError} If `change` returns neither a string nor `null`.
   */
  update(change: ValueChange, options: UpdateOptions = {}): Promise<UpdateOutcome> {
    return this.#compoundWrite(options, (options) => this.#updates.add(change, options));
  }

  /**
   * Acquires the lease on a key, using the same protocol as `paxos elect`. `await using` releases it at the end of the
   * block.
   *
   * ```ts
   * import { LeaseError } from "@paxos/paxos/client";
   *
   * await using lease = await client.acquire("backup");
   * const second = await client.acquire("backup", { timeoutMs: 0 }).catch((error) => error);
   * console.log(second instanceof LeaseError); // true: the lease is taken
   * ```
   *
   * @throws {LeaseError} After `timeoutMs`, or if waiting cannot help.
   * @throws The reason of `signal`, if that aborts first.
   */
  async acquire(key: string, options: LeaseOptions = {}): Promise<HeldLease> {
    refuseMisspeltTtl("acquire", options);
    const [term, removeListener] = this.#startTerm(key, options, options.timeoutMs ?? Infinity);
    return await this.#waitFor(term).finally(removeListener).finally(warnOfMisspeltTimeout(options));
  }

  /**
   * Returns the lease of this name each time that this program gets it. When the body of the loop ends, it releases the
   * lease and contends again. Leaving the loop releases it, too. It ignores `timeoutMs`, because a standby must go on
   * waiting.
   *
   * `signal` and `close` end the loop, and abort the signal of the lease. After `signal`, the lease is renewed until
   * the body has ended.
   *
   * ```ts
   * const shutdown = new AbortController();
   * for await (const lease of client.terms("leader", { value: "host-1", signal: shutdown.signal })) {
   *   // This program is the leader until lease.signal aborts. Any client can see that:
   *   const leader = await client.get({ key: "leader" });
   *   if (leader.outcome === "value") console.log(leader.value); // host-1
   *   shutdown.abort();
   * }
   * ```
   */
  async *terms(key: string, options: LeaseOptions = {}): AsyncGenerator<HeldLease, void, void> {
    refuseMisspeltTtl("terms", options);
    const isOver = () => this.#isClosed || options.signal?.aborted;
    while (!isOver()) {
      const [term, removeListener] = this.#startTerm(key, options, Infinity);
      try {
        yield await this.#waitFor(term);
      } catch (error) {
        if (!isOver()) throw error;
      } finally {
        removeListener();
        await term.release();
      }
    }
  }

  #waitFor(term: Term): Promise<HeldLease> {
    return term.acquire().finally(this.#limitOutage((reason) => term.abandon(reason)));
  }

  #startTerm(key: string, options: LeaseOptions, timeoutMs: number): [term: Term, removeListener: () => void] {
    const { signal } = options;
    const term = new Term(this, key, options, timeoutMs, this.#terms, this.#lastReads);
    const interrupt = () => term.interrupt(signal?.reason);
    if (signal?.aborted) interrupt();
    // The term detects the reserved key by reading it, but a read does not reveal that a key is too long.
    const problem = this.#isClosed ? CLOSED : key === ALL_VALUES ? null : keyError(key);
    if (problem !== null) term.abandon(problem);
    signal?.addEventListener("abort", interrupt);
    return [term, () => signal?.removeEventListener("abort", interrupt)];
  }

  /** Ends all leases without releasing them. */
  close(): void {
    this.#isClosed = true;
    for (const term of this.#terms) term.abandon(CLOSED);
  }

  /** Closes the client at the end of a block with `using`. */
  [Symbol.dispose](): void {
    this.close();
  }

  /**
   * Returns the typed calls of the cluster's state machine. They return the answer, or throw a `CallError`. They are
   * bound to the machine's version, so no other version can misread them. This sends no request, and needs no closing.
   *
   * ```ts
   * import { collection, machine } from "@paxos/paxos/machine";
   * import { runNode } from "@paxos/paxos/server";
   *
   * const Votes = machine({
   *   name: "votes",
   *   collections: { votes: collection<string, number>() },
   *   commands: { vote: ({ votes }, drink: string) => votes.set(drink, (votes.get(drink) ?? 0) + 1) },
   *   queries: { count: ({ votes }, drink: string) => votes.get(drink) ?? 0 },
   * });
   * await using node = await runNode({ machine: Votes });
   * const votes = node.client.connect(Votes);
   *
   * await votes.do("vote", "tea");
   * console.log(await votes.ask("count", "tea")); // 1
   * console.log(await votes.timers.list({ state: "failed" })); // []
   * ```
   *
   * @throws {TypeError} If the machine has no versions, like one from `defineMachine` without `migrations`.
   */
  connect<Machine extends MachineType>(machine: Machine, options?: ConnectionOptions): Connection<Machine>;
  /** Needs only the machine's type: `client.connect<typeof Votes>({ version: 2 })`. */
  connect<Machine extends MachineType>(options: ConnectionOptions & { readonly version: number }): Connection<Machine>;
  connect<Machine extends MachineType>(
    given: Machine | ConnectionOptions,
    more: ConnectionOptions = {},
  ): Connection<Machine> {
    const [definition, options] = definitionAndOptions(given, more);
    requireVersion(definition, options);
    const batchCommands = options.batchCommands ?? true;
    const proxy: unknown = createProxy(definition, { ...options, batchCommands }, this.#transport);
    return createConnection(proxy as UntypedProxy);
  }

  /**
   * Like {@link ComposedCalls.connect}, but its calls return an outcome, which you must check. Prefer `connect`, unless
   * you need a command's instance number, or the machine comes from `defineMachine` and has no `migrations`. The calls
   * of such a machine are not bound to a version.
   *
   * ```ts
   * import { collection, machine } from "@paxos/paxos/machine";
   * import { runNode } from "@paxos/paxos/server";
   *
   * const Notes = machine({
   *   name: "notes",
   *   collections: { notes: collection<string, string>() },
   *   commands: { write: ({ notes }, text: string) => notes.set("last", text) },
   * });
   * await using node = await runNode({ machine: Notes });
   *
   * const written = await node.client.machine(Notes).do("write", "hello");
   * console.log(written.outcome); // chosen
   * ```
   *
   * @throws {TypeError} If the machine's `calls` do not list what its version has changed.
   */
  machine<Machine extends MachineType, Client = MachineProxy<Machine> & ActionsOf<Machine>>(
    machine: Machine,
    options?: ConnectionOptions,
  ): Client;
  /**
   * Needs only the machine's type: `client.machine<typeof Stock>({ version: 2 })`.
   */
  machine<Machine extends MachineType, Client = MachineProxy<Machine> & ActionsOf<Machine>>(
    options: ConnectionOptions & { readonly version: number },
  ): Client;
  /** Without `version`, the calls are unbound, and run in whichever version the data has. */
  machine<Machine extends MachineType, Client = MachineProxy<Machine>>(
    options?: ConnectionOptions | CallOptions,
  ): Client;
  /**
   * The signature that wrappers and test doubles must match. They also match the others, because TypeScript ignores
   * the type parameters of overloads when it compares them.
   */
  machine<Machine extends MachineType>(options?: CallOptions): MachineClient<Machine>;
  machine<Machine extends MachineType>(
    given: Machine | ConnectionOptions = {},
    more: ConnectionOptions = {},
  ): MachineProxy<Machine> {
    return createProxy(...definitionAndOptions(given, more), this.#transport);
  }
}

function definitionAndOptions(
  given: MachineType | ConnectionOptions,
  more: ConnectionOptions,
): [definition: object | undefined, options: ConnectionOptions] {
  return typeof given === "function" ? [(given as MachineType).definition, more] : [undefined, { ...given as object }];
}
