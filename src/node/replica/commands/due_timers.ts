import { DEFERS_COMMANDS } from "../../state/chain_state.ts";
import type { Entry, Update } from "../../state/entry.ts";
import { describeText } from "../../state/entry_text.ts";
import { timersIn } from "../../state/keyed/timer_rows.ts";
import type { UpdateResult } from "../../state/sessions.ts";
import { updateBytes } from "../../state/sizes.ts";
import type { ClusterTime } from "../cluster_time.ts";
import { type Context, PARTS } from "../context.ts";
import type { Heartbeats } from "../peers/heartbeats.ts";
import { HOLDS } from "../pending_updates.ts";
import type { TimeLimit } from "./time_limit.ts";
import type { Upkeep } from "./upkeep.ts";

export const TIMER_DUE = "machine timer";

const MAX_PER_ENTRY = 256;
/** How much of a timer's command is logged, in characters. */
const MAX_LOGGED = 200;
/**
 * Unless it is the leader, each member proposes a timer this much later than the one before it in the list, so that
 * they do not duel.
 */
const TURN_MS = 50;
/** The pause between the retries of two timers that failed because the store was full. */
const NEXT_TRY_MS = 100;
/** The pause before each round of those retries. */
const NEXT_ROUND_MS = 5000;
const LOG_INTERVAL_MS = 60_000;
/** Limits the search for a timer whose command is not suspended. */
const MAX_SKIPPED = 1000;

/**
 * Proposes the timers of a keyed machine when their time has come. Any node may: a timer's run deletes it, so it takes
 * effect once.
 *
 * @internal
 */
export class DueTimers {
  #nextAt = Infinity;
  /**
   * The key of the last timer that failed because the store was full. It and all earlier ones wait, so that later ones
   * can run.
   */
  #blockedUpTo: string | undefined;
  /**
   * When to retry the blocked timers, and the one that failed last. The next retry starts after it, and ends at the
   * first failure.
   */
  #retry: { readonly atMs: number; readonly after?: string } = { atMs: Infinity };
  #loggedAtMs = -Infinity;
  #goesFirst = false;

  constructor(
    private readonly node: Context,
    private readonly heartbeats: Heartbeats,
    private readonly time: ClusterTime,
    private readonly timeLimit: TimeLimit,
    private readonly upkeep: Upkeep,
  ) {}

  *#timers(): Iterable<readonly [at: number, Update]> {
    const { env, state, state: { runner, rules, store } } = this.node;
    if (runner.program === null || !rules.carriesOutputs || store === null || state[DEFERS_COMMANDS]) return;
    const upkeep = this.upkeep.next();
    if (upkeep !== null) yield [state.now, upkeep];
    let skipped = 0;
    for (const timer of timersIn(store.rows, env.now() < this.#retry.atMs ? this.#blockedUpTo : this.#retry.after)) {
      if (!this.timeLimit.isSuspended("command", timer[1].value!)) yield timer;
      else if (++skipped === MAX_SKIPPED) return;
    }
  }

  /** Call this whenever the state has changed, and periodically, because the cluster time can jump. */
  review(): void {
    const { env, out, settings, state: { store } } = this.node;
    const { after } = this.#retry;
    if (after !== undefined && store !== null) {
      const [next] = timersIn(store.rows, after);
      if (next === undefined || next[1].timer! > this.#blockedUpTo!) this.#retry = { atMs: env.now() + NEXT_ROUND_MS };
    }
    const [next] = this.#timers();
    this.#nextAt = next?.[0] ?? Infinity;
    const waitMs = this.#waitMs();
    if (waitMs <= 0) this.node.offerSoon();
    const wakeMs = Math.min(...[waitMs, this.#retry.atMs - env.now()].filter((ms) => ms > 0));
    if (wakeMs < 2 * settings.syncIntervalMs) out.setTimer(TIMER_DUE, wakeMs + 1);
  }

  #waitMs(): number {
    if (this.#nextAt === Infinity || this.node.proposals[HOLDS]) return Infinity;
    const { name, promisedEarlier, state: { members } } = this.node;
    const turn = promisedEarlier ? 0 : Math.max(members.names.indexOf(name), 0);
    return this.#nextAt + turn * (TURN_MS + 2 * this.heartbeats.roundTrips.quorumMs) - this.time.forQuery;
  }

  /**
   * Asks for an entry with updates while a timer is due. The timers join it in `fill`, so that no follower forwards
   * them.
   */
  addTo(entry: Entry | null): Entry | null {
    if (entry?.updates !== undefined || this.#waitMs() > 0) return entry;
    const [next] = this.#timers();
    return next && (this.node[PARTS].links?.mayPropose(next[1], 0) ?? true) ? { ...entry, updates: [] } : entry;
  }

  /**
   * Adds the timers that are due. They go before and after the clients' updates in turn, because an entry may be cut
   * after any command.
   */
  fill(updates: readonly Update[], now: number, maxBytes: number): readonly Update[] {
    if (now < this.#nextAt || this.node.proposals[HOLDS]) return updates;
    const due: Update[] = [];
    let bytes = 0;
    for (const [at, update] of this.#timers()) {
      if (at > now || due.length === MAX_PER_ENTRY || bytes >= maxBytes / 2) break;
      due.push(update);
      bytes += updateBytes(update);
    }
    this.#goesFirst = !this.#goesFirst;
    return this.#goesFirst ? [...due, ...updates] : [...updates, ...due];
  }

  /** Reports the timers of an entry that have not taken effect. */
  applied(results: readonly UpdateResult[]): void {
    const { env, out, state: { store } } = this.node;
    for (const { update: { timer: key, value }, applied, result } of results) {
      if (key === undefined || applied || result === undefined) continue;
      const timer = `the timer ${describeText(value ?? "", MAX_LOGGED)}`;
      if (store?.rows.get(key) === undefined) continue;
      const isRetry = key <= (this.#blockedUpTo ?? "");
      if (!isRetry) this.#blockedUpTo = key;
      if (isRetry) this.#retry = { atMs: env.now() + NEXT_TRY_MS, after: key };
      else if (this.#retry.after === undefined) this.#retry = { atMs: env.now() + NEXT_ROUND_MS };
      if (env.now() - this.#loggedAtMs < LOG_INTERVAL_MS) continue;
      this.#loggedAtMs = env.now();
      out.put({ kind: "trouble", text: `${timer} waits for room: delete keys, raise the quota, or see paxos doctor` });
    }
  }
}
