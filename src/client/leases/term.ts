// Performs the I/O for an `Election`: acquires, renews and releases a lease.
import { platform } from "../../system/platform/platform.ts";
import { excerptOf, MAX_KEY_UNITS } from "../../store/limits.ts";
import { COMPLETES, DEFAULT_TIMEOUT_MS, type WatchOptions } from "../api/options.ts";
import type { WatchEvent } from "../api/outcomes.ts";
import { type ValueCalls, withinOneCluster } from "../calls/update.ts";
import { within } from "../../system/platform/within.ts";
import { foreignContent } from "./claim.ts";
import { Deadline } from "./clock.ts";
import { type Condition, DISPLACED, Election, keyLeaseNotice, leaseMs, RELEASE_MS, TTL_MS } from "./election.ts";
import type { KvClient } from "../kv/kv.ts";
import { HolderWrites, type LastRead } from "./holder_writes.ts";
import { type HeldLease, LeaseError, type LeaseOptions } from "./lease.ts";

/** How often a holder checks for host suspension, during which timers do not advance. */
const SUSPEND_CHECK_MS = 100;
/** Longer delays overflow the timers of all runtimes. */
const MAX_TIMER_MS = 2 ** 31 - 1;

interface Calls extends ValueCalls {
  readonly kv: Pick<KvClient, "get" | "txn">;
  watch(options: WatchOptions): AsyncIterable<WatchEvent>;
}

/** A program may take thousands of locks, so it is warned only once. */
let hasWarned = false;

function warnOnce(text: string): void {
  if (!hasWarned) console.warn(`paxos: ${text}`);
  hasWarned = true;
}

/**
 * Warns if `acquire` outlasts an option such as `timeout`. It does not throw, as the option may be for another call.
 * Returns a function that cancels this.
 */
export function warnOfMisspeltTimeout(options: LeaseOptions): () => void {
  const [name, ms] =
    Object.entries(options).find(([name, ms]) =>
      /^(timeout|(max_?)?wait)(_?ms)?$/i.test(name) && typeof ms === "number" && ms > 0
    ) ?? [];
  if (options.timeoutMs !== undefined || name === undefined || ms > MAX_TIMER_MS) return () => {};
  const text = `acquire is still waiting, because it ignores the option ${name}: to limit the wait, use timeoutMs`;
  return platform.startTimer(ms, () => warnOnce(text));
}

/** One lease from contention to release. */
export class Term {
  readonly #value: string;
  readonly #timeoutMs: number;
  /** Why the lease is not held yet. */
  #obstacle = "the cluster has not answered";
  readonly #calls: ValueCalls;
  readonly #election: Election;
  readonly #deadline: Deadline;
  /** Signals the program to stop waiting or working. */
  readonly #stop = new AbortController();
  #watching: AbortController | null = null;
  #wasDeleted = false;
  #isHeld = false;
  #isOver = false;
  /** The last write that is known to be chosen. */
  #instanceNumber: number | null = null;
  #writing: Promise<void> = Promise.resolve();
  #releasing: Promise<void> | null = null;
  #wake = () => {};
  #stopTimer = () => {};

  /** The term adds itself to `open`, and removes itself when it ends. */
  constructor(
    readonly client: Calls,
    readonly key: string,
    options: LeaseOptions,
    timeoutMs: number,
    readonly open: Set<Term>,
    lastReads: Map<string, LastRead>,
  ) {
    const { ttlMs = TTL_MS.usual, value = `client-${crypto.randomUUID().slice(0, 8)}` } = options;
    if (!(ttlMs >= TTL_MS.least && ttlMs <= TTL_MS.most)) {
      throw new RangeError(`ttlMs is ${ttlMs}: use ${TTL_MS.least} to ${TTL_MS.most} milliseconds`);
    }
    if (typeof key !== "string" || key.length > MAX_KEY_UNITS) {
      throw new RangeError(`the key is ${JSON.stringify(key)}: use a string of at most ${MAX_KEY_UNITS} characters`);
    }
    this.#value = String(value);
    this.#timeoutMs = Math.max(timeoutMs, 0);
    this.#calls = withinOneCluster(new HolderWrites(client, lastReads));
    this.#election = new Election(ttlMs);
    this.#deadline = new Deadline(leaseMs(ttlMs).stopMs);
    open.add(this);
  }

