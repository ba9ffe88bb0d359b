// A worker's claims on actions: how long they last, their renewals and results, and who may claim a suspect.
import {
  type AttemptEnd,
  type Claim,
  CLAIM_MS,
  MAX_ACTION_BATCH,
  MAX_CLAIM_MS,
} from "../../machine/actions/worker_protocol.ts";
import { startSteadyTimer } from "../../system/platform/steady_timers.ts";
import type { FailureKind } from "../api/outcomes.ts";
import { endOfTurn, type Wakeup } from "./wakeup.ts";

/** A renewal can time out, and the next still be in time. */
export const RENEW_MS = CLAIM_MS / 5;
/** The time that a handler has to stop before another worker can start. */
export const MARGIN_MS = 1000;

/** An action from its claim until the cluster knows how the attempt has ended. */
export class HeldClaim {
  /** Set once the handler has ended. */
  end: AttemptEnd | null = null;
  /** Set once the cluster has refused a batch with this end. */
  isSentAlone = false;
  /** Set once the cluster has refused this end, which may then wait for space or a right indefinitely. */
  wasRefused = false;
  isLost = false;
  /** Set once this process has been too busy to renew it in time. */
  wasStarved = false;
  /** When it lapses, and when it would if the latest renewal took effect. */
  #lapsesAtMs = -Infinity;
  #askedUntilMs: number;
  #askedAtMs: number;
  #stopTimer = (): void => {};
  readonly #controller = new AbortController();

