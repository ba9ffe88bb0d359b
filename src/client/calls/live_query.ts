// Follows the answer of a query: one linearizable read, and then long polls that say which answer the client has.
// The client loads this module with its first live query.
import { Call, isQuery } from "../../machine/run/call.ts";
import { hashOfAnswer, isBehind } from "../../protocol/answer_order.ts";
import { BRIEF_STATUS, type ClientResponse, LIVE_CHECK, type SeenAnswer } from "../../protocol/requests.ts";
import { queryTooLong } from "../../store/limits.ts";
import { startSteadyTimer } from "../../system/platform/steady_timers.ts";
import { DEFAULT_TIMEOUT_MS, tokenIn, type WatchOptions } from "../api/options.ts";
import { FAILED_READ, type GetOutcome, WatchRefusedError } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { judgeStatus, kindOf, nodeTimeoutMs, refusedRead, type Verdict } from "../transport/answers.ts";
import type { BestResponse } from "../transport/failover.ts";
import { WATCH_MS } from "../transport/timing.ts";

/** Yields a query's answer, and each changed one. The next is fetched on demand, so a slow reader skips answers. */
export async function* watchQuery(
  router: Router,
  key: string,
  options: WatchOptions,
): AsyncGenerator<LiveAnswer, void, void> {
  const tooLong = queryTooLong(key);
  if (tooLong !== null) throw failure(tooLong, { kind: "argument" });
  let seen: AnswerCursor | null = null;
  while (true) {
    const found = await LiveAnswers.of(router).next(key, seen, options);
    if (found === null) return;
    if (found.outcome === "refused") {
      const error = failure(found.reason, { kind: kindOf(found), data: found.data });
      throw Object.defineProperty(error, FAILED_READ, { value: found });
    }
    seen = found.cursor;
    yield found;
  }
}

function failure(reason: string, details: Pick<WatchRefusedError, "kind" | "data">): WatchRefusedError {
  return Object.assign(new WatchRefusedError(`The query cannot be watched: ${reason}.`), details);
}

/** Returns whether a key that looks like a query is one. The store allows such keys too, even beside a machine. */
export async function namesQuery(router: Router, key: string, options: WatchOptions): Promise<boolean> {
  if (!isQuery(key) || !new Call("query", key).isSingle) return false;
  const { node, signal } = options;
  let asked = null;
  while (asked === null && !signal?.aborted && !router.exchange.closed) {
    const nodes = await router.candidates(node);
    asked = await router.ask(nodes, BRIEF_STATUS, performance.now() + WATCH_MS, judgeStatus, { signal });
  }
  if (asked?.value?.machine === undefined) return false;
  const found = await LiveAnswers.of(router).next(key, null, options);
  if (found?.outcome === "value") return true;
  // A token may have the right to the key, and none to queries.
  return found !== null && !found.denied && found.code !== "unknown_name";
}

const warned = new WeakSet<Router>();

/** `client.watch` promises every update, which a query does not have. So it can only point to the right call. */
export async function warnIfQuery(router: Router, key: string, options: WatchOptions): Promise<void> {
  if (warned.has(router) || !await namesQuery(router, key, options)) return;
  warned.add(router);
  console.warn(
    "paxos: client.watch was given a query as its key, and will not report its answers: " +
      "use client.connect(MACHINE).watch(NAME, ARGUMENT)",
  );
}

/** How soon a busy node is asked again, and how often the query is read while a node declines to watch it. */
const RETRY_MS = 1000;

/** Where a watch stands. */
export interface AnswerCursor extends SeenAnswer {
  /** The cluster of `ranAt`. Absent if the node has not said when the query ran, so that no poll can wait for it. */
  readonly clusterId: string | undefined;
}

export interface LiveAnswer {
  readonly outcome: "value";
  readonly value: string | null;
  readonly cursor: AnswerCursor;
}

type Refused = Extract<GetOutcome, { outcome: "refused" }>;
type Found = BestResponse<LiveAnswer | Refused> | null;
type Options = Pick<WatchOptions, "node" | "signal"> & { readonly declinedBy?: string | undefined };

interface SharedPoll {
  readonly seen: AnswerCursor;
  readonly found: Promise<Found>;
  readonly end: AbortController;
  callers: number;
}

const instances = new WeakMap<Router, LiveAnswers>();

/**
 * The live queries of one client. Callers that have the same answer share a long poll, so a web server needs one
 * request for all the viewers of a page.
 *
 * @internal
 */
