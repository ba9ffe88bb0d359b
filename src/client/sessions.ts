// The sessions of a client. Each can have one outstanding update.
import type { SessionTag } from "../node/entry.ts";
import { platform } from "../runtime/platform.ts";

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
  #waiting = new Set<(granted: boolean) => void>();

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
      this.#waiting.add(finish);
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

  /** Ends an outstanding update. Its session can be reused, unless it is `null`. */
  giveBack(tag: SessionTag | null): void {
    if (tag !== null) this.#idle.push({ tag, usedAtMs: performance.now() });
    const [next] = this.#waiting;
    if (next === undefined) this.#outstanding--;
    else next(true);
  }
}
