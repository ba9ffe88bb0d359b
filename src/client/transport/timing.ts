// How long a request may take, and when it is retransmitted or sent to another node.
import { Call, isQuery } from "../../machine/run/call.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import { jsonBytes, MAX_UNIT_BYTES } from "../../store/limits.ts";
import { DEFAULT_TIMEOUT_MS } from "../api/options.ts";

/**
 * Long-poll timeout of a watch. The client then renews it, which also bounds the delay on a connection that has
 * silently died.
 */
export const WATCH_MS = 30_000;

/** The pause before a call of the store asks a starting cluster or a busy node again. */
export const BUSY_PAUSE_MS = 100;

export const MIN_RETRY_MS = 50;
/** Cap on the exponential backoff, unless the measured latency is higher. */
const MAX_RETRY_MS = 500;
/** Consecutive late responses that reset the latency estimate. Fewer are attributed to packet loss. */
const LATE_ANSWERS = 4;
/** Cap on a first sample that needed retransmission, since it may include the node's startup time. */
const MAX_GUESS_MS = 1000;

/**
 * The replication speed that is assumed for a write, 1 MB a second. Failover waits that much longer for a large one.
 */
const SIZE_PER_MS = 1000;

/** The share of a query's peak latency that remains after a quicker answer. */
const PEAK_DECAY = 7 / 8;
/** How long a node that has answered a ping gets for the first call of a query: the recommended time limit. */
const FIRST_QUERY_MS = 1000;
export const MAX_QUERY_NAMES = 1000;

/** The quorum operation that a node performs before it responds. */
export type Work = "nothing" | "read" | "write";

/** Round trips per request without a master, including the client's own. */
const ROUND_TRIPS: Readonly<Record<Work, number>> = { nothing: 1, read: 2, write: 3 };

export function workOf(
  { operation, local, reach }: Pick<ClientRequest, "operation"> & { local?: boolean; reach?: boolean },
): Work {
  if (operation === "propose" || operation === "remove") return "write";
  return local === false || reach === true || operation === "leases" ? "read" : "nothing";
}

/** Returns whether the node stays silent until something changes. */
export function isLongPoll(
  { operation, timeoutMs, after }: Pick<ClientRequest, "operation"> & { timeoutMs?: number; after?: unknown },
): boolean {
  if (operation === "get") return after !== undefined;
  return operation === "watch" || (operation === "changes" && timeoutMs !== 0);
}

/** Returns the name of the query that a request runs, if any. */
export function queryNameOf(
  request: Pick<ClientRequest, "operation"> & { key?: string; batch?: unknown },
): string | undefined {
  if (request.operation !== "get") return undefined;
  if (request.batch !== undefined) return ".batch";
  return isQuery(request.key ?? "") ? new Call("query", request.key!).name : undefined;
}

/** Smoothed latency and its variation for one kind of request. Source: RFC 6298, section 2. */
class Estimate {
  #smoothedMs: number;
  #variationMs = 0;
  #isGuess: boolean;
  #lateMs: number[] = [];

  constructor(tookMs: number, wasResent: boolean) {
    this.#smoothedMs = wasResent ? Math.min(tookMs, MAX_GUESS_MS) : tookMs;
    this.#isGuess = wasResent;
  }

  /** The retransmission timeout. */
  get timeoutMs(): number {
    return this.#smoothedMs + Math.max(4 * this.#variationMs, this.#smoothedMs / 2);
  }

  add(tookMs: number, wasResent: boolean): void {
    if (wasResent) {
      // The response may belong to any transmission (Karn), so this sample is only an upper bound.
      if (this.#lateMs.push(tookMs) === LATE_ANSWERS) this.#reset(Math.min(...this.#lateMs), true);
    } else if (this.#isGuess) this.#reset(tookMs, false);
    else {
      this.#variationMs += (Math.abs(tookMs - this.#smoothedMs) - this.#variationMs) / 4;
      this.#smoothedMs += (tookMs - this.#smoothedMs) / 8;
      this.#lateMs.length = 0;
    }
  }

  #reset(smoothedMs: number, isGuess: boolean): void {
    this.#smoothedMs = smoothedMs;
    this.#variationMs = 0;
    this.#isGuess = isGuess;
    this.#lateMs.length = 0;
  }
}

type OpenRequest = Readonly<{ node: string; query: string | undefined; beganMs: number }>;
type Estimates = Partial<Record<Work, Estimate>>;

/** Derives retransmission and failover delays from each node's measured latency. */
export class RetryTiming {
  readonly #byNode = new Map<string, Estimates>();
  /** Estimates for the node that responded last, used as defaults for unmeasured nodes. */
  #latest: Estimates = {};
  /** Nodes that have not responded since a request to them timed out. */
  readonly #timedOut = new Set<string>();
  /** The recent peak latency of each query, including its wait for a turn. */
  readonly #peakMs = new Map<string | undefined, number>();
  /** When each node has last answered a request that needs no quorum, and a query. */
  readonly #pingedAtMs = new Map<string, number>();
  readonly #queriedAtMs = new Map<string, number>();