export class LiveAnswers {
  readonly #polls = new Map<string, SharedPoll>();
  readonly #node: LiveNode;

  private constructor(private readonly router: Router) {
    this.#node = new LiveNode(router);
  }

  static of(router: Router): LiveAnswers {
    if (!instances.has(router)) instances.set(router, new LiveAnswers(router));
    return instances.get(router)!;
  }

  /**
   * Returns the first answer, or one that is later than `seen` and differs from it. Waits out whatever may pass, so a
   * refusal is final. Returns `null` once the signal aborts or the client closes.
   */
  async next(key: string, seen: AnswerCursor | null, options: Options): Promise<LiveAnswer | Refused | null> {
    const { exchange, tracker } = this.router;
    let readAtMs = seen !== null && seen.clusterId === undefined ? performance.now() + RETRY_MS : 0;
    let declinedBy: string | undefined;
    await this.router.candidates(options.node);
    while (!options.signal?.aborted && !exchange.closed) {
      if (seen?.clusterId !== undefined && seen.clusterId === tracker.id) {
        const found = await this.#poll(key, seen, { ...options, declinedBy });
        if (found?.value.outcome === "value") return found.value;
        if (found === null) continue;
        declinedBy = found.node;
        if (options.node === undefined) this.#node.check();
      }
      // A refusal may be that of one node's state or code. A linearizable read decides, and follows redirects.
      await this.#pauseUntil(readAtMs, options.signal);
      readAtMs = performance.now() + RETRY_MS;
      if (this.router.isStopping) break;
      const read = (await this.#read(key, options))?.value;
      if (read?.outcome === "refused" && isLasting(read)) return read;
      if (read?.outcome !== "value" || (seen !== null && isEarlier(read.cursor, seen))) continue;
      if (read.cursor.hash !== seen?.hash) return read;
      seen = read.cursor;
    }
    return null;
  }

  #read(key: string, options: Options): Promise<Found> {
    const timeoutMs = nodeTimeoutMs(DEFAULT_TIMEOUT_MS);
    const request = { operation: "get", key, local: false, timeoutMs, ...tokenIn(options) } as const;
    const nodes = options.node === undefined ? this.#node.candidates : [options.node];
    return this.router.ask(nodes, request, performance.now() + DEFAULT_TIMEOUT_MS, judge, options);
  }

  async #poll(key: string, seen: AnswerCursor, options: Options): Promise<Found> {
    const id = JSON.stringify([key, seen.clusterId, seen.hash, options.node, tokenIn(options)]);
    const open = this.#polls.get(id);
    // A poll from a later position is of no use: an HTTP client may have made that up.
    const poll = open?.end.signal.aborted === false && !isBehind(seen.ranAt, open.seen.ranAt)
      ? open
      : this.#start(id, key, seen, options);
    poll.callers++;
    try {
      const found = await untilAborted(poll.found, options.signal);
      // The answer may have changed and changed back before this caller joined.
      const isPast = found?.value.outcome === "value" && poll.seen !== seen && isEarlier(found.value.cursor, seen);
      return isPast ? null : found;
    } finally {
      if (--poll.callers === 0) poll.end.abort();
    }
  }

  #start(id: string, key: string, seen: AnswerCursor, options: Options): SharedPoll {
    const after = { ranAt: seen.ranAt, hash: seen.hash };
    const request = { operation: "get", key, local: true, after, timeoutMs: WATCH_MS, ...tokenIn(options) } as const;
    const untilMs = performance.now() + WATCH_MS;
    const asked = new Set<string>();
    const end = new AbortController();
    const found = new Promise<Found>((resolve, reject) => {
      // After a move, the earlier request stays open. A query that outlasts the checks would otherwise never finish.
      const ask = (node: string): void => {
        if (asked.has(node)) return;
        asked.add(node);
        // A node that passes its checks may still lack the capacity or the code for this query.
        const nodes = node === options.declinedBy && options.node === undefined ? this.#node.candidates : [node];
        this.router.ask(nodes, request, untilMs, judge, { signal: end.signal }).then(resolve, reject);
      };
      if (options.node === undefined) this.#node.follow(ask, end.signal);
      else ask(options.node);
    }).finally(() => this.#polls.get(id) === poll && this.#polls.delete(id));
    const poll: SharedPoll = { seen, found, end, callers: 0 };
    this.#polls.set(id, poll);
    return poll;
  }

  async #pauseUntil(atMs: number, signal: AbortSignal | undefined): Promise<void> {
    if (atMs <= performance.now()) return;
    let stopTimer = (): void => {};
    await untilAborted(
      new Promise<void>((wake) => stopTimer = startSteadyTimer(atMs - performance.now(), wake)),
      signal,
    );
    stopTimer();
  }
}

