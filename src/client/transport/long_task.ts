import { MAX_TIMEOUT_MS } from "../../store/limits.ts";
import { platform } from "../../system/platform/platform.ts";
import { nodeTimeoutMs } from "./answers.ts";
import type { Question } from "./exchange.ts";
import type { BestResponse } from "./failover.ts";
import { isLongPoll } from "./timing.ts";

/** How many timeouts a request may take without a sign of a quorum. */
const SILENT_TIMEOUTS = 2;
/** How many timeouts a request may take in total. */
const MAX_TIMEOUTS = 12;
/** The pause between two checks for a quorum, as a fraction of the timeout. */
const CHECK_INTERVAL = 1 / 5;

type Ask<T> = (request: Question, untilMs: number, signal?: AbortSignal) => Promise<BestResponse<T> | null>;

/**
 * Keeps a task of many requests, such as a restore, from ending at one slow answer. Once the task is under way, a
 * request outlasts its timeout while the cluster has a quorum. It remains the same request, so nothing is sent or
 * applied twice.
 */
export class LongTask {
  /**
   * Whether the task has begun. Before that, there is no work to lose, so a request times out as usual and reports the
   * node's own reason.
   */
  isUnderWay = false;

  constructor(private readonly timeoutMs: number, private readonly hasQuorum: () => Promise<boolean>) {}

  async ask<T>(request: Question, untilMs: number, ask: Ask<T>): Promise<BestResponse<T> | null> {
    if (isLongPoll(request)) return await ask(request, untilMs);
    const found = await (this.isUnderWay ? this.#askWhileLive(request, ask) : ask(request, untilMs));
    this.isUnderWay ||= found?.kind === "final" && !["open", "status"].includes(request.operation);
    return found;
  }

  async #askWhileLive<T>(request: Question, ask: Ask<T>): Promise<BestResponse<T> | null> {
    const end = new AbortController();
    const giveUpLater = () => platform.startTimer(SILENT_TIMEOUTS * this.timeoutMs, () => end.abort());
    const checkLater = (): () => void =>
      platform.startTimer(CHECK_INTERVAL * this.timeoutMs, async () => {
        // The request itself reports errors such as a missing permission.
        const isLive = await this.hasQuorum().catch(() => false);
        if (end.signal.aborted) return;
        stopCheck = checkLater();
        if (!isLive) return;
        stopGiveUp();
        stopGiveUp = giveUpLater();
      });
    let stopGiveUp = giveUpLater();
    let stopCheck = checkLater();
    const waitMs = Math.min(MAX_TIMEOUTS * this.timeoutMs, MAX_TIMEOUT_MS);
    // A timeout of 0 asks for changes without waiting.
    const longer = "timeoutMs" in request && request.timeoutMs > 0
      ? { ...request, timeoutMs: nodeTimeoutMs(waitMs) }
      : request;
    try {
      return await ask(longer, performance.now() + waitMs, end.signal);
    } finally {
      end.abort();
      stopGiveUp();
      stopCheck();
    }
  }
}
