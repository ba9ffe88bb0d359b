import type { CommitResult, MaintenanceCall } from "../../../store/operations.ts";
import { type Countdown, COUNTDOWN_KEY, groupExpiries, readCountdown } from "./answer_rows.ts";
import { maintenanceCall } from "../maintenance_updates.ts";
import type { MachineNode } from "../runtime_node.ts";

/** How often expired answers are looked for. Looking after every entry would slow down commands. */
const CHECK_INTERVAL_MS = 100;
/**
 * How long a node leaves expired answers to the proposer of the last entry, in units of `syncIntervalMs`. No timer
 * fires when an answer expires, so a follower might otherwise notice the expiry first, and take over the leadership by
 * proposing it.
 */
const FOLLOWER_DELAY_INTERVALS = 3;
/** A page deletes at least this many answers. Commands wait for it, so it is larger only if it must catch up. */
const MIN_PAGE = 500;
/**
 * How often the countdown is saved. A restart loses the time since then, so a node that has just started saves more
 * often: otherwise nothing would expire in a program that runs only briefly.
 */
const SAVE_INTERVAL_MS = { min: 1000, max: 60_000 };
/**
 * How many groups may count down although the cluster time is past their expiry. A jump or an outage leaves only a few.
 * A program that runs briefly adds one with each run, and would otherwise fill the store and slow down every lookup.
 */
const MAX_OVERDUE_GROUPS = 32;

/**
 * Decides when the answers for idempotency keys are deleted. The cluster time can jump, and a node that starts cannot
 * tell a jump from downtime. So each group of answers counts down on the monotonic clock, and the time that is left is
 * saved in a row, from which a node goes on after its start.
 *
 * @internal
 */
export class AnswerExpiry {
  #checkAtMs = -Infinity;
  #hasProposedLast = false;
  /** How many keys commands have written since the last page or check. Each may be an answer. */
  #writes = 0;
  /** When each stored group expires, on the monotonic clock. */
  #deadlines: ReadonlyMap<string, number> = new Map();
  #startMs: number | undefined;
  #savedAtMs: number | undefined;
  /** Since when the saved countdown has had other groups than the store. */
  #outdatedAtMs = Infinity;

  constructor(private readonly node: MachineNode) {}

  /**
   * The longest time for keeping answers that any member's build declares. Every proposer uses this maximum, so no
   * answer expires early during a deploy that changes the time.
   */
  get ttlMs(): number {
    const { peers, state: { program }, membership: { heartbeats } } = this.node;
    return Math.max(program.idempotencyTtlMs, ...peers.map((peer) => heartbeats.last(peer)?.idempotencyTtlMs ?? 0));
  }

  /** Returns the call that deletes expired answers or saves the countdown. It needs none of the machine's code. */
  next(now: number): MaintenanceCall | null {
    const { env, settings, state: { store } } = this.node;
    const nowMs = env.now();
    if (nowMs < this.#checkAtMs || now === 0) return null;
    const saved = readCountdown(store.rows);
    this.#updateDeadlines(now, saved);
    const deadlines = [...this.#deadlines];
    const dueMs = nowMs - (this.#hasProposedLast ? 0 : FOLLOWER_DELAY_INTERVALS * settings.syncIntervalMs);
    const groups = deadlines.filter(([, atMs]) => atMs <= dueMs).map(([group]) => group);
    if (groups.length > 0) {
      return maintenanceCall(".idempotency.expire", { groups, count: MIN_PAGE + 2 * this.#writes });
    }
    if (this.#saveAtMs(saved) <= dueMs) {
      const left = deadlines.map(([group, atMs]) => [group, Math.ceil(atMs - nowMs)]);
      return maintenanceCall(".idempotency.countdown", Object.fromEntries(left));
    }
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    this.#writes = 0;
    return null;
  }

  /** If the cluster time runs slow, it postpones a deadline, because the group takes new answers for longer. */
  #updateDeadlines(now: number, saved: Countdown): void {
    const { env, state: { store } } = this.node;
    const nowMs = env.now();
    const deadlines = new Map<string, number>();
    const expiries = [...groupExpiries(store.rows)].sort(([, a], [, b]) => a - b);
    for (const [group, expiry] of expiries) {
      const knownMs = this.#deadlines.get(group) ?? nowMs + (saved[group] ?? this.ttlMs);
      // Once the cluster time is past the expiry, the group takes no more answers.
      deadlines.set(group, expiry > now ? Math.max(knownMs, nowMs + expiry - now) : knownMs);
    }
    const overdue = expiries.filter(([group, expiry]) => expiry <= now && deadlines.get(group)! > nowMs);
    for (const [group] of overdue.slice(0, -MAX_OVERDUE_GROUPS)) deadlines.set(group, -Infinity);
    this.#deadlines = deadlines;
  }

  #saveAtMs(saved: Countdown): number {
    const nowMs = this.node.env.now();
    const startMs = this.#startMs ??= nowMs;
    const isOutdated = new Set(Object.keys(saved)).symmetricDifference(this.#deadlines).size > 0;
    this.#outdatedAtMs = isOutdated ? Math.min(this.#outdatedAtMs, nowMs) : Infinity;
    if (isOutdated || this.#deadlines.size === 0) return this.#outdatedAtMs;
    const { min, max } = SAVE_INTERVAL_MS;
    const savedAtMs = this.#savedAtMs ?? startMs;
    return savedAtMs + (this.#hasProposedLast ? Math.min(Math.max(savedAtMs - startMs, min), max) : max);
  }

  /** Call this after each entry. */
  applied(results: readonly CommitResult[]): void {
    const { env, name, paxos } = this.node;
    this.#hasProposedLast = paxos.learner.chosenId?.node === name;
    let writes = 0;
    for (const { operation } of results) {
      if (operation.call.kind !== "maintenance") writes += operation.writes.length;
      else if (operation.writes[0]?.[0] !== COUNTDOWN_KEY) this.#writes = 0;
      else {
        this.#savedAtMs = env.now();
        this.#outdatedAtMs = Infinity;
      }
    }
    this.#writes += writes;
  }
}