function judge(response: ClientResponse): Verdict<LiveAnswer | Refused> {
  if (response.result !== "value") {
    const verdict = refusedRead(response);
    // The other nodes may be down, so they must not hold up the next attempt.
    return isLasting(verdict.value) ? { graceMs: RETRY_MS, ...verdict } : { ...verdict, graceMs: RETRY_MS };
  }
  const { value, ranAt, nodeInstanceNumber, clusterId } = response;
  const cursor = { ranAt: ranAt ?? [nodeInstanceNumber, 0], hash: hashOfAnswer(value), clusterId: ranAt && clusterId };
  return { kind: "final", value: { outcome: "value", value, cursor } };
}

function isLasting(refused: Refused): boolean {
  return kindOf(refused) !== "unavailable" || refused.code === "tcp_blocked" || refused.code === "outdated_call";
}

function isEarlier(cursor: AnswerCursor, seen: AnswerCursor): boolean {
  return cursor.clusterId !== undefined && cursor.clusterId === seen.clusterId && isBehind(cursor.ranAt, seen.ranAt);
}

function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const abort = (): void => resolve(null);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    promise.then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}

/** The pause between two checks. */
const CHECK_MS = 2000;
/** How long only the chosen node is asked. It may be running a query, which a move would repeat. */
const PATIENCE_MS = 1000;

/**
 * Chooses the node that runs a client's live queries. Its silence means "unchanged" only while it is up, reaches a
 * quorum and has caught up. One linearizable read shows all three, for all the queries.
 *
 * @internal
 */
export class LiveNode {
  #name: string | undefined;
  readonly #followers = new Set<(node: string) => void>();
  #checkAtMs = performance.now() + CHECK_MS;
  #isChecking = false;
  #stopTimer = (): void => {};

  constructor(private readonly router: Router) {}

  /** All nodes, the chosen one first. */
  get candidates(): readonly string[] {
    const first = this.#name ?? this.#local;
    return this.router.nodes.candidates().toSorted((a, b) => Number(b === first) - Number(a === first));
  }

  get #local(): string | undefined {
    const { local } = this.router.exchange;
    return local?.isInTouch() ? local.name : undefined;
  }

  /** Calls `follower` with the chosen node, now and after each check, until the signal aborts. */
  follow(follower: (node: string) => void, signal: AbortSignal): void {
    if (this.#followers.add(follower).size === 1) this.#schedule();
    signal.addEventListener("abort", () => {
      this.#followers.delete(follower);
      if (this.#followers.size === 0) this.#stopTimer();
    });
    follower(this.#name ??= this.candidates[0]!);
  }

  /** Moves to the first node that proves to be current. `favorite` gets a head start. */
  async check(favorite?: string): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const current = (favorite && await this.#findCurrent([favorite], PATIENCE_MS)) ??
      await this.#findCurrent(this.candidates, LIVE_CHECK.timeoutMs);
    this.#isChecking = false;
    // Extra checks must not postpone the regular one, which returns to the local node.
    if (favorite !== undefined) this.#checkAtMs = performance.now() + CHECK_MS;
    this.#schedule();
    if (current === undefined) return;
    this.#name = current;
    for (const follower of this.#followers) follower(current);
  }

  #schedule(): void {
    this.#stopTimer();
    if (this.#followers.size === 0) return;
    const delayMs = Math.max(this.#checkAtMs - performance.now(), 0);
    this.#stopTimer = this.router.exchange.timers.start(delayMs, () => this.check(this.#local ?? this.#name));
  }

  async #findCurrent(nodes: readonly string[], timeoutMs: number): Promise<string | undefined> {
    // The polls themselves report errors such as a missing permission.
    const found = await this.router.ask(nodes, LIVE_CHECK, performance.now() + timeoutMs, judgeCheck).catch(() => null);
    return found?.kind === "final" ? found.node : undefined;
  }
}

function judgeCheck(response: ClientResponse): Verdict<null> {
  return { kind: response.result === "leases" ? "final" : "refusal", value: null };
}
