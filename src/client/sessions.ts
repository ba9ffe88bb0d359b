// The sessions of a client. Each can have one outstanding update.
import type { SessionTag } from "../node/entry.ts";
import { platform } from "../platform/platform.ts";

/** How many updates of one client may be outstanding. Each needs a session, and every save writes all sessions. */
export const MAX_OUTSTANDING = 64;

/**
 * A session that was idle for longer is not reused, in milliseconds. The nodes may have dropped it, and could not say whether its next
 * update was applied.
 */
export const MAX_IDLE_MS = 10_000;

export class SessionPool {
  /** The most recently used session is last. */
  #idle: { readonly tag: SessionTag; readonly usedAtMs: number }[] = [];
  #outstanding = 0;
  #waiting = new Map<(granted: boolean) => void, { readonly untilMs: number; readonly timeoutMs: number }>();

  /** Waits until another update may be outstanding. Returns `false` if that takes too long, and otherwise call `giveBack` later. */
  async enter(timeoutMs: number): Promise<boolean> {
    if (this.#outstanding < MAX_OUTSTANDING) {
      this.#outstanding++;
      return true;
    }
    return await new Promise((resolve) => {
      const finish = (granted: boolean) => {
        stopTimer();
        this.#waiting.delete(finish);
        resolve(granted);
      };
      const stopTimer = platform.startTimer(timeoutMs, () => finish(false));
      this.#waiting.set(finish, { untilMs: performance.now() + timeoutMs, timeoutMs });
    });
  }

  /** Returns the next update number of an idle session; `null` if a new session is needed. */
  next(): SessionTag | null {
    const session = this.#idle.pop();
    if (session !== undefined && performance.now() - session.usedAtMs <= MAX_IDLE_MS) {
      const [openedAt, id, sequence] = session.tag;
      return [openedAt, id, sequence + 1];
    }
    // The other sessions have been idle for even longer.
    this.#idle = [];
    return null;
  }

  /** Ends an outstanding update, which took this long. Its session can be reused, unless it is `null`. */
  giveBack(tag: SessionTag | null, tookMs: number): void {
    if (tag !== null) this.#idle.push({ tag, usedAtMs: performance.now() });
    for (const [finish, { untilMs, timeoutMs }] of this.#waiting) {
      // An update that leaves shortly before its deadline ends as unknown. If it stays here, it is surely not chosen.
      const hasTime = untilMs - performance.now() > Math.min(Math.max(3 * tookMs, timeoutMs / 5), timeoutMs / 2);
      finish(hasTime);
      if (hasTime) return;
    }
    this.#outstanding--;
  }
}