  /** Records a latency sample. `tookMs` is measured from the first transmission. */
  answered(node: string, work: Work, response: ClientResponse, tookMs: number, wasResent: boolean): void {
    const { result } = response;
    this.#timedOut.delete(node);
    if (work === "nothing") this.#pingedAtMs.set(node, performance.now());
    // Long polls and timeouts do not measure latency.
    if (result === "updates" || result === "changes" || result === "gap") return;
    if (result === "proposed" && response.outcome === "unknown") return;
    if (result === "status" && response.peers.some(({ answers }) => answers === false)) return;
    const done = result === "redirected" || result === "refused" ? "nothing" : work;
    const estimates = this.#latest = this.#byNode.get(node) ?? {};
    this.#byNode.set(node, estimates);
    if (estimates[done] === undefined) estimates[done] = new Estimate(tookMs, wasResent);
    else estimates[done].add(tookMs, wasResent);
  }

  /** Returns `undefined` until the query has had an answer. */
  peakMsOf(query: string | undefined): number | undefined {
    return this.#peakMs.get(query);
  }

  queryAnswered(node: string, name: string, tookMs: number): void {
    this.#queriedAtMs.set(node, performance.now());
    if (this.#peakMs.size > MAX_QUERY_NAMES) this.#peakMs.clear();
    this.#peakMs.set(name, Math.max(tookMs, PEAK_DECAY * (this.#peakMs.get(name) ?? 0)));
  }

  /**
   * Returns how much longer a query may be merely slow. A node that runs one is as silent as a dead one, so only
   * earlier answers can tell. Ask again after that time, because the answers from a queue keep raising the peak.
   */
  patienceMs({ node, query, beganMs }: OpenRequest, deadlineMs: number, before: "retry" | "failover"): number {
    if (query === undefined || this.#timedOut.has(node)) return 0;
    const isAlive = before === "failover" && (this.#pingedAtMs.get(node) ?? -Infinity) > beganMs;
    const peakMs = this.peakMsOf(query);
    const runMs = 1.5 * (peakMs ?? 0);
    const usualMs = peakMs === undefined && isAlive
      ? FIRST_QUERY_MS
      : runMs + (before === "retry" ? 1 : 2) * MIN_RETRY_MS;
    // While the node answers other queries, this one is probably waiting behind them.
    const sinceMs = before === "retry" ? beganMs : Math.max(this.#queriedAtMs.get(node) ?? beganMs, beganMs);
    // Another node needs time to run it too.
    const latestMs = deadlineMs - Math.max((deadlineMs - beganMs) / 2, runMs);
    return Math.floor(Math.min(sinceMs + usualMs, latestMs) - performance.now());
  }

  /** Records that a request timed out. */
  unanswered(node: string): void {
    this.#timedOut.add(node);
  }

  /** Returns the backoff after `attempts` transmissions. `capMs` limits a delay derived from measured latency. */
  retryDelayMs(node: string, work: Work, attempts = 1, capMs = Infinity): number {
    const own = this.#byNode.get(node) ?? {};
    const roundTripMs = (own.nothing ?? this.#latest.nothing)?.timeoutMs ?? 0;
    const estimateMs = (own[work] ?? this.#latest[work])?.timeoutMs ?? ROUND_TRIPS[work] * roundTripMs;
    const firstMs = Math.max(estimateMs, MIN_RETRY_MS);
    return Math.min(firstMs * 2 ** (attempts - 1), Math.max(Math.min(firstMs, capMs), MAX_RETRY_MS));
  }

  /**
   * Returns the delay before the next node is tried. Two nodes proposing the same update would duel, so this node gets
   * time for two transmissions, but at most half of the remaining time. Latency is measured mostly on small requests,
   * so a write of `size` bytes gets time to replicate them too.
   */
  failoverDelayMs(node: string, work: Work, leftMs: number, size = 0): number {
    const usualMs = 2 * this.retryDelayMs(node, work) + (work === "write" ? Math.floor(size / SIZE_PER_MS) : 0);
    const failoverDelayMs = this.#timedOut.has(node) ? 0 : Math.min(usualMs, leftMs / 2);
    return Math.min(Math.max(failoverDelayMs, 2 * MIN_RETRY_MS), Math.max(leftMs, 0));
  }
}

/**
 * The size from which a write counts as large. A smaller one crosses a link of 5 Mbit/s before it would be
 * retransmitted.
 */
export const LARGE_BYTES = 30_000;
/**
 * At 5 Mbit/s, 1 MB takes up to 3 s to reach a node, if it is binary and encrypted, and twice that to reach the node's
 * peers.
 */
const SLOWEST_BYTES_PER_MS = 100;

/**
 * Returns the size of a large update, or of its value or steps, as JSON. For a small one it returns 0 without encoding
 * it.
 */
export function largeBytesOf(written: unknown): number {
  const bytes = MAX_UNIT_BYTES * unitsOf(written) < LARGE_BYTES ? 0 : jsonBytes(written);
  return bytes < LARGE_BYTES ? 0 : bytes;
}

/**
 * Counts the UTF-16 units in a value, down to the fields of an update's steps. The depth is limited because a caller
 * may pass a cycle.
 */
function unitsOf(value: unknown, depth = 3): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null || depth === 0) return 1;
  let units = 1;
  for (const item of Array.isArray(value) ? value : Object.values(value)) {
    units += 1 + (typeof item === "string" ? item.length : unitsOf(item, depth - 1));
  }
  return units;
}

/** Returns how long a healthy cluster on slow links may need for writes of this size. */
export function slowWriteMs(bytes: number): number {
  return bytes / SLOWEST_BYTES_PER_MS;
}

/** Returns the default timeout for writing a value or steps, in whole seconds because messages show it. */
export function writeTimeoutMs(written: unknown, largeBytes: number = largeBytesOf(written)): number {
  return DEFAULT_TIMEOUT_MS + 1000 * Math.floor(slowWriteMs(largeBytes) / 1000);
}
