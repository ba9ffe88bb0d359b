// Shares out the node's time among the calls of the state machine. A call cannot be preempted, so the scheduler only
// decides which one starts next.
//
// - Calls run in slices. After a full one, the host gets a turn, in which the node votes and sends what is due.
// - Each call belongs to an account, and accounts go round robin.
// - An account that fills a slice is heavy. After its slice, the heavy accounts yield for as long again, but only to
//   work that is waiting.
//
// Queries can start at any time, so they wait here. Commands and timers can start only while an entry is built, so they
// wait in their own queues, and `EntryOrder` asks for their order. The two lanes yield separately, or the heavy
// accounts of one could keep those of the other waiting for ever.
//
// Nothing here affects safety, and nothing is saved.
import { setBounded } from "../../common/bounded_map.ts";
import type { Call } from "./call.ts";
import { nameHashOf } from "./call_names.ts";
import { CallCounts } from "./call_counts.ts";
import { TimeUsage } from "./time_usage.ts";
import type { MachineNode } from "./runtime_node.ts";
import { invariant } from "../../paxos/chain/invariant.ts";

/** No further call starts in a slice after this time. */
export const SLICE_MS = 20;
/** The pause between slices. It lets the host deliver what has arrived meanwhile. */
const GAP_MS = 1;
/** Even if no other work is waiting, a heavy query pauses for this share of its time, so that such work can arrive. */
const IDLE_SHARE = 1 / 20;
/** How often yielding queries check whether the other work has ended. */
const RECHECK_MS = 5;
/** After an entry is chosen, heavy accounts yield for at most this long, so that their clients do not time out. */
const MAX_YIELD_MS = 250;
/** A client that was told to retry after a second has done so within this time. */
const RETRY_MS = 1500;
const MAX_ACCOUNTS = 1000;

/** Runs some queries of one account, and charges their time. Returns whether others are left. */
type Turn = () => boolean;

interface Account {
  /** The number of its last turn. The lowest goes next. */
  turn: number;
  /** The last slice in which the account has run a call, and the time that it has used in that slice. */
  slice: number;
  usedMs: number;
}

/** @internal */
export class Scheduler {
  readonly usage: TimeUsage;
  readonly counts: CallCounts;
  /** When the last full slice ended. It is computed, because the node's clock is frozen during a step. */
  busyUntilMs = -Infinity;
  /** Whether the next entry must wait. A node without peers awaits no votes, and would decide a backlog in one step. */
  holdsEntries = false;
  readonly #accounts = new Map<string, Account>();
  /** The accounts of the commands whose last call has filled a slice by itself. */
  readonly #slowCommands = new Map<string, true>();
  /** The accounts with waiting queries, in the order of their turns. */
  readonly #waiting = new Map<string, Turn>();
  readonly #lanes = { queries: { yieldUntilMs: -Infinity }, entries: { yieldUntilMs: -Infinity } };
  #turns = 0;
  /** A slice is the user code in one batch of the outbox, because no message leaves the node before the batch ends. */
  #slice = { batch: -1, usedMs: 0 };
  /** Set from a full slice until the host has had its turn. */
  #isInGap = false;
  /** Until this is set, no account is heavy. */
  #hasHadFullSlice = false;
  #expectsUntilMs = -Infinity;
  #awaitsRetryUntilMs = -Infinity;

  constructor(private readonly node: MachineNode) {
    this.usage = new TimeUsage(node);
    this.counts = new CallCounts(node.state.program.names);
  }