  /** Waits for the lease. If the term ends before that, rejects with the reason, and leaves no claim behind. */
  async acquire(): Promise<HeldLease> {
    const { signal } = this.#stop;
    signal.throwIfAborted();
    if (this.#timeoutMs <= MAX_TIMER_MS) {
      this.#stopTimer = platform.startTimer(this.#timeoutMs || DEFAULT_TIMEOUT_MS, () => this.#timeOut());
    }
    try {
      return await new Promise((resolve, reject) => {
        signal.addEventListener("abort", () => reject(signal.reason));
        this.#run(resolve).catch((error) => this.#end(error));
      });
    } catch (error) {
      await this.release();
      throw error;
    }
  }

  /** Asks the program to stop. A lease is renewed until it is released, so the work has time to end. */
  interrupt(reason: unknown): void {
    if (this.#isHeld) this.#stop.abort(reason);
    else this.#end(reason);
  }

  /** Stops contending and renewing. The key is not deleted, because the program may still be working. */
  abandon(reason: string): void {
    const what = this.#isHeld ? "has ended" : "cannot be acquired";
    this.#end(new LeaseError(`The lease ${JSON.stringify(this.key)} ${what}: ${reason}.`));
  }

  release(): Promise<void> {
    this.abandon("it was released");
    return this.#releasing ??= this.#delete();
  }

  #end(reason: unknown): void {
    this.#isOver = true;
    this.open.delete(this);
    this.#stopTimer();
    this.#watching?.abort();
    this.#wake();
    this.#stop.abort(reason);
  }

