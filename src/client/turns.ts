// Asks one node after the other, without giving up on the silent ones. The first definite answer wins.
import type { ClientResponse, RedirectedResult } from "../node/requests.ts";
import { platform } from "../platform/platform.ts";
import type { Exchange, Question } from "./exchange.ts";
import { workOf } from "./pace.ts";

/** How long to wait for a better answer after a doubtful one, in milliseconds. */
export const DOUBT_MS = 1000;

/** The value of an answer. */
export interface Judgement<T> {
  /** Its meaning. */
  readonly says: T;
  /**
   * `final`: no other answer is needed. `doubtful`: another node may know more. `refusal`: this node refuses, but another one may accept.
   */
  readonly weight: "final" | "doubtful" | "refusal";
}

/** The best answer. */
export interface Found<T> extends Judgement<T> {
  /** The node that gave it. */
  readonly node: string;
  /** Whether every node that was asked has refused. Then no node is still working on the request. */
  readonly allRefused: boolean;
}

/** The nodes to ask, and how long to wait. */
export interface TurnOptions {
  /** The nodes, in the order in which to ask them. */
  readonly nodes: readonly string[];
  /** How long to wait in total, in milliseconds. */
  readonly timeoutMs: number;
  /** Ends the wait. */
  readonly signal?: AbortSignal;
  /** Called when a node names a master. The master is asked next. */
  readonly redirected: (master: RedirectedResult) => void;
}

/** Returns the best answer: a final one, then a doubtful one, then a refusal; `null` if there is none in time. */
export function askInTurn<T>(
  exchange: Exchange,
  question: Question,
  { nodes, timeoutMs, signal, redirected }: TurnOptions,
  judge: (answer: ClientResponse) => Judgement<T>,
): Promise<Found<T> | null> {
  const deadlineMs = performance.now() + timeoutMs;
  const enough = new AbortController();
  const asked = new Set<string>();
  const silent = new Set<string>();
  const refused = new Set<string>();
  const answered = new Set<string>();
  let best: Found<T> | null = null;
  let stopNextTimer = () => {};
  let stopDoubtTimer: (() => void) | undefined;
  /** The nodes that have redirected the request in this turn. */
  const redirecting = new Set<string>();
  let lastAsked = "";

  return new Promise((resolve, reject) => {
    const finish = () => {
      stopNextTimer();
      stopDoubtTimer?.();
      signal?.removeEventListener("abort", finish);
      resolve(best && { ...best, allRefused: refused.size === asked.size });
      // Without a reason, this would make an exception with a stack for each call.
      enough.abort("answered");
    };
    const ask = (node: string) => {
      if (silent.has(node) || answered.has(node)) return;
      lastAsked = node;
      asked.add(node);
      silent.add(node);
      exchange.ask(node, question, { timeoutMs: deadlineMs - performance.now(), signal: enough.signal })
        .then((answer) => take(node, answer)).catch((error) => {
          reject(error);
          finish();
        });
    };
    const take = (node: string, answer: ClientResponse | null) => {
      silent.delete(node);
      if (enough.signal.aborted) return;
      // The time is up for all of them.
      if (answer === null) {
        // A watch is not answered while nothing changes.
        const isLate = question.operation !== "watch" && !signal?.aborted;
        for (const name of isLate ? [node, ...silent] : []) exchange.pace.unanswered(name);
        return finish();
      }
      if (answer.result === "redirected" && !answered.has(answer.master)) {
        redirected(answer);
        redirecting.add(node);
        // If two nodes each name the other as master, do not ask them in a tight loop.
        if (redirecting.has(answer.master)) return;
        ask(answer.master);
        return awaitTurn();
      }
      const found = { ...judge(answer), node: answer.node, allRefused: false };
      answered.add(node);
      if (found.weight === "refusal") refused.add(node);
      if (best === null || found.weight === "final" || (best.weight === "refusal" && found.weight === "doubtful")) {
        best = found;
      }
      if (found.weight === "final" || nodes.every((name) => answered.has(name))) return finish();
      if (found.weight === "doubtful") stopDoubtTimer ??= platform.startTimer(DOUBT_MS, finish);
      askNext();
    };
    /** Ask a node again that has named a master, because the master may have changed. */
    const askNext = () => {
      redirecting.clear();
      const next = nodes.find((node) => !asked.has(node)) ??
        nodes.find((node) => !silent.has(node) && !answered.has(node));
      if (next !== undefined) ask(next);
      awaitTurn();
    };
    const awaitTurn = () => {
      stopNextTimer();
      const work = silent.has(lastAsked) ? workOf(question) : "nothing";
      const delayMs = exchange.pace.turnMs(lastAsked, work, deadlineMs - performance.now());
      stopNextTimer = platform.startTimer(delayMs, askNext);
    };
    // Node.js 20.0 has no `AbortSignal.any`.
    signal?.addEventListener("abort", finish);
    if (signal?.aborted) finish();
    else askNext();
  });
}
