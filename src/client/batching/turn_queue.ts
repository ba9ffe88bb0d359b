import { type CallOptions, COMPLETES, DEFAULT_TIMEOUT_MS, withTimeLeft } from "../api/options.ts";
import { MAX_BATCH_CALLS } from "../../store/limits.ts";
import { nextTurn } from "../../system/platform/steady_timers.ts";
import type { Router } from "../routing/router.ts";

/** After a batch has failed, calls go alone for this long. The pause doubles with each failure in a row. */
const FIRST_PAUSE_MS = 500;
const MAX_PAUSE_MS = 300_000;
const MAX_NAMES = 1000;
/** The share of a long answer's length that is still expected after a shorter one. */
const PEAK_DECAY = 15 / 16;

export interface QueuedCall {
  readonly name: string;
  readonly text: string;
  readonly options: CallOptions;
}

export interface Job<Call, Outcome> {
  readonly call: Call;
  readonly resolve: (outcome: Outcome | Promise<Outcome>) => void;
}

/** Collects the calls of one turn of the event loop, and sends them in batches, in their order. */
export abstract class TurnQueue<Call extends QueuedCall, Outcome extends { readonly outcome: string }> {
  #jobs: Job<Call, Outcome>[] = [];
  /** Whether the last turn had several calls. Callers that were answered together will call together again. */
  #wasCrowded = false;
  #pausedUntilMs = -Infinity;
  #pauseMs = FIRST_PAUSE_MS;
  /** The length of the longest recent answer, by the name of the call. */
  readonly #answerUnits = new Map<string, number>();

  /** `maxWeight` limits the sum of `weightOf` in a batch. */
  constructor(protected readonly router: Router, private readonly maxWeight: number) {}

  /** `position` is the place of the call among those of its turn. */
  protected abstract weightOf(call: Call, answerUnits: number | undefined, position: number): number;
  protected abstract sendAlone(call: Call): Promise<Outcome>;
  protected abstract unitsOf(outcome: Outcome): number;
  /** Must resolve each job, or pass it to `repeatAlone`. */
  protected abstract sendBatch(jobs: readonly Job<Call, Outcome>[], timeoutMs: number): Promise<void>;

  protected canShare(a: Call, b: Call): boolean {
    return a.options.timeoutMs === b.options.timeoutMs;
  }

  protected get isPaused(): boolean {
    return performance.now() < this.#pausedUntilMs;
  }

  /** `isOnlyCall` says that no other call is in progress. Such a call does not wait for the end of the turn. */
  add(call: Call, isOnlyCall: boolean): Promise<Outcome> {
    if (this.router.isStopping) return this.sendAlone(call);
    if (this.#jobs.length === 0) {
      const goesAlone = (isOnlyCall && !this.#wasCrowded) || this.isPaused;
      if (goesAlone) return this.sendAlone(call);
      // A node that is told to stop now must wait for these calls.
      this.router.compoundWrite({}, () => new Promise<void>(nextTurn).then(() => this.#flush()));
    }
    return new Promise((resolve) => this.#jobs.push({ call, resolve }));
  }

  #flush(): void {
    const jobs = this.#jobs;
    this.#jobs = [];
    this.#wasCrowded = jobs.length > 1;
    const weights = jobs.map(({ call }, at) =>
      isUsual(call.options) ? this.weightOf(call, this.#answerUnits.get(call.name), at) : Infinity
    );
    for (const batch of this.#split(jobs, weights)) {
      if (batch.length === 1) this.#goAlone(batch[0]!, batch[0]!.call.options);
      else this.#send(batch);
    }
  }

  #split(jobs: readonly Job<Call, Outcome>[], weights: readonly number[]): Job<Call, Outcome>[][] {
    const batches: Job<Call, Outcome>[][] = [];
    let weight = 0;
    jobs.forEach((job, at) => {
      const batch = batches.at(-1);
      weight += weights[at]!;
      const fits = batch !== undefined && weight <= this.maxWeight && batch.length < MAX_BATCH_CALLS;
      if (fits && this.canShare(batch[0]!.call, job.call)) return batch.push(job);
      batches.push([job]);
      weight = weights[at]!;
    });
    return batches;
  }

  #send(jobs: readonly Job<Call, Outcome>[]): void {
    this.sendBatch(jobs, jobs[0]!.call.options.timeoutMs ?? DEFAULT_TIMEOUT_MS).catch((error) => {
      for (const { resolve } of jobs) resolve(rejected(error));
    });
  }

  /** Sends a call that its batch has not answered, with the rest of its time. */
  protected repeatAlone(job: Job<Call, Outcome>, leftMs: number): Promise<void> {
    const { options, options: { timeoutMs = DEFAULT_TIMEOUT_MS } } = job.call;
    return this.#goAlone(job, withTimeLeft(options, timeoutMs, Math.max(leftMs, 1)));
  }

  #goAlone({ call, resolve }: Job<Call, Outcome>, options: CallOptions): Promise<void> {
    const sending = this.sendAlone({ ...call, options: { ...options, [COMPLETES]: true } });
    // The call is not resolved with the promise, because a late answer to its batch may still come first.
    return sending.then((outcome) => {
      // During an outage, calls fail with or without a batch.
      if (outcome.outcome === "unknown") this.#pauseMs = FIRST_PAUSE_MS;
      else this.noteAnswer(call.name, this.unitsOf(outcome));
      resolve(outcome);
    }, (error) => resolve(rejected(error)));
  }

  protected noteAnswer(name: string, units: number): void {
    if (this.#answerUnits.size > MAX_NAMES) this.#answerUnits.clear();
    this.#answerUnits.set(name, Math.max(units, PEAK_DECAY * (this.#answerUnits.get(name) ?? 0)));
  }

  /** Call this after each batch. If batches keep failing, as where TCP is blocked, they would only add a delay. */
  protected noteBatch(hasWorked: boolean): void {
    if (hasWorked) return void (this.#pauseMs = FIRST_PAUSE_MS);
    if (this.isPaused) return;
    this.#pausedUntilMs = performance.now() + this.#pauseMs;
    this.#pauseMs = Math.min(2 * this.#pauseMs, MAX_PAUSE_MS);
  }
}

/** The call that gets this promise may have its outcome already, and ignore it. */
function rejected(error: unknown): Promise<never> {
  const failure = Promise.reject(error);
  failure.catch(() => {});
  return failure;
}

/** A call for one node goes alone, and so does one that has no time left. */
function isUsual({ node, timeoutMs = DEFAULT_TIMEOUT_MS }: CallOptions): boolean {
  return node === undefined && timeoutMs >= 1;
}
