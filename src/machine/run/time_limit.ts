import type { Overlong, OverlongMessage, SlowRunMessage } from "../../protocol/messages.ts";
import type { Call } from "./call.ts";
import { TIMER_PREFIX } from "../machine_keys.ts";
import { type Refusal, RefusalError, REFUSALS } from "../../store/refusals.ts";
import { setBounded } from "../../common/bounded_map.ts";
import { fnv1a } from "../../common/hash.ts";
import { nameOf } from "./call_names.ts";
import type { RuntimeNode } from "./runtime_node.ts";

/**
 * How long a call that exceeded the limit is refused at first. Its running time may depend on the state, so it is
 * allowed again later, with exponential backoff.
 */
const MIN_REFUSED_MS = 60_000;
const MAX_REFUSED_MS = 3_600_000;
const MAX_REMEMBERED = 1000;
/** A name is suspended after this many of its calls have exceeded the limit in quick succession. */
const STRIKES = 3;
/** The length of a suspension, as a multiple of the time limit. */
const SUSPENDED_LIMITS = 10;

/** Peers take over from a proposer that is silent for about this long, and clients ask again. */
export const SLOW_MS = 50;

/**
 * A query in a turn. `TimeLimit.queries` fills in the other fields.
 *
 * @internal
 */
export interface TimedQuery {
  readonly call: Call;
  /** Its answer as JSON. */
  text: string | null;
  /** What it has thrown, or why it was refused. */
  failure: { readonly error: unknown } | null;
  tookMs: number;
}

/**
 * Limits the time of a state machine's calls, and remembers those that exceed it. Otherwise a client's retries would
 * block a node for good.
 *
 * @internal
 */
export class TimeLimit {
  readonly #overlong = new Map<string, Readonly<{ text: string; untilMs: number; forMs: number }>>();
  readonly #strikes = new Map<string, Readonly<{ count: number; atMs: number }>>();

  /** The latest slow call, and the total time of slow calls since `takeCauseOf`, for the host's report of a pause. */
  #slow: { readonly name: string; readonly tookMs: number } | null = null;

  constructor(private readonly node: RuntimeNode) {}

