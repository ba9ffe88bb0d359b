import type { Entry } from "../../store/entry.ts";
import type { CommitResult, DueTimer, Operation, Output, SingleCall } from "../../store/operations.ts";
import { describeText } from "../../store/entry_text.ts";
import { updateBytes } from "../../store/sizes.ts";
import type { Rollout } from "../deploys/rollout.ts";
import type { Scheduler } from "./scheduler.ts";
import type { TimeLimit } from "./time_limit.ts";
import { commandOf, type Obstacle, TimerQueue } from "../timers/timer_queue.ts";
import type { Maintenance } from "./maintenance.ts";
import type { ClusterClock, MachineNode } from "./runtime_node.ts";
import type { PageLimits } from "./commands/speculation.ts";
import { TIMERS } from "../program.ts";
import { isClosedBy, isExclusive } from "../deploys/layout.ts";
import { callOf } from "./call.ts";
import { MACHINE_PREFIX, TIMER_PREFIX } from "../machine_keys.ts";
import { dueTimer } from "../timers/timer_rows.ts";
import { rowNamedBy } from "./built_ins.ts";

const MAX_PER_ENTRY = 256;
/**
 * Maximum number of background updates in an entry while clients are active, unless the clients have even more updates
 * in it. A client waits for the whole entry. The time slice does not bound that wait, because it counts only running a
 * timer, and applying a quick timer takes longer than running it.
 */
const MAX_BESIDE_CLIENTS = 64;
const PAGES = {
  /**
   * The first page runs with the switch to the new version, and has ample time so that its size ends it. If time ended
   * it, a slower retry of a failed switch could stop before the item that has failed, and the switch would take effect.
   */
  first: { ms: 250, writes: Infinity },
  besideClients: { ms: 3, writes: 256 },
  alone: { ms: 10, writes: Infinity },
};
/** How long after an update its client is expected to send another. */
const CLIENTS_WITHIN_MS = 1000;
/** How much of a timer's command is logged, in characters. */
const MAX_LOGGED = 200;
/**
 * Unless it is the leader, each member proposes a due timer this much later than the previous member in the list, so
 * that their proposals do not compete.
 */
const TURN_MS = 50;
/**
 * How long a new master delays timers, so that clients can find it. A timer that outlasts the lease causes an election
 * each time, and would otherwise start again before any client has reached the new master.
 */
const AFTER_ELECTION_MS = 300;
const LOG_INTERVAL_MS = 60_000;

/**
 * Proposes the updates that have no client: due timers, and maintenance. Any node may: a timer's run deletes it, so it
 * takes effect once, and maintenance finds what is left to do in the rows.
 *
 * @internal
 */
export class BackgroundWork {
  readonly #queue: TimerQueue;
  /** The cluster time of the next timer. */
  #nextAt = Infinity;
  /** Until this time, the timers are left to the peer that has run the last ones. */
  #leftUntilMs = -Infinity;
  /**
   * When this node first won an election since a timer last ran. Later elections must not keep postponing the timers.
   */
  #electedAtMs: number | null = -Infinity;
  #clientSeenAtMs = -Infinity;
  /** A page of a migration or an expiry can fill an entry, and so can timers, so they take turns at going first. */
  #pageGoesFirst = true;
  #loggedAtMs = -Infinity;
  /**
   * Whether the last entry had a worker's results. One such call adds a batch of due timers, which would pile up if
   * `MAX_BESIDE_CLIENTS` applied to the next entry.
   */
  #followsResults = false;
  /** Whether the last review found nothing due, and no entry since could have changed that. */
  #isIdle = false;

  constructor(
    private readonly node: MachineNode,
    private readonly time: ClusterClock,
    timeLimit: TimeLimit,
    private readonly maintenance: Maintenance,
    private readonly scheduler: Scheduler,
    private readonly rollout: Rollout,
  ) {
    this.#queue = new TimerQueue(node, timeLimit);
  }

  /** The commands that have due timers which cannot run. */
  get waiting(): ReadonlyMap<string, Obstacle> {
    return this.#queue.waiting;
  }

