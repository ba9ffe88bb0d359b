import { type AttemptEnd, type Claim, CLAIM_MS } from "../../machine/actions/worker_protocol.ts";
import { startSteadyTimer } from "../../system/platform/steady_timers.ts";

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
  /** Set once the cluster has refused this end, which may then wait for room or a right indefinitely. */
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
