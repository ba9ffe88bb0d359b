import {
  type CompoundWrite,
  type GetOptions,
  type ProposeOptions,
  refuseMisspeltTtl,
  refuseUnknown,
  type UpdateOptions,
  type WatchOptions,
} from "../api/options.ts";
import type { HeldLease, LeaseOptions } from "../leases/lease.ts";
import type { LastRead } from "../leases/holder_writes.ts";
import { Term, warnOfMisspeltTimeout } from "../leases/term.ts";
import type { GetOutcome, ProposeOutcome, UpdateOutcome, WatchEvent } from "../api/outcomes.ts";
import { UpdateQueues, type ValueChange } from "./update.ts";
import { ALL_VALUES, keyError } from "../../store/limits.ts";
import type { KvClient } from "../kv/kv.ts";

const CLOSED = "the client is closed";

/** Higher-level client operations built on `get`, `propose`, `watch` and `kv`. */
export abstract class ComposedCalls {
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
  constructor(limitOutage: (giveUp: (reason: string) => void) => () => void, compoundWrite: CompoundWrite) {
    this.#limitOutage = limitOutage;
    this.#compoundWrite = compoundWrite;
  }

  /** The built-in store. */
  abstract readonly kv: KvClient;
  /** Sets a value. */
  abstract propose(value: string | null, options?: ProposeOptions): Promise<ProposeOutcome>;
  /** Reads a value. */
  abstract get(options?: GetOptions): Promise<GetOutcome>;
  /** Returns the updates of a value. */
  abstract watch(options?: WatchOptions): AsyncIterable<WatchEvent>;

  /**
   * Atomically replaces a value with the result of `change`, which is called again after a conflicting write. It never
   * retries after `unknown`, so the change is applied at most once.
   *
   * ```ts
   * const counted = await client.update((old) => String(Number(old ?? 0) + 1), { key: "visits" });
   * if (counted.outcome === "chosen") console.log(counted.value); // 1
   * ```
   *
   * @throws {TypeError} If `change` returns neither a string nor `null`, or an option is unknown.
   */
  async update(change: ValueChange, options: UpdateOptions = {}): Promise<UpdateOutcome> {
    refuseUnknown("update", options, ["key"]);
    return await this.#compoundWrite(options, (options) => this.#updates.add(change, options));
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
}
