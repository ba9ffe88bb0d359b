// Corrects the rows of a backup whose cluster time was ahead, because a new cluster would wait for that time.
//
// A backup does not record its time, but some rows show a time that the cluster had reached. Only what must have been
// due by then is moved. A pending timer of the machine's own never is, because its time is part of the ID by which a
// command cancels it. Kept answers stay too, because an early expiry could run a command twice.
import { timeInId } from "../machine/actions/ids.ts";
import { MAX_BACKOFF_MS, nextToken } from "../machine/actions/lifecycle.ts";
import { type Action, isRunning } from "../machine/actions/rows.ts";
import { nextMultiple, periodOf } from "../machine/timers/recurrences.ts";
import { actionOfResult, paddedTime, TIME_DIGITS, timeOf } from "../machine/timers/timer_rows.ts";
import { MAX_CLAIM_MS } from "../machine/actions/worker_protocol.ts";

/** A smaller lead may be the error of this host's clock, and is soon over. */
export const MIN_LEAD_MS = 60_000;
/** An operator skips one run with each cancel. A recurrence that is more periods ahead shows a wrong clock. */
const MAX_SKIPPED_RUNS = 100;
const DAY_MS = 86_400_000;

/** Call the `observe` methods for all rows before the others. */
export class ClockCorrection {
  /** A lower bound on the old cluster's time. */
  #reached = 0;

  /** `now` is the time of the cluster that gets the rows. */
  constructor(private readonly now: number) {}

  /** How far the old cluster was ahead at least; 0 if nothing needs to move. */
  get leadMs(): number {
    return this.#reached > this.now + MIN_LEAD_MS ? this.#reached - this.now : 0;
  }

  observeAction(action: Action): void {
    const { at, state, retryMs } = action;
    const maxWaitMs = state === "failed" ? 0 : isRunning(action) ? MAX_CLAIM_MS : Math.max(MAX_BACKOFF_MS, retryMs);
    this.#reached = Math.max(this.#reached, scheduledAt(action), hasBegun(action) ? at - maxWaitMs : 0);
  }

  observeTimer(id: string, hasFailed: boolean): void {
    if (hasFailed || actionOfResult(id) !== null) this.#reached = Math.max(this.#reached, timeOf(id));
    else if (this.#isBeyond(id, MAX_SKIPPED_RUNS)) this.#reached = Math.max(this.#reached, timeOf(id) - periodOf(id)!);
  }

  /** Returns whether this is the timer of a recurrence that stays more than a period ahead. */
  seemsSkipped(id: string): boolean {
    return this.#isBeyond(id, 1) && this.correctTimer(id, false) === id;
  }

  correctAction(action: Action): Action {
    const { id, at, token } = action;
    // An action that a worker has given back has a new token, and is due even if no row proves it. So has one whose
    // date an earlier restore has moved, and the limit keeps a later date.
    const dueBy = this.#reached + (token === nextToken({ id, token: "" }, at) ? 0 : DAY_MS);
    // IDs outlive a restore, so they may show the clock of an earlier cluster. That must not move later actions.
    const wasDue = hasBegun(action) || (scheduledAt(action) > this.now && at <= dueBy);
    return wasDue ? { ...action, at: this.#toPast(at) } : action;
  }

  /** Returns the new ID of a timer. */
  correctTimer(id: string, hasFailed: boolean): string {
    const at = timeOf(id);
    const everyMs = periodOf(id) ?? 0;
    const followsOldClock = this.leadMs > 0 && this.#isBeyond(id, at + everyMs > this.#reached ? 1 : MAX_SKIPPED_RUNS);
    const wasDue = hasFailed || actionOfResult(id) !== null || (followsOldClock && at <= this.#reached);
    const corrected = wasDue ? this.#toPast(at) : followsOldClock ? nextMultiple(everyMs, this.now) : at;
    return corrected === at ? id : paddedTime(corrected) + id.slice(TIME_DIGITS);
  }

  #isBeyond(id: string, periods: number): boolean {
    return timeOf(id) > this.now + MIN_LEAD_MS + periods * (periodOf(id) ?? Infinity);
  }

  /** Keeps the order of the times. They end at midnight, so that a repeated restore writes the same rows. */
  #toPast(at: number): number {
    if (this.leadMs === 0 || at <= this.now) return at;
    const midnight = Math.floor(this.now / DAY_MS) * DAY_MS;
    return Math.max(midnight - Math.max(this.#reached - at, 0), 0);
  }
}

export function hasBegun({ state, left, attempts }: Action): boolean {
  return state !== "pending" || left < attempts;
}

function scheduledAt(action: Action): number {
  return action.scheduledAt ?? timeInId(action.id);
}
