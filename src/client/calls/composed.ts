import type { Answer, Arguments, Names } from "../../machine/definition.ts";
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
import type { FailureKind, GetOutcome, ProposeOutcome, UpdateOutcome, WatchEvent } from "../api/outcomes.ts";
import { kindOf } from "../transport/answers.ts";
import { UpdateQueues, type ValueChange } from "./update.ts";
import { ALL_VALUES, keyError, queryTooLong } from "../../node/state/limits.ts";
import { fromJson } from "../../node/state/json.ts";
import { idempotencyOptions } from "./writes.ts";

/** The method that follows the answers of a query. It is a symbol, because it is not part of the API. */
export const WATCH_QUERY: unique symbol = Symbol("watch query");

const CLOSED = "the client is closed";
const CALL_OPTIONS = ["node", "timeoutMs"];
const COMMAND_OPTIONS = ["idempotencyKey", ...CALL_OPTIONS];

/** The type of a class returned by `defineMachine`. */
export interface MachineType {
  /** Its commands and queries. */
  readonly definition: { readonly commands: object; readonly queries?: object };
}

/** A proposal outcome with the command's parsed result. `unknown` has no `kind`, because it may have succeeded. */
export type CommandOutcome<Result, Failure = { readonly kind?: FailureKind }> =
  | Extract<ProposeOutcome, { outcome: "chosen" }> & { readonly answer: Result }
  | Extract<ProposeOutcome, { outcome: "not_chosen" }> & Failure
  | Extract<ProposeOutcome, { outcome: "unknown" }> & { readonly kind?: undefined; readonly data?: undefined };

/** A read outcome with the query's parsed result. */
export type QueryOutcome<Result, Failure = { readonly kind?: FailureKind }> =
  | Extract<GetOutcome, { outcome: "value" }> & { readonly answer: Result }
  | Exclude<GetOutcome, { outcome: "value" }> & Failure & { readonly data?: unknown };

/** The basic calls of a {@link MachineProxy}. Programs may implement it, as in a test double, so it never grows. */
export interface MachineClient<Machine extends MachineType> {
  /** Runs a command. */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]>
  ): Promise<CommandOutcome<Answer<Machine["definition"]["commands"][Name]>>>;
  /** Runs a query. */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>
  ): Promise<QueryOutcome<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>>>;
}

/** A typed proxy for the cluster's state machine. {@link ComposedCalls.machine} has an example. */
export interface MachineProxy<Machine extends MachineType> extends MachineClient<Machine> {
  /**
   * Runs a command. If the machine has `idempotencyTtlMs`, a repeat with the same `idempotencyKey` gets the first
   * answer, and does not run. Pass `undefined` before the options if the command has no argument.
   */
  do<Name extends Names<Machine["definition"]["commands"]>>(
    name: Name,
    ...argument: Arguments<Machine["definition"]["commands"][Name]> | [
      argument: Arguments<Machine["definition"]["commands"][Name]>[0],
      options: CallOptions & { readonly idempotencyKey?: string | null | undefined },
    ]
  ): Promise<CommandOutcome<Answer<Machine["definition"]["commands"][Name]>, { readonly kind: FailureKind }>>;
  /** Runs a query. */
  ask<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: CallOptions,
    ]
  ): Promise<QueryOutcome<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>, { readonly kind: FailureKind }>>;
  /**
   * Yields a query's answer, and each changed answer after it. It may skip answers, but never goes back in time, and
   * always reaches the latest. It waits out failovers and deploys, and ends with `signal`, with `close`, or when you
   * leave the loop. Pass `undefined` before the options if the query has no argument.
   *
   * @throws {WatchRefusedError} If the query fails, or after `maxOutageMs` without a quorum.
   */
  watch<Name extends Names<NonNullable<Machine["definition"]["queries"]>>>(
    name: Name,
    ...argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]> | [
      argument: Arguments<NonNullable<Machine["definition"]["queries"]>[Name]>[0],
      options: Pick<WatchOptions, "signal">,
    ]
  ): AsyncGenerator<Answer<NonNullable<Machine["definition"]["queries"]>[Name]>, void, void>;
}