  /** The timer or maintenance that this node would run next, if one is due. */
  get first(): SingleCall | undefined {
    const [next] = this.#work(this.time.forQuery);
    return next;
  }

  /** Where the next page of a migration ends, unless its size ends it sooner. */
  pageLimits(timeLimitMs: number): PageLimits {
    const isAwaited = this.rollout.blocker !== null || this.node.state.dataVersion.layout.steps.some(isExclusive);
    const later = this.#hasClients && !isAwaited ? PAGES.besideClients : PAGES.alone;
    const { ms, writes } = this.rollout.work === "switch" ? PAGES.first : later;
    // On a slow link, commands would wait for a large page. The size of the first page must not depend on the network,
    // so that a retry of a failed switch covers the same items.
    const bytes = this.rollout.work === "switch" ? 0 : this.node.links?.entryBytes ?? 0;
    return { ms: Math.min(ms, timeLimitMs / 4), writes: this.node.sizes.pageWrites ?? writes, bytes };
  }

  get #hasClients(): boolean {
    return this.node.env.now() - this.#clientSeenAtMs < CLIENTS_WITHIN_MS;
  }

  get #isHeld(): boolean {
    return this.node.replication.proposals.holds !== null || this.scheduler.holdsTimers;
  }

  get #mayRun(): boolean {
    const { state } = this.node;
    return state.clusterId !== undefined && !state.dataVersion.isRestoring;
  }

  /**
   * Timers wait for this node's indexes too. If a timer found an index unavailable here, its refusal would be chosen,
   * and every node would defer that timer.
   */
  get #runsTimers(): boolean {
    return this.rollout.blocker === null && !this.rollout.awaitsIndexes &&
      !isClosedBy(this.node.state.dataVersion.layout.steps, TIMERS);
  }

  *#work(now: number): Iterable<SingleCall> {
    if (!this.#mayRun) return;
    const pages = [this.maintenance.nextExpiry(now), this.rollout.next()].filter((page) => page !== null);
    if (this.#pageGoesFirst) yield* pages;
    if (this.#runsTimers) {
      const maintenance = this.maintenance.next();
      if (maintenance !== null) yield maintenance;
      yield* this.#queue.due(now);
    }
    if (!this.#pageGoesFirst) yield* pages;
  }

  /** While this is true, an entry needs no `review`. */
  get isIdle(): boolean {
    return this.#isIdle;
  }

  /** Call this whenever the state has changed, and periodically, because the cluster time can jump. */
  review(): void {
    const { env, out, settings } = this.node;
    const queue = this.#queue;
    this.#isIdle = false;
    if (!this.#mayRun) return void (this.#nextAt = Infinity);
    const now = this.time.forQuery;
    const [next] = this.#work(now);
    if (next === undefined && !this.#runsTimers) return void (this.#nextAt = Infinity);
    // A search that has stopped early must go on.
    this.#isIdle = next === undefined && queue.searchAt > now;
    // The members' delays (`TURN_MS`) count from when a timer can first run, which may be long after it was due.
    this.#nextAt = next === undefined ? Math.max(queue.searchAt, now) : Math.min(this.#nextAt, now);
    const waitMs = next === undefined ? this.#nextAt - now : this.#waitMs();
    const isTurn = next !== undefined && waitMs <= 0;
    if (isTurn) this.node.offerSoon();
    const retryMs = queue.retryAtMs - env.now();
    const wakeMs = Math.min(isTurn ? Infinity : waitMs, retryMs > 0 ? retryMs : Infinity);
    if (wakeMs < 2 * settings.syncIntervalMs) out.setTimer("machine timer", wakeMs + 1);
  }

  #waitMs(): number {
    if (this.#nextAt === Infinity || this.#isHeld) return Infinity;
    const { name, promisedEarlier, state: { members } } = this.node;
    const nowMs = this.node.env.now();
    const dueMs = Math.max(
      this.#nextAt - this.time.forQuery,
      (this.#electedAtMs ?? -Infinity) + AFTER_ELECTION_MS - nowMs,
    );
    if (promisedEarlier) return dueMs;
    const turn = Math.max(members.names.indexOf(name), 0);
    return Math.max(dueMs, this.#leftUntilMs - nowMs) + turn * this.#turnMs;
  }

  get #turnMs(): number {
    return TURN_MS + 2 * this.node.membership.heartbeats.roundTrips.quorumMs;
  }

  /**
   * Whether this node should propose an entry for due work. The work itself is added only when the entry is completed,
   * so that a follower does not forward it to the leader.
   */
  get isDue(): boolean {
    return this.#waitMs() <= 0 && this.first !== undefined && (this.node.links?.isReady ?? true);
  }

  /** Returns the work for an entry with this time, size limit and number of other updates. */
  due(now: number, maxBytes: number, others: number): readonly SingleCall[] {
    if (now < this.#nextAt || this.#isHeld) return [];
    if (others > 0) this.#clientSeenAtMs = this.node.env.now();
    const maxCount = Math.max(this.#hasClients && !this.#followsResults ? MAX_BESIDE_CLIENTS : MAX_PER_ENTRY, others);
    const due: SingleCall[] = [];
    let bytes = 0;
    for (const call of this.#work(now)) {
      bytes += updateBytes(call);
      if (due.push(call) === maxCount || bytes >= maxBytes / 2) break;
    }
    return due;
  }

  /** Returns the timers that a worker's report has added, in the order in which they would run from the store. */
  dueAfter(call: SingleCall, { writes }: Output): readonly DueTimer[] {
    if (!rowNamedBy(callOf(call))?.addsDueTimers) return [];
    if (this.#isHeld || !this.#runsTimers) return [];
    const rows = writes.filter(([key]) => key.startsWith(TIMER_PREFIX)).sort(([a], [b]) => a < b ? -1 : 1);
    return this.#queue.leadingRunnable(rows.map(([key, value]) => dueTimer(key, value!)));
  }

  /** Call this after each entry. */
  applied({ lease, operations = [] }: Entry, results: readonly CommitResult[]): void {
    const { env, name, out, paxos, promisedEarlier } = this.node;
    this.#isIdle &&= !operations.some(mayAddWork);
    this.#followsResults = false;
    let hasWork = false;
    for (const result of results) {
      const { call } = result.operation;
      if (call.kind === "command") this.#followsResults ||= rowNamedBy(callOf(call))?.addsDueTimers ?? false;
      if (call.kind === "command" || call.kind === "batch") continue;
      hasWork = true;
      this.#pageGoesFirst = call.kind === "timer";
      const code = result.kind === "refused" ? result.code : null;
      if (call.kind !== "timer" || !this.#queue.settle(call, code) || code === "unavailable") continue;
      if (env.now() - this.#loggedAtMs < LOG_INTERVAL_MS) continue;
      this.#loggedAtMs = env.now();
      const textFor = (shown: string): string =>
        `the timer ${shown} waits for space: delete keys, raise the quota, or see paxos doctor`;
      const redactedText = textFor(`${call.key} (${commandOf(call.text)})`);
      out.put({ kind: "trouble", text: textFor(describeText(call.text, MAX_LOGGED)), redactedText });
    }
    if (hasWork) this.#electedAtMs = null;
    else if (lease?.node === name && !promisedEarlier) this.#electedAtMs ??= env.now();
    if (hasWork && paxos.learner.chosenId?.node !== name) this.leaveToPeer();
  }

  /**
   * Call this when a peer is running timers or a slow command. If timers are overdue, the delay (`TURN_MS`) of every
   * member has passed, and all would otherwise propose them at once.
   */
  leaveToPeer(): void {
    this.#leftUntilMs = this.node.env.now() + this.#turnMs;
  }
}

/** Timers and all that maintenance looks at are in the machine's own rows, whose names start with a dot. */
function mayAddWork(operation: Operation): boolean {
  if (operation.kind === "transaction") return operation.restores === true;
  return operation.kind === "commit" && operation.writes.some(([key]) => key[MACHINE_PREFIX.length] === ".");
}