  get #limitMs(): number {
    return this.node.state.program?.timeLimitMs ?? 0;
  }

  /**
   * Calls `code`, and returns how long that took, in milliseconds; `Infinity` if it was interrupted at the limit, in
   * which case no `catch` or `finally` in it has run. If the host was paused meanwhile, `code` is called again, so it
   * must begin by discarding what it has done.
   */
  run(limitMs: number, code: (elapsedMs: () => number) => void): number {
    const { callGuard, runWithin } = this.node.options;
    if (runWithin === undefined) return (code(() => 0), 0);
    const tookMs = runWithin(limitMs, code);
    if (tookMs !== null) return tookMs;
    callGuard?.repeats?.();
    return runWithin(limitMs, code) ?? Infinity;
  }

  /**
   * Runs queries under one timeout and one announcement to the `CallGuard`, which cost more than most queries. Returns
   * how many have run: the first query, and the following ones that could start within `sliceMs`.
   */
  queries<Query extends TimedQuery>(
    queries: readonly Query[],
    answer: (query: Query) => string | null,
    sliceMs: number,
  ): number {
    const { callGuard } = this.node.options;
    const known = this.knownRefusal(queries[0]!.call);
    if (known !== null) {
      queries[0]!.failure = { error: new RefusalError(known) };
      return 1;
    }
    const limitMs = this.#limitMs + (queries.length > 1 ? sliceMs : 0);
    callGuard?.announce("query", queries.map(({ call }) => call.text), limitMs);
    const startsMs = [0];
    let finished = 0;
    const totalMs = this.run(limitMs, (elapsedMs) => {
      // `run` calls this function again if the host was paused, so discard the first attempt.
      startsMs.length = 1;
      finished = 0;
      for (const query of queries) {
        callGuard?.starts("query", query.call.text);
        query.failure = null;
        try {
          query.text = answer(query);
        } catch (error) {
          query.failure = { error };
        }
        const next = queries[++finished];
        if (next === undefined || callGuard?.isOnTrial || this.knownRefusal(next.call) !== null) return;
        const atMs = elapsedMs();
        if (atMs >= sliceMs) return;
        startsMs.push(atMs);
      }
    });
    for (let at = 0; at < startsMs.length; at++) {
      const query = queries[at]!;
      const tookMs = (startsMs[at + 1] ?? totalMs) - startsMs[at]!;
      if (tookMs >= SLOW_MS) this.noteSlow(query.call, tookMs);
      if (at >= finished) query.failure = { error: new RefusalError(this.refuse(query.call)) };
      query.tookMs = Math.min(tookMs, this.#limitMs);
    }
    return startsMs.length;
  }

  noteSlow(call: Call, measuredMs: number): void {
    const tookMs = Math.min(measuredMs, this.#limitMs);
    this.#slow = { name: titleOf(call), tookMs: tookMs + (this.#slow?.tookMs ?? 0) };
  }

  /** Returns and forgets the name of the latest slow call, if slow calls explain a pause of this length. */
  takeCauseOf(pausedMs: number): string | null {
    const slow = this.#slow;
    this.#slow = null;
    return slow !== null && 2 * slow.tookMs >= pausedMs ? slow.name : null;
  }

  /** Returns the reason for the client if this call has lately exceeded the limit or crashed, or is suspended. */
  knownRefusal(call: Call): Refusal | null {
    const fatal = this.node.options.callGuard?.refusalOf(kindOf(call), call.text) ?? null;
    // The guard suspends only what it refuses, and every strike comes with an overlong call.
    if (fatal !== null || this.#overlong.size === 0) return fatal;
    const known = this.#overlong.get(this.#idOf(call));
    if (known !== undefined && this.node.env.now() < known.untilMs) return { code: "overlong", text: known.text };
    return this.isSuspended(call) ? { code: "overlong", text: this.#suspension(titleOf(call)) } : null;
  }

  /**
   * Returns whether all calls with this name are refused. If only identical calls were, a stream of overlong calls with
   * different arguments would leave the nodes no time for anything else.
   */
  isSuspended(call: Call): boolean {
    if (this.node.options.callGuard?.isSuspended(kindOf(call), call.text)) return true;
    // The title needs the whole call parsed, so it is computed only while some name is suspended.
    return this.#strikes.size > 0 && this.suspended.some((title) => title === titleOf(call));
  }

  /** The kinds and names of the calls that are suspended now. */
  get suspended(): string[] {
    const sinceMs = this.node.env.now() - SUSPENDED_LIMITS * this.#limitMs;
    return [...this.#strikes].filter(([, { count, atMs }]) => count >= STRIKES && atMs > sinceMs).map(([name]) => name);
  }

  #suspension(name: string): string {
    const seconds = SUSPENDED_LIMITS * this.#limitMs / 1000;
    return `${name} keeps exceeding timeLimitMs, so it is suspended for ${seconds} s: ` +
      "try again later, and check it for an endless loop";
  }

  /**
   * Returns the refusal of a call that the time limit has just interrupted. Its client may be asking the peers by now,
   * so they are informed too.
   */
  refuse(call: Call, timer?: string): Refusal {
    const index = this.node.state.indexes?.takeInterrupted();
    // The call was interrupted while it was bringing an index up to date with items that other calls have written, so
    // the timeout does not count against it.
    if (index) return REFUSALS.unavailable(`the index ${index.name} is behind: try again later, and see paxos status`);
    const name = titleOf(call);
    const { text } = REFUSALS.overlong(name, this.#limitMs);
    // Maintenance is never suspended. `MigrationFailures` and `Maintenance` log the failure, and decide when to try
    // again.
    if (call.kind === "maintenance") return { code: "overlong", text };
    const isRetry = timer !== undefined && this.#overlong.has(timer);
    // `remember` ignores an ID that is still refused, so a timer's second try needs a new ID to count as a strike.
    const id = isRetry ? `${timer} again` : timer ?? this.#idOf(call);
    const overlong = { id, name, text };
    // Add the limit, because the node's clock was frozen during the call.
    this.remember(overlong, this.node.env.now() + this.#limitMs);
    sendToPeers(this.node, { type: "overlong", instanceNumber: this.node.instanceNumber, overlong });
    // A short pause of the process, or a pause of the whole VM, looks like a slow call, and a timer has no client that
    // would retry it. The timer is therefore deferred for one more try. Running it again at once would outlast its
    // reservation, and the peers would start it too.
    const isDeferred = !isRetry && id.startsWith(TIMER_PREFIX) &&
      !this.isSuspended(call);
    return { code: isDeferred ? "unavailable" : "overlong", text };
  }

  /** Logs an overlong call, and refuses it for a while. */
  remember({ id, name, text }: Overlong, nowMs: number = this.node.env.now()): void {
    const known = this.#overlong.get(id);
    const last = this.#strikes.get(name);
    if (known !== undefined && nowMs < known.untilMs) return;
    const forMs = known === undefined ? MIN_REFUSED_MS : Math.min(2 * known.forMs, MAX_REFUSED_MS);
    setBounded(this.#overlong, id, { text, untilMs: nowMs + forMs, forMs }, MAX_REMEMBERED);
    const count = last !== undefined && nowMs - last.atMs < 2 * SUSPENDED_LIMITS * this.#limitMs ? last.count + 1 : 1;
    setBounded(this.#strikes, name, { count, atMs: nowMs }, MAX_REMEMBERED);
    const consequence = id.startsWith(TIMER_PREFIX) ? "" : `. The same call is refused for ${forMs / 1000} s`;
    this.node.out.put({ kind: "trouble", code: "overlong_call", reason: text, text: text + consequence });
    if (count >= STRIKES) this.node.out.put({ kind: "trouble", text: this.#suspension(name) });
  }

  #idOf(call: Call): string {
    return `${kindOf(call)} ${call.text.length} ${fnv1a(call.text)}`;
  }
}

/** Timers and maintenance are limited and reported as commands. */
function kindOf({ kind }: Call): "command" | "query" {
  return kind === "query" ? kind : "command";
}

function titleOf(call: Call): string {
  return `the ${kindOf(call)} ${nameOf(call)}`;
}

/** Broadcasts news about a call. */
export function sendToPeers(node: RuntimeNode, message: SlowRunMessage | OverlongMessage): void {
  for (const peer of node.peers) node.out.send(peer, message);
}