  constructor(readonly given: Claim, sentAtMs: number) {
    this.#askedAtMs = sentAtMs;
    this.#askedUntilMs = sentAtMs + CLAIM_MS;
    this.renewed(this.#askedUntilMs);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Returns whether the time for its next renewal has run out within the last `ms`. */
  hasMissedRenewal(ms: number): boolean {
    const lateMs = performance.now() - (this.#askedUntilMs - MARGIN_MS);
    return lateMs >= 0 && lateMs < ms;
  }

  /**
   * Returns whether a renewal until this time is worth sending, and if so, expects it. Even a long claim is renewed
   * often, because only the answer tells the worker of a cancellation.
   */
  startsRenewal(untilMs: number): boolean {
    const nowMs = performance.now();
    if (untilMs - this.#askedUntilMs < RENEW_MS && nowMs - this.#askedAtMs < RENEW_MS) return false;
    this.#askedAtMs = nowMs;
    this.#askedUntilMs = Math.max(untilMs, this.#askedUntilMs);
    return true;
  }

  /** `untilMs` counts from when the request was sent, because the cluster's time cannot have begun earlier. */
  renewed(untilMs: number): void {
    this.#lapsesAtMs = Math.max(this.#lapsesAtMs, untilMs);
    this.#stopTimer();
    const lapse = (): void => this.abort("the claim of the action could not be renewed");
    const leftMs = this.#lapsesAtMs - MARGIN_MS - performance.now();
    if (leftMs <= 0) lapse();
    else this.#stopTimer = startSteadyTimer(leftMs, lapse);
  }

  /** Lets the next look at the claims send another renewal. */
  renewalFailed(): void {
    this.#askedUntilMs = this.#lapsesAtMs;
  }

  abort(reason: string): void {
    if (this.end === null) this.#controller.abort(new DOMException(reason, "AbortError"));
  }

  dispose(): void {
    this.#stopTimer();
  }
}

/** A shorter interval between two looks at the claims shows no block. */
const BLOCK_MS = 1500;
/** How long the worker must be busy without a block before it asks for ordinary claims again. */
const FORGET_MS = 600_000;
/** Each idle period counts up to this much, so that a worker with short jobs forgets after a hundred of them. */
const IDLE_CREDIT_MS = FORGET_MS / 100;

/**
 * Learns how long handlers block the process, which can renew nothing meanwhile, and sizes the claims to outlast that.
 */
class BlockMeter {
  #checkedAtMs = -Infinity;
  #longestMs = 0;
  #quietMs = 0;

  /** The time since the last `check` or `restart`. */
  get elapsedMs(): number {
    return performance.now() - this.#checkedAtMs;
  }

  /** Call this when the worker stops being idle. */
  restart(): void {
    this.#quietMs += Math.min(this.elapsedMs, IDLE_CREDIT_MS);
    this.#checkedAtMs = performance.now();
  }

  /** Call this from a frequent timer while the worker has claims. Returns how long it was blocked, or 0. */
  check(): number {
    const { elapsedMs } = this;
    const blockedMs = elapsedMs < BLOCK_MS ? 0 : elapsedMs;
    this.#quietMs = blockedMs > 0 ? 0 : this.#quietMs + elapsedMs;
    this.#longestMs = this.#quietMs >= FORGET_MS ? 0 : Math.max(this.#longestMs, blockedMs);
    this.#checkedAtMs = performance.now();
    return blockedMs;
  }

  /** All handlers may resume in one turn of the event loop, and then compute one after the other. */
  claimMsFor(handlers: number): number {
    return Math.min(Math.ceil(CLAIM_MS + handlers * this.#longestMs), MAX_CLAIM_MS);
  }
}

/** The pause after a call that has failed. */
export const RETRY_MS = 500;

export type Reply<Answer> =
  | Readonly<{ outcome: "chosen"; answer: Answer }>
  | Readonly<{ outcome: "not_chosen" | "unknown"; reason: string; kind?: FailureKind; cause?: string }>;

/** Sends a built-in command for the worker's action. */
export type Send = <Answer>(command: string, fields: object, timeoutMs?: number) => Promise<Reply<Answer>>;

/** The keepers of this process. A handler that computes blocks the timers of all of them. */
const keepers = new Set<ClaimKeeper>();

/** Renews a worker's claims, and reports their ends, in batches. Both are safe to repeat. */
export class ClaimKeeper {
  readonly held = new Set<HeldClaim>();
  #isClosed = false;
  readonly #blocks = new BlockMeter();
  /** The latest renewal that must be answered before another handler starts. */
  #catchingUp: Promise<unknown> | undefined;

  constructor(
    private readonly send: Send,
    private readonly wakeup: Wakeup,
    private readonly onStarved: (blockedMs: number) => void,
  ) {}

  /** Resolves after `close`. */
  async run(): Promise<void> {
    keepers.add(this);
    await Promise.all([this.#keepRenewing(), this.#keepReporting()]);
    keepers.delete(this);
  }

  /** Holds new claims. Call `catchUp` before their handlers start, because they may need a longer term first. */
  add(claims: readonly HeldClaim[]): void {
    if (this.held.size === 0) this.#blocks.restart();
    for (const claim of claims) this.held.add(claim);
    if (this.#claimMs > CLAIM_MS) this.#catchingUp = this.#renewDue();
  }

  /**
   * Sends the renewals that a block has delayed in this process, and resolves once this keeper's are answered. Call it
   * between handlers, because several that compute can follow each other without a turn for timers.
   */
  async catchUp(): Promise<void> {
    for (const keeper of keepers) if (keeper.#blocks.elapsedMs >= BLOCK_MS) keeper.#renewDue();
    await this.#catchingUp;
  }

  close(): void {
    this.#isClosed = true;
    for (const claim of this.held) this.#drop(claim);
    this.wakeup.notify();
  }

  #drop(claim: HeldClaim): void {
    claim.dispose();
    this.held.delete(claim);
  }

  async #keepRenewing(): Promise<void> {
    while (!this.#isClosed) {
      this.#renewDue();
      await this.wakeup.until(() => this.#isClosed || this.held.size > 0);
      await this.wakeup.until(() => this.#isClosed, RENEW_MS / 4);
    }
  }

  get #claimMs(): number {
    return this.#blocks.claimMsFor(this.held.size);
  }

  #renewDue(): Promise<unknown> | undefined {
    if (this.held.size === 0) return undefined;
    const blockedMs = this.#blocks.check();
    // A claim that had run out before the block began has lapsed for another reason, such as an outage.
    const starved = [...this.held].filter((claim) => claim.hasMissedRenewal(blockedMs));
    for (const claim of starved) claim.wasStarved = true;
    if (starved.length > 0) this.onStarved(blockedMs);
    const claimMs = this.#claimMs;
    const untilMs = performance.now() + claimMs;
    const due = [...this.held].filter((claim) => claim.startsRenewal(untilMs));
    const renewing = Promise.all(batchesOf(due).map((batch) => this.#renew(batch, claimMs, untilMs)));
    if (blockedMs > 0) this.#catchingUp = renewing;
    return renewing;
  }

  async #renew(batch: readonly HeldClaim[], claimMs: number, untilMs: number): Promise<void> {
    const reply = await this.send<{ lost: string[] }>(".actions.renew", {
      claims: batch.map(({ given }) => given.claim),
      ...(claimMs > CLAIM_MS && { lease_ms: claimMs }),
    });
    if (reply.outcome !== "chosen") return batch.forEach((claim) => claim.renewalFailed());
    for (const claim of batch.filter((claim) => this.held.has(claim))) {
      claim.renewed(untilMs);
      // It stays held, because it takes a slot, and a late result still counts after the last attempt.
      claim.isLost = reply.answer.lost.includes(claim.given.claim);
      if (claim.isLost) claim.abort("the action was cancelled, or its claim is lost");
    }
  }

  async #keepReporting(): Promise<void> {
    while (!this.#isClosed) {
      const ended = [...this.held].filter(({ end }) => end !== null);
      const single = ended.filter(({ isSentAlone }) => isSentAlone).map((claim) => [claim]);
      const batches = [...single, ...batchesOf(ended.filter(({ isSentAlone }) => !isSentAlone))];
      await Promise.all(batches.map((batch) => this.#report(batch)));
      await this.wakeup.until(() => this.#isClosed || [...this.held].some(({ end }) => end !== null));
      await endOfTurn();
    }
  }

  async #report(batch: readonly HeldClaim[]): Promise<void> {
    const results = batch.map(({ given: { claim }, end }) => ({ claim, ...end }));
    const reply = await this.send(".actions.finish", { results });
    const isRefused = reply.outcome === "not_chosen" && reply.kind !== "unavailable";
    if (reply.outcome === "chosen" || (isRefused && batch.every(({ isLost }) => isLost))) {
      for (const claim of batch) this.#drop(claim);
      return this.wakeup.notify();
    }
    const claim = batch[0]!;
    const isStoreFull = reply.cause === "no_room";
    if (batch.length > 1 && (isStoreFull || isRefused)) return batch.forEach((claim) => claim.isSentAlone = true);
    claim.wasRefused ||= isStoreFull || isRefused;
    this.wakeup.notify();
    // A failure can do without its text. A result keeps its claim until the store has space, or the token has the
    // right.
    if (isStoreFull && claim.end!.error) claim.end = { ...claim.end, error: "" };
    else await this.wakeup.until(() => this.#isClosed, RETRY_MS);
  }
}

function batchesOf(claims: readonly HeldClaim[]): HeldClaim[][] {
  const length = Math.ceil(claims.length / MAX_ACTION_BATCH);
  return Array.from({ length }, (_, at) => claims.slice(at * MAX_ACTION_BATCH, (at + 1) * MAX_ACTION_BATCH));
}

/**
 * The gate of the worker that is claiming or running a suspect. A crash ends all workers of a process, so they share
 * it.
 */
let owner: SuspectGate | null = null;

/** Lets a process run one suspect at a time, so that an action which crashes it cannot make another one fail. */
export class SuspectGate {
  #nextTryAtMs = -Infinity;

  /** Returns whether the worker's next claim may take a suspect. If so, call `leave` once it has none. */
  tryEnter(): boolean {
    if (owner !== null || performance.now() < this.#nextTryAtMs) return false;
    owner = this;
    return true;
  }

  leave(hasTakenSuspect: boolean): void {
    if (owner === this) owner = null;
    // Without a pause, a busy worker would always have a claim under way, and keep the other workers out.
    if (!hasTakenSuspect) this.#nextTryAtMs = performance.now() + RETRY_MS;
  }
}
