// Runs the actions of one name.
import { endAfterError } from "../../machine/actions/attempt_end.ts";
import type { Attempt } from "../../machine/actions/definition.ts";
import { type AttemptEnd, type Claim, CLAIM_MS, MAX_ACTION_BATCH } from "../../node/state/actions.ts";
import { ClaimKeeper, type Reply, RETRY_MS, type Send, unrecordable } from "./claim_keeper.ts";
import { HeldClaim } from "./held_claim.ts";
import type { RunningAttempt, WorkOptions } from "./types.ts";
import { Wakeup } from "./wakeup.ts";
import { fromJson } from "../../node/state/json.ts";

/** How often a lasting problem is reported. */
const REPORT_INTERVAL_MS = 60_000;
/** The pause after a refused claim, which takes an instance. */
const REFUSED_MS = 2000;

export type Handler = (argument: unknown, attempt: RunningAttempt) => unknown;

/** The untyped calls of a proxy. */
export interface Calls {
  do(name: string, argument: object): Promise<Reply<never>>;
  watch(name: string, argument: object, options: { signal: AbortSignal }): AsyncIterable<unknown>;
}

export class ActionWorker {
  readonly #wakeup = new Wakeup();
  readonly #stopping = new AbortController();
  readonly #keeper: ClaimKeeper;
  readonly #reportedAtMs = new Map<string, number>();
  /** The latest answer of `.actions.due`. */
  #due: unknown = null;
  #isClientClosed = false;

  constructor(
    private readonly calls: Calls,
    private readonly action: Readonly<{ name: string; version: number | undefined }>,
    private readonly handler: Handler,
    private readonly options: WorkOptions,
  ) {
    this.#keeper = new ClaimKeeper(this.#send, this.#wakeup);
  }

  async run(): Promise<void> {
    const { signal } = this.options;
    if (signal?.aborted) return;
    signal?.addEventListener("abort", this.#stop, { signal: this.#stopping.signal });
    await Promise.all([this.#keeper.run(), this.#watch(), this.#drainAfter(this.#keepClaiming())]);
  }

  readonly #isStopping = (): boolean => this.#stopping.signal.aborted;

  readonly #stop = (): void => {
    this.#stopping.abort();
    this.#wakeup.notify();
  };

  readonly #send: Send = async (command, fields) => {
    const reply = await this.calls.do(command, { name: this.action.name, ...fields })
      .catch((error): Reply<never> => ({ outcome: "unknown", reason: String(error) }));
    if (reply.outcome !== "chosen") this.#reportProblem(`${command} ${reply.kind}`, new Error(reply.reason));
    return reply;
  };

  async #watch(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      try {
        for await (this.#due of this.calls.watch(".actions.due", { name: this.action.name }, { signal })) {
          this.#wakeup.notify();
        }
        this.#isClientClosed = !signal.aborted;
        this.#stop();
      } catch (error) {
        // The nodes may yet be upgraded, or the token get its right.
        this.#reportProblem("watch", error);
        await this.#wakeup.until(this.#isStopping, REFUSED_MS);
      }
    }
  }

  async #keepClaiming(): Promise<void> {
    const { concurrency = 10 } = this.options;
    const { held } = this.#keeper;
    const holdsSuspect = (): boolean => held.values().some(({ given }) => given.suspect);
    while (true) {
      await this.#wakeup.until(() => this.#isStopping() || (this.#due !== null && held.size < concurrency));
      if (this.#isStopping()) return;
      const due = this.#due;
      const sentAtMs = performance.now();
      const limit = Math.min(concurrency - held.size, MAX_ACTION_BATCH);
      const reply = await this.#send<{ actions: Claim[] }>(".actions.claim", {
        ...this.action,
        limit,
        suspects: !holdsSuspect(),
      });
      if (reply.outcome !== "chosen") {
        await this.#wakeup.until(this.#isStopping, REFUSED_MS);
        continue;
      }
      for (const given of reply.answer.actions) this.#attempt(new HeldClaim(given, sentAtMs));
      this.#wakeup.notify();
      if (reply.answer.actions.length === limit) continue;
      // The answer stays the same if the proposer's clock is behind, or only suspects are due.
      const wasLimited = holdsSuspect();
      await this.#wakeup.until(
        () => this.#isStopping() || this.#due !== due || wasLimited !== holdsSuspect(),
        RETRY_MS,
      );
    }
  }

  async #attempt(claim: HeldClaim): Promise<void> {
    this.#keeper.held.add(claim);
    claim.end = this.#isStopping() || claim.signal.aborted ? { release: true } : await this.#runHandler(claim);
    this.#wakeup.notify();
  }

  async #runHandler({ given: { id, argument, attempt, attempts }, signal }: HeldClaim): Promise<AttemptEnd> {
    let command: unknown;
    try {
      command = await this.handler.call(undefined, argument, { id, attempt, attempts, signal });
    } catch (error) {
      const end = endAfterError(error);
      if (end.retry && signal.aborted && this.#isStopping()) return { release: true };
      this.#report(error, { id, attempt, attempts });
      return end;
    }
    try {
      // The copy is safe from later changes, and cannot keep its batch from being sent.
      return command === undefined || command === null ? {} : { command: fromJson(JSON.stringify(command)) };
    } catch (error) {
      this.#report(error, { id, attempt, attempts });
      return unrecordable("it is not JSON");
    }
  }

  /** Ends the handlers once the worker stops, and then waits until the cluster has their results. */
  async #drainAfter(claiming: Promise<void>): Promise<void> {
    const { graceMs = 3000 } = this.options;
    const { held } = this.#keeper;
    const haveEnded = (): boolean => held.values().every(({ end }) => end !== null);
    await this.#wakeup.until(this.#isStopping);
    if (!this.#isClientClosed) await this.#wakeup.until(haveEnded, graceMs);
    for (const claim of held) claim.abort("the worker is stopping");
    await claiming;
    await this.#wakeup.until(haveEnded);
    if (!this.#isClientClosed) await this.#wakeup.until(() => held.size === 0, CLAIM_MS);
    this.#keeper.close();
  }

  #reportProblem(kind: string, error: unknown): void {
    if (performance.now() - (this.#reportedAtMs.get(kind) ?? -Infinity) < REPORT_INTERVAL_MS) return;
    this.#reportedAtMs.set(kind, performance.now());
    this.#report(error);
  }

  #report(error: unknown, attempt?: Attempt): void {
    const { action: { name }, options: { onError } } = this;
    // An error of the callback must not end a loop.
    if (onError !== undefined) return queueMicrotask(() => onError(error, attempt));
    const what = attempt === undefined
      ? `a call of the worker for ${name}`
      : `attempt ${attempt.attempt} of ${attempt.attempts} of ${name} ${attempt.id}`;
    console.warn(`paxos: ${what} has failed: ${JSON.stringify(endAfterError(error).error)}`);
  }
}