  async #run(grant: (lease: HeldLease) => void): Promise<void> {
    const election = this.#election;
    while (!this.#isOver) {
      const nowMs = performance.now();
      if (this.#wasDeleted && election.lease === null) election.observed(null, nowMs);
      this.#wasDeleted = false;
      const step = election.next(nowMs);
      const lease = this.#deadline.leftMs() > 0 ? election.lease : null;
      if (this.#isHeld && lease === null) return this.#expire();
      if (!this.#isHeld && lease !== null && election.isFresh(nowMs)) grant(this.#beginHolding(lease.fence));
      if (step.kind === "look") await this.#poll();
      else if (step.kind === "try") await (this.#writing = this.#write(step.condition, step.timeoutMs));
      else if (this.#timeoutMs === 0 && election.lease === null) this.#timeOut();
      else await within(step.untilMs - nowMs, new Promise<void>((resolve) => this.#wake = resolve));
    }
  }

  async #poll(): Promise<void> {
    const found = await this.#calls.get({ key: this.key, timeoutMs: this.#election.ttlMs });
    if (this.#isOver) return;
    if (found.outcome === "refused" && (found.denied || found.cause === "refused")) return this.abandon(found.reason);
    const foreign = foreignContent(found, "service");
    if (foreign !== null) return this.abandon(`its key holds ${foreign}; use another key, or delete this one`);
    if (found.outcome !== "value") {
      this.#obstacle = found.reason;
      return this.#election.notObserved(performance.now());
    }
    const { value, instanceNumber, nodeInstanceNumber } = found;
    if (found.sinceMs !== undefined) this.#election.observed(instanceNumber, found.sinceMs, false, found.claim);
    this.#election.observed(instanceNumber, performance.now(), value === null, found.claim);
    const holder = JSON.stringify(value !== null && value.length > 100 ? excerptOf(value) : value);
    this.#obstacle = value === null
      ? "the claim has not succeeded"
      : `${holder} holds it (to replace a dead holder, wait more than ${Math.ceil(this.#election.holderTtlMs)} ms)`;
    if (found.claim?.keyLease !== undefined) this.#obstacle = keyLeaseNotice(found.claim.keyLease);
    // If watching fails, the next read still shows a release.
    if (value !== null && this.#watching === null) this.#watch(nodeInstanceNumber).catch(() => {});
  }

  #timeOut(): void {
    this.abandon(`timeoutMs of ${this.#timeoutMs} ms has passed, and ${this.#obstacle}`);
  }

  async #watch(from: number): Promise<void> {
    this.#watching = new AbortController();
    for await (const event of this.client.watch({ key: this.key, from, signal: this.#watching.signal })) {
      this.#wasDeleted = event.kind === "update" && event.value === null;
      if (this.#wasDeleted) this.#wake();
    }
  }

  async #write(condition: Condition, timeoutMs: number): Promise<void> {
    const sentAtMs = performance.now();
    const claim = { ttlMs: this.#election.ttlMs, isLibrary: true } as const;
    const outcome = await this.#calls.propose(this.#value, { key: this.key, ...condition, timeoutMs, claim });
    this.#election.tried(outcome, sentAtMs, performance.now());
    if (outcome.outcome === "chosen") {
      this.#instanceNumber = outcome.instanceNumber;
      const { lease } = this.#election;
      if (lease !== null) this.#deadline.extend(lease.stopAtMs);
      // A contender this slow would block the others forever without ever getting a usable lease.
      if (!this.#isHeld && this.#election.adviceOn(performance.now() - sentAtMs) !== null) {
        const tookMs = Math.round(performance.now() - sentAtMs);
        this.abandon(`a write takes ${tookMs} ms, more than a quarter of ttlMs; raise it`);
      }
    } else if (outcome.outcome === "not_chosen") {
      const isTransient = outcome.cause === "condition" || outcome.cause === "busy";
      if (this.#isHeld && outcome.cause === "condition") this.abandon(`${outcome.reason}; ${DISPLACED}`);
      else if (this.#isHeld || !isTransient) this.abandon(outcome.reason);
    }
  }

  #beginHolding(fence: number): HeldLease {
    this.#isHeld = true;
    this.#stopTimer();
    this.#watching?.abort();
    this.#enforceDeadline();
    const release = () => this.release();
    // After blocking the event loop, a program may read the signal before the expiry timer fires.
    const checkedSignal = () => {
      if (!this.#isOver && this.#deadline.leftMs() <= 0) this.#expire();
      return this.#stop.signal;
    };
    return {
      fence,
      get signal() {
        return checkedSignal();
      },
      release,
      [Symbol.asyncDispose]: release,
    };
  }

  /** The deadline has its own timer, so a renewal that hangs cannot delay it. */
  #enforceDeadline(): void {
    const leftMs = this.#deadline.leftMs();
    if (leftMs <= 0) this.#expire();
    else this.#stopTimer = platform.startTimer(Math.min(leftMs, SUSPEND_CHECK_MS), () => this.#enforceDeadline());
  }

  #expire(): void {
    this.abandon("it was not renewed in time");
  }

  async #delete(): Promise<void> {
    const timeoutMs = Math.min(RELEASE_MS, this.#election.ttlMs);
    // An in-flight write changes the instance that the deletion must expect. `#run` reports its error.
    const written = this.#writing.catch(() => {});
    await within(timeoutMs, written);
    const deleteLast = async (): Promise<void> => {
      const expectInstance = this.#instanceNumber;
      this.#instanceNumber = null;
      const options = { key: this.key, timeoutMs, [COMPLETES]: true };
      if (expectInstance !== null) await this.#calls.propose(null, { ...options, expectInstance });
    };
    await deleteLast();
    // If the write is confirmed only after that wait, delete the key then. It would otherwise block other contenders
    // for a ttl.
    written.then(deleteLast).catch(() => {});
  }
}
