import { type AttemptEnd, type Claim, CLAIM_MS } from "../../node/state/actions.ts";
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
  isLost = false;
  /** Set once this process has been too busy to renew it in time. */
  wasStarved = false;
  #renewedAtMs = -Infinity;
  #stopTimer = (): void => {};
  readonly #controller = new AbortController();

  constructor(readonly given: Claim, sentAtMs: number) {
    this.renewed(sentAtMs);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get needsRenewal(): boolean {
    return performance.now() - this.#renewedAtMs >= RENEW_MS;
  }

  /** The time counts from when the request was sent, because the cluster's cannot have begun earlier. */
  renewed(sentAtMs: number): void {
    if (sentAtMs < this.#renewedAtMs) return;
    this.#renewedAtMs = sentAtMs;
    this.#stopTimer();
    const leftMs = sentAtMs + CLAIM_MS - MARGIN_MS - performance.now();
    const lapse = (): void => this.abort("the claim of the action could not be renewed");
    if (leftMs <= 0) lapse();
    else this.#stopTimer = startSteadyTimer(leftMs, lapse);
  }

  abort(reason: string): void {
    if (this.end === null) this.#controller.abort(new DOMException(reason, "AbortError"));
  }

  dispose(): void {
    this.#stopTimer();
  }
}
