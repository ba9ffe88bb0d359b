// Hedged requests: tries one node after another while earlier requests stay open. The first final response wins.
import type { ClientResponse, RedirectedResult } from "../../protocol/requests.ts";
import type { ProposeOutcome } from "../api/outcomes.ts";
import { codeOf, isDenial, type Judge, noAnswer, type Verdict } from "./answers.ts";
import { pause } from "./call_timers.ts";
import type { Caller, Exchange, Pending, Question } from "./exchange.ts";
import { isLongPoll, workOf } from "./timing.ts";
import { Upload } from "./upload.ts";

/** How long to wait for a final response after an inconclusive one. */
const GRACE_MS = 1000;
/** A node renews its budget for large answers this often. A few values of 1 MB are enough to use it up. */
const BUDGET_MS = 50;

/** The most conclusive response received. */
export interface BestResponse<T> extends Pick<Verdict<T>, "kind" | "value"> {
  readonly node: string;
  /** Whether every node that was asked has refused. Then no node is still working on the request. */
  readonly allRefused: boolean;
}

export interface FailoverOptions {
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
  /** The size of the question, if it is a large write. */
  readonly largeBytes?: number;
  /** Called at `atMs` if the call is still waiting. */
  readonly ifSlow?: { readonly atMs: number; run(): void };
}

export interface FailoverListener {
  /** Called before the target of a redirect is contacted. */
  redirected(redirect: RedirectedResult): void;
  ended(question: Question, askedFirst: string | undefined, best: BestResponse<unknown> | null): void;
}

/** How far a node that was asked has got. One that has redirected may be asked again. */
type NodeState = "in_flight" | "redirected" | "refused" | "answered";

/** One call. It prefers a final response to an inconclusive one, and that to a refusal. */
export class Failover<T> implements Caller {
  readonly copies: Pending[] = [];
  readonly isUpload: boolean;
  readonly #upload: Upload | null;
  readonly #states = new Map<string, NodeState>();
  #resolve!: (best: BestResponse<T> | null | Promise<BestResponse<T> | null>) => void;
  #reject!: (error: unknown) => void;
  #best: Omit<BestResponse<T>, "allRefused"> | null = null;
  #isThrottled = false;
  #isDone = false;
  /** Nodes that have redirected the request since the last failover. */
  #redirecting: string[] = [];
  #lastAsked = "";
  #lastRetried = "";
  #hasTimers = false;
  /** Set while the next failover is scheduled. */
  #stopNextTimer: (() => void) | undefined;
  #stopGraceTimer: (() => void) | undefined;
  #stopSlowTimer: (() => void) | undefined;
  #abort: (() => void) | undefined;

  /** `nodes` are asked in their order. */
  constructor(
    private readonly exchange: Exchange,
    private readonly nodes: readonly string[],
    private readonly question: Question,
    readonly deadlineMs: number,
    private readonly judge: Judge<T>,
    private readonly options: FailoverOptions = {},
    private readonly listener?: FailoverListener,
  ) {
    this.#upload = options.largeBytes ? new Upload(exchange, options.largeBytes, this) : null;
    this.isUpload = this.#upload !== null;
  }

