import { CLAIM_MS, MAX_ACTION_BATCH } from "../../machine/actions/worker_protocol.ts";
import type { FailureKind } from "../api/outcomes.ts";
import { BLOCK_MS, BlockMeter } from "./block_meter.ts";
import { type HeldClaim, RENEW_MS } from "./held_claim.ts";
import { endOfTurn, type Wakeup } from "./wakeup.ts";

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
    const lacksRoom = reply.cause === "no_room";
    if (batch.length > 1 && (lacksRoom || isRefused)) return batch.forEach((claim) => claim.isSentAlone = true);
    claim.wasRefused ||= lacksRoom || isRefused;
    this.wakeup.notify();
    // A failure can do without its text. A result keeps its claim until there is room, or the token has the right.
    if (lacksRoom && claim.end!.error) claim.end = { ...claim.end, error: "" };
    else await this.wakeup.until(() => this.#isClosed, RETRY_MS);
  }
}

function batchesOf(claims: readonly HeldClaim[]): HeldClaim[][] {
  const length = Math.ceil(claims.length / MAX_ACTION_BATCH);
  return Array.from({ length }, (_, at) => claims.slice(at * MAX_ACTION_BATCH, (at + 1) * MAX_ACTION_BATCH));
}
