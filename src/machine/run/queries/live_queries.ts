import { hashOfAnswer, isBehind, supersedes } from "../../../protocol/answer_order.ts";
import type { Call } from "../call.ts";
import { LAYOUT_KEY, MACHINE_PREFIX } from "../../machine_keys.ts";
import type { ReadSet } from "./read_set.ts";
import type { SeenAnswer } from "../../../protocol/requests.ts";
import { ReadIndex } from "./read_index.ts";
import type { RuntimeNode } from "../runtime_node.ts";
import type { QueryNews, QueryRun, QueryWaiter } from "./query_run.ts";

/** Minimum time between two rounds of query runs, so that the changes within it cause only one run of each query. */
const COALESCE_MS = 25;
/** How often a query runs if it has read the time, or has failed. */
const REVIEW_MS = 1000;
/** How long a query is kept without watchers, so that their next requests need no run. */
const LINGER_MS = 5000;
/**
 * No further query is admitted once the total weight (estimated bytes) reaches this. The total may still grow to twice
 * as much before a query is dropped.
 */
export const MAX_LIVE_WEIGHT = 32_000_000;
/** Roughly the bytes that a key or a range takes in the index, besides its text. */
const READ_WEIGHT = 250;

interface QueryWatcher {
  readonly seen: SeenAnswer;
  readonly wake: (news: QueryNews) => void;
}

interface LiveQuery {
  readonly id: string;
  readonly call: Call;
  readonly watchers: Set<QueryWatcher>;
  /** The last run, while nothing that it has read has changed. If it has failed, `hash` is `null`. */
  current: Readonly<{ run: QueryRun; hash: number | null; hasReadTime: boolean }> | null;
  isScheduled: boolean;
  weight: number;
  usedAtMs: number;
}

/**
 * Runs each watched query again when something that it has read changes. Equal queries of one token share their runs.
 * Nothing is saved or replicated: each request says what its client has seen, so any node can continue a watch.
 *
 * @internal
 */
export class LiveQueries {
  readonly #all = new Map<string, LiveQuery>();
  readonly #index = new ReadIndex<LiveQuery>();
  readonly #due = new Set<LiveQuery>();
  #weight = 0;
  #nextRoundAtMs = -Infinity;

  constructor(
    private readonly node: RuntimeNode,
    private readonly queries: { add(call: Call, waiter: QueryWaiter): void },
  ) {}

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /**
   * Calls `wake` once, with a later run whose answer differs. Returns a function that cancels the subscription, or
   * `null` if `wake` was called immediately.
   */
  subscribe(call: Call, watcher: QueryWatcher): (() => void) | null {
    const query = this.#open(call);
    if (query !== null) query.usedAtMs = this.node.env.now();
    const news = query && this.#newsFor(query, watcher);
    if (query === null || news !== null) {
      watcher.wake(news ?? "over_limit");
      return null;
    }
    query.watchers.add(watcher);
    if (query.current === null) this.#runSoon(query);
    return () => this.#remove(query, watcher);
  }