/** Higher-level client operations built on `get`, `propose` and `watch`. */
export abstract class ComposedCalls extends DeprecatedCalls {
  readonly #terms = new Set<Term>();
  readonly #lastReads = new Map<string, LastRead>();
  readonly #updates: UpdateQueues = new UpdateQueues(this);
  readonly #limitOutage: (giveUp: (reason: string) => void) => () => void;
  readonly #compoundWrite: CompoundWrite;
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
  ) {
    super();
    this.#limitOutage = limitOutage;
    this.#compoundWrite = compoundWrite;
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
   * Returns a typed proxy for the cluster's state machine: `client.machine<typeof Stock>()`. A type-only import of the
   * machine is enough.
   *
   * ```ts
   * import { defineMachine } from "@paxos/paxos/machine";
   * import { runNode } from "@paxos/paxos/server";
   *
   * const Counter = defineMachine({
   *   name: "counter",
   *   initial: { count: 0 },
   *   commands: { add: (state, amount: number) => state.count += amount },
   *   queries: { count: (state) => state.count },
   * });
   * await using node = await runNode({ machine: Counter });
   * const counter = node.client.machine<typeof Counter>();
   *
   * const added = await counter.do("add", 2);
   * if (added.outcome === "chosen") console.log(added.answer); // 2
   * const found = await counter.ask("count");
   * if (found.outcome === "value") console.log(found.answer); // 2
   * ```
   */
  machine<Machine extends MachineType, Client = MachineProxy<Machine>>(options?: CallOptions): Client;
  /**
   * The signature that wrappers and test doubles must match. They also match the first one, because TypeScript ignores
   * the type parameters of overloads when it compares them.
   */
  machine<Machine extends MachineType>(options?: CallOptions): MachineClient<Machine>;
  machine<Machine extends MachineType>(options: CallOptions = {}): MachineProxy<Machine> {
    return {
      do: async (name: string, ...given: readonly unknown[]) => {
        const reason = optionsError(given, COMMAND_OPTIONS);
        if (reason !== null) return { outcome: "not_chosen", reason, cause: "refused", kind: "argument", node: null };
        const { idempotencyKey, ...own } = Object(given[1]);
        const once = idempotencyOptions(idempotencyKey ?? undefined);
        const outcome = await this.propose(encodeCall(name, given), { ...options, ...own, ...once });
        if (outcome.outcome === "not_chosen") return { ...outcome, kind: kindOf(outcome) };
        return outcome.outcome === "chosen" ? { ...outcome, answer: fromJson(outcome.result ?? "null") } : outcome;
      },
      ask: async (name: string, ...given: readonly unknown[]) => {
        const key = encodeCall(name, given);
        const reason = optionsError(given, CALL_OPTIONS) ?? queryTooLong(key);
        if (reason !== null) return { outcome: "refused", reason, cause: "refused", kind: "argument" };
        const outcome = await this.get({ ...options, ...given[1] as CallOptions, key });
        if (outcome.outcome !== "value") return { ...outcome, kind: kindOf(outcome) };
        return { ...outcome, answer: fromJson(outcome.value ?? "null") };
      },
      watch: (name: string, argument?: unknown, { signal }: WatchOptions = {}) => {
        if ((argument as WatchOptions | undefined)?.signal instanceof AbortSignal) {
          throw new TypeError("watch takes its options third: pass undefined first, if the query has no argument");
        }
        const key = JSON.stringify(argument === undefined ? [name] : [name, argument]);
        return this.#parsedAnswers(key, { ...options, ...(signal && { signal }) });
      },
    } as MachineProxy<Machine>;
  }

  async *#parsedAnswers(key: string, options: WatchOptions): AsyncGenerator<unknown, void, void> {
    for await (const { value } of this[WATCH_QUERY](key, options)) yield fromJson(value ?? "null");
  }
}

/** An `undefined` before the options stands for no argument. Alone, it is sent as `null`, as in release 0.6. */
function encodeCall(name: string, given: readonly unknown[]): string {
  const hasArgument = given.length === 1 || given[0] !== undefined;
  return JSON.stringify(hasArgument ? [name, given[0]] : [name]);
}

/** Checks what follows the argument of `do` or `ask`. */
function optionsError([, options = {}, ...more]: readonly unknown[], known: readonly string[]): string | null {
  if (typeof options !== "object" || Array.isArray(options) || more.length > 0) {
    return "a call takes one argument, and then options: put several values in an object";
  }
  const unknown = Object.keys(options ?? {}).find((name) => !known.includes(name));
  return unknown === undefined ? null : `there is no option ${JSON.stringify(unknown)}: use one of ${known.join(", ")}`;
}