  /**
   * Timers and maintenance share one account, because they run in a fixed order. So do the quick commands of a token,
   * which thus keep their order of arrival.
   */
  accountOf(call: Call): string {
    if (call.kind === "timer" || call.kind === "maintenance") return "timer";
    const { kind, token } = call;
    if (kind === "query" || (this.#slowCommands.size > 0 && this.#slowCommands.has(namedAccount(call)))) {
      return namedAccount(call);
    }
    return token === undefined ? kind : `${kind} ${token}`;
  }

  /** Returns a number by which to sort the calls of an entry. It is positive only for those that yield. */
  rankOf(call: Call): number {
    const turn = this.#accounts.get(this.accountOf(call))?.turn ?? 0;
    return this.yields(call) ? turn : turn - this.#turns - 1;
  }

  /** Returns whether the call should start only if no other work is waiting. */
  yields(call: Call): boolean {
    return this.#hasHadFullSlice && this.#isYielding(this.#laneOf(call)) && this.#isHeavy(this.accountOf(call));
  }

  /** Moves the call's account to the end of the round. Call it for each call that is chosen, wherever it ran. */
  endTurn(call: Call): void {
    this.#open(this.accountOf(call)).turn = ++this.#turns;
  }

  /** How much longer calls may start in the current slice. */
  get leftMs(): number {
    return SLICE_MS - (this.#slice.batch === this.node.out.batch ? this.#slice.usedMs : 0);
  }

  /** Records a call that this node has run. Of those that have run together, only the last can end the slice. */
  charge(call: Call, tookMs: number, isLast = true): void {
    const { env, options, out: { batch }, peers } = this.node;
    invariant(call.kind !== "query" || !this.#isInGap, "no query starts between a full slice and the host's turn");
    if (call.kind === "command") {
      if (tookMs >= SLICE_MS) setBounded(this.#slowCommands, namedAccount(call), true, MAX_ACCOUNTS);
      else if (this.#slowCommands.size > 0) this.#slowCommands.delete(namedAccount(call));
    }
    const id = this.accountOf(call);
    const account = this.#open(id);
    account.turn = ++this.#turns;
    account.usedMs = tookMs + (account.slice === batch ? account.usedMs : 0);
    account.slice = batch;
    this.#hasHadFullSlice ||= account.usedMs >= SLICE_MS;
    if (call.kind !== "index") {
      this.usage.add(id, call, tookMs);
      this.counts.ran(call, tookMs);
    }
    if (this.#slice.batch !== batch) this.#slice = { batch, usedMs: 0 };
    this.#slice.usedMs += tookMs;
    // A call that is suspected of an earlier crash ends the slice. No other call may follow it in the same turn of the
    // host's event loop, so that another crash can be attributed to it.
    const isOnTrial = options.callGuard?.isOnTrial ?? false;
    if (!isLast || (this.#slice.usedMs < SLICE_MS && !isOnTrial)) return;
    this.busyUntilMs = env.now() + this.#slice.usedMs;
    if (this.#isHeavy(id)) this.#laneOf(call).yieldUntilMs = this.busyUntilMs + account.usedMs;
    if (call.kind === "query") this.expectMessages((1 + IDLE_SHARE) * this.#slice.usedMs);
    this.holdsEntries ||= peers.length === 0 && (call.kind !== "query" || isOnTrial);
    // Entries can follow each other within `GAP_MS`, so restarting the timer each time would starve the queries.
    if (!this.#isInGap) this.node.out.setTimer("next slice", GAP_MS);
    this.#isInGap = true;
  }

  /** Gives turns to the account of a query until it has none left. The first turn usually starts at once. */
  schedule(query: Call, turn: Turn): void {
    const id = this.accountOf(query);
    // A heavy query waits for the next slice, so that the host first sends its pending messages. Those tell a new
    // client that this node is up.
    if (!this.#isHeavy(id) && !this.#repeat(turn)) return;
    if (!this.#isInGap && this.#waiting.size === 0) this.node.out.setTimer("next slice", GAP_MS);
    this.#waiting.set(id, turn);
  }

  /** Gives turns to one account until the slice is full. Returns whether the account has queries left. */
  #repeat(turn: Turn): boolean {
    while (!this.#isInGap) if (!turn()) return false;
    return true;
  }

  /** Call this when the timer `next slice` expires. */
  nextSlice(): void {
    if (this.node.options.callGuard?.isOnTrial) return this.node.out.setTimer("next slice", GAP_MS);
    this.#slice.usedMs = 0;
    const endsGap = this.#isInGap;
    if (this.holdsEntries) this.node.offerSoon();
    this.holdsEntries = false;
    this.#isInGap = false;
    if (this.#waiting.size === 0) return;
    // Requests that arrived during the slice may still be on their way through the host, so a single gap without other
    // work does not show that the node is idle.
    const skipsHeavy = this.#isYielding(this.#lanes.queries) &&
      (endsGap || this.#hasOtherWork || [...this.#waiting.keys()].some((id) => !this.#isHeavy(id)));
    for (const [id, turn] of this.#waiting) {
      if (skipsHeavy && this.#isHeavy(id)) continue;
      this.#waiting.delete(id);
      if (this.#repeat(turn)) this.#waiting.set(id, turn);
      if (this.#isInGap) return;
    }
    if (this.#waiting.size > 0) this.node.out.setTimer("next slice", endsGap ? GAP_MS : RECHECK_MS);
  }

  /**
   * Call this during an exchange, such as a Paxos round. Each of its messages would otherwise wait for a whole query.
   */
  expectMessages(withinMs?: number): void {
    // Only heavy queries yield to expected messages, and no query has been heavy so far.
    if (this.#lanes.queries.yieldUntilMs === -Infinity) return;
    this.#expectsUntilMs = Math.max(this.#expectsUntilMs, this.node.env.now() + (withinMs ?? this.node.resendMs));
  }

  /**
   * Call this when a write is refused because it has waited for too long. Its client will retry, and another slow call
   * meanwhile would get the retry refused too.
   */
  awaitRetry(): void {
    this.#awaitsRetryUntilMs = this.node.env.now() + RETRY_MS;
    this.expectMessages(RETRY_MS);
  }

  /** Whether the timers are heavy, and must therefore wait for a client's retry (see `awaitRetry`). */
  get holdsTimers(): boolean {
    return this.node.env.now() < this.#awaitsRetryUntilMs && this.#isHeavy("timer");
  }

  /** Call this after each entry. */
  decided(): void {
    if (!this.#hasHadFullSlice) return;
    const latestMs = Math.max(this.node.env.now(), this.busyUntilMs) + MAX_YIELD_MS;
    for (const lane of Object.values(this.#lanes)) lane.yieldUntilMs = Math.min(lane.yieldUntilMs, latestMs);
  }

  get #hasOtherWork(): boolean {
    const { node } = this;
    // A master's followers always have an entry to propose, a lease of their own, which does not count as work.
    return node.env.now() < this.#expectsUntilMs ||
      (node.otherMaster === null && node.isDecisionNeeded);
  }

  #laneOf({ kind }: Call): { yieldUntilMs: number } {
    return kind === "query" ? this.#lanes.queries : this.#lanes.entries;
  }

  #isYielding({ yieldUntilMs }: { yieldUntilMs: number }): boolean {
    return this.node.env.now() < Math.max(yieldUntilMs, this.#awaitsRetryUntilMs);
  }

  #isHeavy(id: string): boolean {
    return (this.#accounts.get(id)?.usedMs ?? 0) >= SLICE_MS;
  }

  #open(id: string): Account {
    let account = this.#accounts.get(id);
    if (account !== undefined) return account;
    setBounded(this.#accounts, id, account = { turn: 0, slice: -1, usedMs: 0 }, MAX_ACCOUNTS);
    return account;
  }
}

/** Consecutive calls often have the same name. Reusing their account ID saves the maps from hashing a new string. */
let lastNamed: Readonly<{ kind: string; token: string; name: string; id: string }> | undefined;

function namedAccount(call: Call): string {
  const { kind, form, name, token = "" } = call;
  // The account of a built-in call may depend on its argument, and the name of a bare one may be long.
  if (form !== "single") return `${kind} ${token} ${nameHashOf(call)}`;
  if (name !== lastNamed?.name || kind !== lastNamed.kind || token !== lastNamed.token) {
    lastNamed = { kind, token, name, id: `${kind} ${token} ${nameHashOf(call)}` };
  }
  return lastNamed.id;
}
