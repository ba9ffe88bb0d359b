import type { CommitResult, MaintenanceCall } from "../../../store/operations.ts";
import { hasExpiredAnswers, lastExpiry } from "./answer_rows.ts";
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
/** Offsets between clocks are rounded down to a multiple of this, so that few of them need to be remembered. */
const OFFSET_STEP_MS = 250;

/**
 * Decides when the answers for idempotency keys are deleted.
 *
 * @internal
 */
export class AnswerExpiry {
  #checkAtMs = -Infinity;
  #hasProposedLast = false;
  /** How many keys commands have written since the last page or check. Each may be an answer. */
  #writes = 0;
  /**
   * The recent offsets of the cluster time from the monotonic clock, in ascending order. Each has when it last held,
   * and the longest time that an answer had left then.
   */
  readonly #offsets: { readonly offsetMs: number; readonly leftMs: number; seenAtMs: number }[] = [];

  constructor(private readonly node: MachineNode) {}

  /**
   * The longest time for keeping answers that any member's build declares. Every proposer uses this maximum, so no
   * answer expires early during a deploy that changes the time.
   */
  get ttlMs(): number {
    const { peers, state: { program }, membership: { heartbeats } } = this.node;
    return Math.max(program.idempotencyTtlMs, ...peers.map((peer) => heartbeats.last(peer)?.idempotencyTtlMs ?? 0));
  }

  /** Returns the call that deletes the next page of expired answers. It needs none of the machine's code. */
  next(now: number): MaintenanceCall | null {
    const { env, settings, state: { store } } = this.node;
    if (env.now() < this.#checkAtMs || now === 0) return null;
    const delayMs = this.#hasProposedLast ? 0 : FOLLOWER_DELAY_INTERVALS * settings.syncIntervalMs;
    const time = this.#withoutJumps(now) - delayMs;
    if (hasExpiredAnswers(store.rows, time)) {
      return maintenanceCall(".idempotency.expire", { time, count: MIN_PAGE + 2 * this.#writes });
    }
    this.#checkAtMs = env.now() + CHECK_INTERVAL_MS;
    this.#writes = 0;
    return null;
  }

  /**
   * Returns the cluster time without its forward jumps, which would end answers early. A jump counts once the
   * answers from before it have had their time. One before this node's start counts at once, like downtime.
   */
  #withoutJumps(now: number): number {
    const nowMs = this.node.env.now();
    const offsets = this.#offsets;
    const offsetMs = Math.floor((now - nowMs) / OFFSET_STEP_MS) * OFFSET_STEP_MS;
    // The previous offset may have held until just now.
    if (offsets.length > 0) offsets.at(-1)!.seenAtMs = nowMs;
    while (offsets.length > 0 && offsets.at(-1)!.offsetMs >= offsetMs) offsets.pop();
    // An earlier build may have stored answers for longer than this one does.
    const leftMs = Math.max(this.ttlMs, lastExpiry(this.node.state.store.rows) - now);
    offsets.push({ offsetMs, leftMs, seenAtMs: nowMs });
    while (offsets.length > 1 && offsets[0]!.seenAtMs + offsets[0]!.leftMs < nowMs) offsets.shift();
    return Math.floor(nowMs + offsets[0]!.offsetMs);
  }

  /** Call this after each entry. */
  applied(results: readonly CommitResult[]): void {
    const { name, paxos } = this.node;
    this.#hasProposedLast = paxos.learner.chosenId?.node === name;
    let writes = 0;
    for (const { operation } of results) {
      if (operation.call.kind === "maintenance") this.#writes = 0;
      else writes += operation.writes.length;
    }
    this.#writes += writes;
  }
}
