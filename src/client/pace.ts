// How long answers take, and so how long a client waits before it asks again or asks another node.
import type { ClientRequest, ClientResponse } from "../node/requests.ts";

/** The shortest pause before a request is resent, in milliseconds. */
const MIN_PAUSE_MS = 50;
/** Pauses double up to this, in milliseconds, unless answers are known to take longer. */
const MAX_PAUSE_MS = 500;
/** After so many late answers in a row, the node is slower than it was. Fewer are taken for lost datagrams. */
const LATE_ANSWERS = 4;
/** The most that the first answer counts for if it is late, in milliseconds. It may have waited for the node to start. */
const MAX_GUESS_MS = 1000;

/** What a node does before it answers. */
export type Work = "nothing" | "read" | "write";

/** How many round trips a request takes without a master, with that of the client. */
const ROUND_TRIPS: Readonly<Record<Work, number>> = { nothing: 1, read: 2, write: 3 };

/** Returns what a node does for this request. */
export function workOf(
  { operation, local, reach }: Pick<ClientRequest, "operation"> & { local?: boolean; reach?: boolean },
): Work {
  if (operation === "propose" || operation === "remove") return "write";
  return local === false || reach === true ? "read" : "nothing";
}

/** The usual time of one kind of answer, and how much it varies. Source: RFC 6298, section 2. */
class Estimate {
  #usualMs: number;
  #variationMs = 0;
  #isGuess: boolean;
  #lateMs: number[] = [];

  constructor(tookMs: number, wasResent: boolean) {
    this.#usualMs = wasResent ? Math.min(tookMs, MAX_GUESS_MS) : tookMs;
    this.#isGuess = wasResent;
  }

  /** After this time an answer is late. */
  get limitMs(): number {
    return this.#usualMs + Math.max(4 * this.#variationMs, this.#usualMs / 2);
  }

  add(tookMs: number, wasResent: boolean): void {
    if (wasResent) {
      // Nobody knows which copy was answered (Karn), so the time since the first one is only an upper bound.
      if (this.#lateMs.push(tookMs) === LATE_ANSWERS) this.#begin(Math.min(...this.#lateMs), true);
    } else if (this.#isGuess) this.#begin(tookMs, false);
    else {
      this.#variationMs += (Math.abs(tookMs - this.#usualMs) - this.#variationMs) / 4;
      this.#usualMs += (tookMs - this.#usualMs) / 8;
      this.#lateMs.length = 0;
    }
  }

  #begin(usualMs: number, isGuess: boolean): void {
    this.#usualMs = usualMs;
    this.#variationMs = 0;
    this.#isGuess = isGuess;
    this.#lateMs.length = 0;
  }
}

type Estimates = Partial<Record<Work, Estimate>>;

/** Measures the answers of each node. */
export class Pace {
  readonly #byNode = new Map<string, Estimates>();
  /** Those of the node that answered last. They stand in for what is not known of another node. */
  #latest: Estimates = {};
  /** Nodes that have let the time of a request run out, and have not answered since. */
  readonly #silent = new Set<string>();

  /** Call this with each answer. `tookMs` counts from the first copy of the request. */
  answered(node: string, work: Work, response: ClientResponse, tookMs: number, wasResent: boolean): void {
    this.#silent.delete(node);
    // These answers wait for an update or a deadline, which says nothing about the next one.
    if (response.result === "updates" || (response.result === "proposed" && response.outcome === "unknown")) return;
    const done = response.result === "redirected" || response.result === "refused" ? "nothing" : work;
    const estimates = this.#latest = this.#byNode.get(node) ?? {};
    this.#byNode.set(node, estimates);
    if (estimates[done] === undefined) estimates[done] = new Estimate(tookMs, wasResent);
    else estimates[done].add(tookMs, wasResent);
  }

  /** Call this when the time of a request has run out. */
  unanswered(node: string): void {
    this.#silent.add(node);
  }

  /** Returns how long to wait after a request has been sent so many times, in milliseconds. `mostMs` limits a measured pause. */
  pauseMs(node: string, work: Work, copies = 1, mostMs = Infinity): number {
    const own = this.#byNode.get(node) ?? {};
    const wayMs = (own.nothing ?? this.#latest.nothing)?.limitMs ?? 0;
    const firstMs = Math.max((own[work] ?? this.#latest[work])?.limitMs ?? ROUND_TRIPS[work] * wayMs, MIN_PAUSE_MS);
    return Math.min(firstMs * 2 ** (copies - 1), Math.max(Math.min(firstMs, mostMs), MAX_PAUSE_MS));
  }

  /**
   * Returns how long to wait before the next node is asked, in milliseconds. Two nodes that propose the same update hinder each other, so
   * this node gets the time for two copies. But half of what is left remains for the others.
   */
  turnMs(node: string, work: Work, leftMs: number): number {
    const turnMs = this.#silent.has(node) ? 0 : Math.min(2 * this.pauseMs(node, work), leftMs / 2);
    return Math.min(Math.max(turnMs, 2 * MIN_PAUSE_MS), Math.max(leftMs, 0));
  }
}
