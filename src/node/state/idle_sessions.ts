import type { Entry } from "../entry.ts";
import type { NodeView } from "../node_view.ts";
import type { PendingUpdates } from "../pending_updates.ts";

/** How long a session is at work after its last use, in milliseconds. */
export const AT_WORK_MS = 30_000;
/** The same if the table or the queue has been nearly full lately. A client repeats an unanswered update many times in this time. */
export const CROWDED_AT_WORK_MS = 5000;
/** The part of the table's room from which it is nearly full. */
const NEARLY_FULL = 0.8;
/** The precision of these times, in milliseconds. */
const PERIOD_MS = 250;

/** What is needed of a node to find idle sessions. */
export interface ProposingNode extends NodeView {
  /** The updates that wait there. */
  readonly proposals: PendingUpdates;
}

/**
 * Finds out which sessions are no longer at work. The proposer judges by its own clock and writes the result into its entry, so all nodes
 * drop the same sessions. A wrong clock can make an outcome unknown, but never applies an update twice.
 */
export class IdleSessions {
  /** The last instance that was decided by the end of each recent period, the oldest first. */
  #periods: { readonly endMs: number; decided: number }[] = [];
  #crowdedAtMs = -Infinity;

  /** `node` is the node that proposes the entries. */
  constructor(readonly node: ProposingNode) {}

  /** Call this when the node has started or moved on. */
  review(): void {
    const { env, instanceNumber, state: { sessions } } = this.node;
    if (!sessions.grows) return;
    const nowMs = env.now();
    const last = this.#periods.at(-1);
    if (last !== undefined && nowMs <= last.endMs) last.decided = instanceNumber - 1;
    else this.#periods.push({ endMs: nowMs + PERIOD_MS, decided: instanceNumber - 1 });
    while ((this.#periods[1]?.endMs ?? nowMs) < nowMs - AT_WORK_MS) this.#periods.shift();
    if (sessions.fullness >= NEARLY_FULL || this.node.proposals.isCrowded) this.#crowdedAtMs = nowMs;
  }

  /** Whether one more session would find room. */
  get hasRoom(): boolean {
    const { sessions } = this.node.state;
    return sessions.fullness < 1 || sessions.canForget(this.#idleUpTo());
  }

  /** Tells an entry with updates which sessions to drop, if there are too many. */
  addTo(entry: Entry | null): Entry | null {
    const { proposals, state: { sessions } } = this.node;
    if (entry?.updates === undefined || !sessions.canForget(Infinity)) return entry;
    let idleUpTo = this.#idleUpTo();
    if (!sessions.canForget(idleUpTo)) return entry;
    // A session whose update waits is at work, however long that takes.
    for (const { update } of proposals.all) idleUpTo = Math.min(idleUpTo, sessions.lastUseOf(update) - 1);
    return sessions.canForget(idleUpTo) ? { ...entry, idleUpTo } : entry;
  }

  #idleUpTo(): number {
    const nowMs = this.node.env.now();
    const sinceMs = nowMs - (nowMs - this.#crowdedAtMs <= AT_WORK_MS + PERIOD_MS ? CROWDED_AT_WORK_MS : AT_WORK_MS);
    return this.#periods.findLast(({ endMs }) => endMs <= sinceMs)?.decided ?? -1;
  }
}