  /** Call this when the timer `live queries` expires. */
  runDue(): void {
    this.#nextRoundAtMs = this.node.env.now() + COALESCE_MS;
    for (const query of this.#due) {
      const isWaiting = (): boolean => query.watchers.size > 0 && !this.node.isOutvoted;
      this.queries.add(query.call, { kind: "live", isWaiting, done: (run) => this.#record(query, run) });
    }
    this.#due.clear();
  }

  /** Call this when the timer `live review` expires. */
  review(): void {
    const nowMs = this.node.env.now();
    for (const query of this.#all.values()) {
      const { current, watchers } = query;
      if (watchers.size === 0 && nowMs - query.usedAtMs >= LINGER_MS) this.#forget(query);
      else if (current?.hasReadTime || current?.hash === null) this.#invalidate(query);
      // This node may have caught up with a watcher, through instances that caused no run.
      else this.#notify(query);
    }
    if (this.#all.size > 0) this.node.out.setTimer("live review", REVIEW_MS);
  }

  #open(call: Call): LiveQuery | null {
    const id = `${call.token ?? ""} ${call.text}`;
    const known = this.#all.get(id);
    if (known !== undefined || this.#weight >= MAX_LIVE_WEIGHT) return known ?? null;
    if (this.isEmpty) this.node.out.setTimer("live review", REVIEW_MS);
    const query: LiveQuery = {
      id,
      call,
      watchers: new Set(),
      current: null,
      isScheduled: false,
      weight: 0,
      usedAtMs: 0,
    };
    this.#all.set(id, query);
    return query;
  }

  /** Invalidates the queries that have read this key. Call it for each changed row, and each changed index entry. */
  changed(key: string): void {
    if (this.isEmpty) return;
    // The header changes with a new version or a restore. The layout also changes with each page of a migration, which
    // alters no answer by itself.
    if (key === MACHINE_PREFIX) this.invalidateAll();
    else if (key !== LAYOUT_KEY) this.#index.readersOf(key).forEach((query) => this.#invalidate(query));
  }

  invalidateAll(): void {
    for (const query of this.#all.values()) this.#invalidate(query);
  }

  #invalidate(query: LiveQuery): void {
    query.current = null;
    this.#index.remove(query);
    if (query.watchers.size > 0) this.#runSoon(query);
  }

  /** Runs the query from a timer, so that it does not delay the answer to the command that has invalidated it. */
  #runSoon(query: LiveQuery): void {
    if (query.isScheduled) return;
    const { env, out } = this.node;
    if (this.#due.size === 0) out.setTimer("live queries", Math.max(this.#nextRoundAtMs - env.now(), 0));
    query.isScheduled = true;
    this.#due.add(query);
  }

  #record(query: LiveQuery, run: QueryRun | null): void {
    query.isScheduled = false;
    if (query.watchers.size === 0) return;
    if (run === null) return this.#forget(query, "unsure");
    const reads = run.reads!;
    query.current = { run, hash: run.failure ? null : hashOfAnswer(run.text), hasReadTime: reads.hasReadTime };
    this.#index.add(query, reads);
    this.#weigh(query, query.id.length + (run.text?.length ?? 0) + weightOf(reads));
    this.#notify(query);
    if (this.#weight > 2 * MAX_LIVE_WEIGHT) this.#forget(query);
  }

  #notify(query: LiveQuery): void {
    for (const watcher of query.watchers) {
      const news = this.#newsFor(query, watcher);
      if (news !== null) this.#wake(query, watcher, news);
    }
  }

  #newsFor({ current }: LiveQuery, { seen }: QueryWatcher): QueryNews | null {
    if (current === null || current.hash === seen.hash) return null;
    const { run, run: { ranAt }, hasReadTime } = current;
    if (supersedes(ranAt, seen.ranAt, hasReadTime)) return run;
    // The answers differ, but this node's is not the later one. If this node lags, the watcher waits for it to catch
    // up. If not, the client's answer came from a node with other code or another clock, and may be obsolete.
    return isBehind([this.node.instanceNumber, hasReadTime ? ranAt[1] : Infinity], seen.ranAt) ? null : "unsure";
  }

  #weigh(query: LiveQuery, weight: number): void {
    this.#weight += weight - query.weight;
    query.weight = weight;
  }

  #wake(query: LiveQuery, watcher: QueryWatcher, news: QueryNews): void {
    this.#remove(query, watcher);
    watcher.wake(news);
  }

  #remove(query: LiveQuery, watcher: QueryWatcher): void {
    query.watchers.delete(watcher);
    query.usedAtMs = this.node.env.now();
  }

  #forget(query: LiveQuery, news: QueryNews = "over_limit"): void {
    for (const watcher of query.watchers) this.#wake(query, watcher, news);
    this.#index.remove(query);
    this.#weigh(query, 0);
    this.#all.delete(query.id);
  }
}

function weightOf({ keys, ranges }: ReadSet): number {
  let weight = READ_WEIGHT * (1 + keys.size + ranges.length);
  for (const key of keys) weight += key.length;
  for (const { start, end } of ranges) weight += start.length + end.length;
  return weight;
}
