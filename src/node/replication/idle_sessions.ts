import type { Context } from "../context.ts";

/** How long a session stays active after its last use. */
export const IDLE_TIMEOUT_MS = 30_000;
/**
 * The shorter idle timeout after the session table or update queue was nearly full. It still spans many client retries.
 */
export const OVERLOADED_IDLE_TIMEOUT_MS = 5000;
/** Session table utilization at which the shorter idle timeout applies. */
const NEARLY_FULL = 0.8;
/** Granularity of the idle timeouts. */
const PERIOD_MS = 250;

/**
 * Expires idle sessions. The proposer picks the cutoff by its own clock and puts it in the entry, so all nodes evict
 * the same sessions. A faulty clock can make an outcome unknown, but cannot apply an update twice.
 */
export class IdleSessions {
  /** The last instance that was decided by the end of each recent period, the oldest first. */
  #periods: { readonly endMs: number; decided: number }[] = [];
  #overloadedAtMs = -Infinity;

  /** `node` is the node that proposes the entries. */
  constructor(readonly node: Context) {}

  /** Records the chain's progress. Call it at startup and whenever the instance advances. */
  review(): void {
    const { env, instanceNumber, state: { sessions } } = this.node;
    if (!sessions.grows) return;
    const nowMs = env.now();
    const last = this.#periods.at(-1);
    if (last !== undefined && nowMs <= last.endMs) last.decided = instanceNumber - 1;
    else this.#periods.push({ endMs: nowMs + PERIOD_MS, decided: instanceNumber - 1 });
    while ((this.#periods[1]?.endMs ?? nowMs) < nowMs - IDLE_TIMEOUT_MS) this.#periods.shift();
    if (sessions.fullness >= NEARLY_FULL || this.node.replication.proposals.isCrowded) this.#overloadedAtMs = nowMs;
  }

  /** Whether the table can take another session, if necessary by evicting an idle one. */
  get hasCapacity(): boolean {
    const { sessions } = this.node.state;
    return sessions.fullness < 1 || sessions.canForget(this.#idleUpTo());
  }

  /** Returns `Entry.idleUpTo`; `null` unless the table exceeds its base size, and has sessions to evict. */
  cutoff(): number | null {
    const { state: { sessions }, replication: { proposals } } = this.node;
    if (!sessions.canForget(Infinity)) return null;
    let idleUpTo = this.#idleUpTo();
    if (!sessions.canForget(idleUpTo)) return null;
    // Never evict a session that has a pending update.
    for (const { update } of proposals.all) idleUpTo = Math.min(idleUpTo, sessions.lastUseOf(update) - 1);
    return sessions.canForget(idleUpTo) ? idleUpTo : null;
  }

  #idleUpTo(): number {
    const nowMs = this.node.env.now();
    const sinceMs = nowMs -
      (nowMs - this.#overloadedAtMs <= IDLE_TIMEOUT_MS + PERIOD_MS ? OVERLOADED_IDLE_TIMEOUT_MS : IDLE_TIMEOUT_MS);
    return this.#periods.findLast(({ endMs }) => endMs <= sinceMs)?.decided ?? -1;
  }
}