  /** Resolves with `null` if no node responds in time. */
  run(): Promise<BestResponse<T> | null> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      const { signal } = this.options;
      signal?.addEventListener("abort", this.#abort = () => this.#finish());
      if (signal?.aborted || this.nodes.length === 0) this.#finish();
      else this.#ask(this.#lastRetried = this.nodes[0]!);
    });
  }

  startTimers(sentAtMs?: number): void {
    if (this.#hasTimers) return;
    this.#hasTimers = true;
    this.#scheduleNext(sentAtMs);
    const { ifSlow } = this.options;
    this.#stopSlowTimer = ifSlow &&
      this.exchange.timers.start(Math.max(ifSlow.atMs - performance.now(), 0), ifSlow.run);
  }

  failed(error: unknown): void {
    this.#reject(error);
    this.#finish(null);
  }

  answered(node: string, response: ClientResponse | null): void {
    if (this.#isDone) return;
    if (response === null) return this.#timeOut();
    this.#upload?.answered(node);
    if (response.result === "redirected" && !this.#hasAnswered(response.master)) return this.#follow(node, response);
    const { kind: judged, value, isClusterWide, graceMs } = this.judge(response);
    const kind = isDenial(response) ? "final" : judged;
    if (kind === "final") return this.#finish({ kind, value, node: response.node, allRefused: false });
    this.#states.set(node, kind === "refusal" ? "refused" : "answered");
    if (this.#best === null || (this.#best.kind === "refusal" && kind === "inconclusive")) {
      this.#best = { kind, value, node: response.node };
    }
    const isThrottled = codeOf(response) === "over_budget";
    this.#isThrottled ||= isThrottled;
    if (this.nodes.every((node) => this.#hasAnswered(node))) return this.#finish();
    // Asking a node that is down would turn this definite refusal into an unknown outcome.
    if (isClusterWide && this.#haveAllRefused()) return this.#finish();
    // The other nodes may be down, and a throttled one will soon have budget again.
    if (isThrottled) this.#finishAfter(2 * BUDGET_MS);
    else if (graceMs !== undefined) this.#finishAfter(graceMs);
    else if (kind === "inconclusive") {
      // Opening a session must leave time for its update.
      const maxMs = this.question.operation === "open" ? (this.deadlineMs - performance.now()) / 4 : Infinity;
      this.#finishAfter(Math.min(GRACE_MS, maxMs));
    }
    this.startTimers();
    this.#askNext();
  }

  #hasAnswered(node: string): boolean {
    return this.#states.get(node) === "refused" || this.#states.get(node) === "answered";
  }

  #haveAllRefused(): boolean {
    return [...this.#states.values()].every((state) => state === "refused");
  }

  #ask(node: string): void {
    if ((this.#states.get(node) ?? "redirected") !== "redirected") return;
    this.#lastAsked = node;
    this.#states.set(node, "in_flight");
    if (this.#upload === null) return this.exchange.start(node, this.question, this);
    this.#upload.start(node, this.question).then((isPostponed) => {
      if (!isPostponed) return;
      this.#states.set(node, "redirected");
      this.#scheduleNext();
    }, (error) => this.failed(error));
  }

  #follow(node: string, redirect: RedirectedResult): void {
    this.#states.set(node, "redirected");
    this.listener?.redirected(redirect);
    this.#redirecting.push(node);
    this.startTimers();
    // If two nodes each name the other as master, do not ask them in a tight loop.
    if (!this.#redirecting.includes(redirect.master)) this.#ask(redirect.master);
    else if (this.#stopNextTimer !== undefined) return;
    this.#scheduleNext();
  }

  /** Tries a new node, or else retries one that redirected, because the master may have changed. */
  #askNext(): void {
    const { nodes } = this;
    this.#redirecting = [];
    this.#stopNextTimer?.();
    this.#stopNextTimer = undefined;
    // A node that postpones a large write names no other node to try, so retry the nodes round-robin.
    const turn = this.isUpload ? nodes.indexOf(this.#lastRetried) + 1 : 0;
    const next = nodes.find((node) => !this.#states.has(node)) ??
      [...nodes.slice(turn), ...nodes].find((node) => this.#states.get(node) === "redirected");
    if (next !== undefined) this.#ask(this.#lastRetried = next);
    // With no node left to try, only a response can change anything, unless a copy waits for another to stall.
    else if (!this.isUpload || performance.now() >= this.deadlineMs) return;
    this.#scheduleNext();
  }

  #scheduleNext(fromMs: number = performance.now()): void {
    if (this.#isDone) return;
    const { timing, timers } = this.exchange;
    const work = this.#states.get(this.#lastAsked) === "in_flight" ? workOf(this.question) : "nothing";
    const delayMs = timing.failoverDelayMs(this.#lastAsked, work, this.deadlineMs - fromMs, this.options.largeBytes);
    this.#stopNextTimer?.();
    const restMs = Math.max(delayMs - (performance.now() - fromMs), 0);
    this.#stopNextTimer = timers.start(restMs, () => this.#askNextUnlessWorking());
  }

  #askNextUnlessWorking(): void {
    const { timing, timers } = this.exchange;
    const patienceMs = Math.max(...this.copies.map((copy) => timing.patienceMs(copy, this.deadlineMs, "failover")));
    if (patienceMs > 0) {
      return void (this.#stopNextTimer = timers.start(patienceMs, () => this.#askNextUnlessWorking()));
    }
    if (this.#upload === null) return this.#askNext();
    let isWanted = true;
    this.#stopNextTimer = () => isWanted = false;
    this.#upload.isUnderWay().then((isUnderWay) => isWanted && (isUnderWay ? this.#scheduleNext() : this.#askNext()));
  }

  /** Only the first such limit counts. It is extended while a large response arrives. */
  #finishAfter(graceMs: number): void {
    this.#stopGraceTimer ??= this.exchange.timers.start(graceMs, () => {
      this.#stopGraceTimer = undefined;
      if (this.copies.some((copy) => copy.transport.isDownloading?.(copy))) this.#finishAfter(graceMs);
      else this.#finish();
    });
  }

  /** All requests share one deadline, so one timeout ends the call. */
  #timeOut(): void {
    // A long poll's silence does not count against a node, because it is not answered while nothing changes.
    for (const [node, state] of isLongPoll(this.question) ? [] : this.#states) {
      if (state === "in_flight") this.exchange.timing.unanswered(node);
    }
    this.#finish();
  }

  #finish(best: BestResponse<T> | null = this.#bestSoFar()): void {
    if (this.#isDone) return;
    const { exchange, nodes, question, deadlineMs, judge, options, listener } = this;
    this.#isDone = true;
    this.#upload?.end();
    this.#stopNextTimer?.();
    this.#stopGraceTimer?.();
    this.#stopSlowTimer?.();
    options.signal?.removeEventListener("abort", this.#abort!);
    while (this.copies.length > 0) this.copies[0]!.finish(null);
    listener?.ended(question, nodes[0], best);
    const mayRepeat = this.#isThrottled && best?.kind === "refusal" && deadlineMs - performance.now() >= 4 * BUDGET_MS;
    if (!mayRepeat) return this.#resolve(best);
    const repeat = new Failover(exchange, nodes, question, deadlineMs, judge, options, listener);
    this.#resolve(pause(BUDGET_MS * (1 + Math.random())).then(() => repeat.run()));
  }

  #bestSoFar(): BestResponse<T> | null {
    if (this.#best !== null) return { ...this.#best, allRefused: this.#haveAllRefused() };
    const timeout = this.#upload?.explainTimeout();
    return timeout ? { ...this.judge(timeout), node: timeout.node, allRefused: false } : null;
  }
}

/**
 * Returns the outcome of a write. A refusal is final only if every contacted node has refused. `caveat` says what may
 * still happen otherwise.
 */
export function outcomeOf(
  found: BestResponse<ProposeOutcome> | null,
  nodes: readonly string[],
  timeoutMs: number,
  caveat: string,
): ProposeOutcome {
  if (found === null) return { outcome: "unknown", reason: `${noAnswer(nodes, timeoutMs)}; ${caveat}`, node: null };
  if (found.kind !== "refusal" || found.allRefused || found.value.outcome === "chosen") return found.value;
  const reason = `node ${found.node} refused: ${found.value.reason}; not every node answered, so ${caveat}`;
  return { outcome: "unknown", reason, node: null };
}
