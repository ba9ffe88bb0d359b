// The sessions of a client. Each can have one outstanding update.
import { Queue } from "../../common/queue.ts";
import type { SessionTag } from "../../store/operations.ts";
import { platform } from "../../system/platform/platform.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";

/** Maximum number of in-flight updates per client. Each needs a session, and every save writes all sessions. */
export const MAX_OUTSTANDING = 64;

/**
 * Maximum idle time of a reusable session. After that the nodes may have evicted it, which would make the outcome of
 * its next update unknown.
 */
const MAX_IDLE_MS = 10_000;

interface Waiter {
  readonly untilMs: number;
  readonly timeoutMs: number;
  readonly finish: (granted: boolean) => void;
}

export class SessionPool {
  /** The ordered updates whose outcome is unknown. They could still take effect, until their sessions are closed. */
  readonly abandoned: Set<SessionTag> = new Set();
  /** Set while they are being closed. Resolves with the reason if that fails. */
  closing: Promise<ProposeOutcome | undefined> | undefined;
  /** The most recently used session is last. */
  #idle: { readonly tag: SessionTag; readonly usedAtMs: number }[] = [];
  #outstanding = 0;
  readonly #waiting = new Queue<Waiter>();

  get hasOutstanding(): boolean {
    return this.#outstanding > 0;
  }

  /** Takes an in-flight slot if one is free. The caller must `release` it. */
  tryAcquire(): boolean {
    if (this.#outstanding >= MAX_OUTSTANDING) return false;
    this.#outstanding++;
    return true;
  }

  /** Waits until another update passes its slot on. Returns `false` on timeout. */
  waitForSlot(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const finish = (granted: boolean) => {
        stopTimer();
        this.#waiting.delete(waiter);
        resolve(granted);
      };
      const stopTimer = platform.startTimer(timeoutMs, () => finish(false));
      const waiter: Waiter = { untilMs: performance.now() + timeoutMs, timeoutMs, finish };
      this.#waiting.add(waiter);
    });
  }

  /** Takes an idle session and increments its sequence number; `null` if a new session is needed. */
  next(nowMs: number): SessionTag | null {
    const session = this.#idle.pop();
    if (session !== undefined && nowMs - session.usedAtMs <= MAX_IDLE_MS) {
      const [openedAt, id, sequence] = session.tag;
      return [openedAt, id, sequence + 1];
    }
    // The other sessions have been idle for even longer.
    this.#idle = [];
    return null;
  }

  clear(): void {
    this.abandoned.clear();
    this.#idle = [];
  }

  /** Frees a slot, and returns the session to the pool unless `tag` is `null`. */
  release(tag: SessionTag | null, acquiredAtMs: number): void {
    const nowMs = performance.now();
    if (tag !== null) this.#idle.push({ tag, usedAtMs: nowMs });
    for (let waiter; (waiter = this.#waiting.shift()) !== undefined;) {
      const { finish, untilMs, timeoutMs } = waiter;
      // An update sent just before its deadline would end as unknown. Failing it here gives a definite "not chosen".
      const hasTime = untilMs - nowMs > Math.min(Math.max(3 * (nowMs - acquiredAtMs), timeoutMs / 5), timeoutMs / 2);
      finish(hasTime);
      if (hasTime) return;
    }
    this.#outstanding--;
  }
}
