// Hedged requests: tries one node after another while earlier requests stay open. The first final response wins.
import type { ClientResponse, RedirectedResult } from "../../protocol/requests.ts";
import type { Exchange, Question } from "./exchange.ts";
import { largeBytesOf } from "./large_writes.ts";
import { isLongPoll, workOf } from "./retry_timing.ts";
import { isDenial, type Pending } from "./link.ts";
import { Upload } from "./upload.ts";

/** How long to wait for a final response after an inconclusive one. */
const GRACE_MS = 1000;

/** An interpreted response. */
export interface Verdict<T> {
  readonly value: T;
  /** `final` ends the call. After `inconclusive` or `refusal`, another node may know more or accept the request. */
  readonly kind: "final" | "inconclusive" | "refusal";
  /** Whether the other nodes would refuse for the same reason. */
  readonly isClusterWide?: boolean;
  /** How much longer to wait for a better response. By default, a refusal sets no limit. */
  readonly graceMs?: number;
}

/** The most conclusive response received. */
export interface BestResponse<T> extends Verdict<T> {
  readonly node: string;
  /** Whether every node that was asked has refused. Then no node is still working on the request. */
  readonly allRefused: boolean;
}

export interface FailoverOptions {
  /** The nodes, in the order in which to ask them. */
  readonly nodes: readonly string[];
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Called on a redirect, before its target is contacted. */
  readonly redirected: (master: RedirectedResult) => void;
}

/** How far a node that was asked has got. One that has redirected may be asked again. */
type NodeState = "in_flight" | "redirected" | "refused" | "answered";

/**
 * Prefers a final response to an inconclusive one, and that to a refusal. Returns `null` if no node responds in time.
 */
export function askWithFailover<T>(
  exchange: Exchange,
  request: Question,
  { nodes, timeoutMs, signal, redirected }: FailoverOptions,
  judge: (response: ClientResponse) => Verdict<T>,
): Promise<BestResponse<T> | null> {
  const deadlineMs = performance.now() + timeoutMs;
  const copies: Pending[] = [];
  const bytes = request.operation === "propose" ? largeBytesOf(request.update) : 0;
  const upload = bytes === 0 ? null : new Upload(exchange, bytes, timeoutMs, copies);
  let isDone = false;
  const states = new Map<string, NodeState>();
  const hasAnswered = (node: string) => states.get(node) === "refused" || states.get(node) === "answered";
  const allRefused = () => [...states.values()].every((state) => state === "refused");
  let best: BestResponse<T> | null = null;
  let stopNextTimer = () => {};
  let isScheduled = false;
  let stopGraceTimer: (() => void) | undefined;
  /** Nodes that have redirected the request since the last failover. */
  let redirecting: string[] = [];
  let lastAsked = "";
  let lastRetried = "";

  return new Promise((resolve, reject) => {
    const finish = () => {
      if (isDone) return;
      const timeout = best === null && upload?.explain();
      if (timeout) best = { ...judge(timeout), node: timeout.node, allRefused: false };
      upload?.end();
      stopNextTimer();
      stopGraceTimer?.();
      signal?.removeEventListener("abort", finish);
      resolve(best && { ...best, allRefused: best.kind === "refusal" && allRefused() });
      isDone = true;
      while (copies.length > 0) copies[0]!.finish(null);
    };
    const finishAfter = (graceMs: number): () => void =>
      exchange.timers.start(graceMs, () => {
        if (copies.some((copy) => exchange.downloads.isArriving(copy))) stopGraceTimer = finishAfter(graceMs);
        else finish();
      });
    const ask = (node: string) => {
      if ((states.get(node) ?? "redirected") !== "redirected") return;
      lastAsked = node;
      states.set(node, "in_flight");
      (upload?.ask(node, request) ?? exchange.ask(node, request, { timeoutMs: deadlineMs - performance.now(), copies }))
        .then((response) => onResponse(node, response)).catch((error) => {
          reject(error);
          finish();
        });
    };
    const onResponse = (node: string, response: ClientResponse | "later" | null) => {
      if (isDone) return;
      if (response === "later") {
        states.set(node, "redirected");
        return scheduleNext();
      }
      // All requests share one deadline, so one timeout ends the call.
      if (response === null) {
        // Do not count a long poll's silence against a node, because it is not answered while nothing changes.
        const isLate = !isLongPoll(request) && !signal?.aborted;
        for (const [name, state] of states) if (isLate && state === "in_flight") exchange.timing.unanswered(name);
        return finish();
      }
      if (response.result === "redirected" && !hasAnswered(response.master)) {
        states.set(node, "redirected");
        redirected(response);
        redirecting.push(node);
        // If two nodes each name the other as master, do not ask them in a tight loop.
        if (redirecting.includes(response.master)) return isScheduled ? undefined : scheduleNext();
        ask(response.master);
        return scheduleNext();
      }
      const found = { ...judge(response), node: response.node, allRefused: false };
      if (isDenial(response)) found.kind = "final";
      states.set(node, found.kind === "refusal" ? "refused" : "answered");
      if (best === null || found.kind === "final" || (best.kind === "refusal" && found.kind === "inconclusive")) {
        best = found;
      }
      if (found.kind === "final" || nodes.every(hasAnswered)) return finish();
      // Asking a node that is down would turn this definite refusal into an unknown outcome.
      if (found.isClusterWide && allRefused()) return finish();
      // Opening a session must leave time for its update.
      const graceMs = request.operation === "open" ? Math.min(GRACE_MS, timeoutMs / 4) : GRACE_MS;
      if (found.kind === "inconclusive" || found.graceMs !== undefined) {
        stopGraceTimer ??= finishAfter(found.graceMs ?? graceMs);
      }
      askNext();
    };
    /** Tries a new node, or else retries one that redirected, because the master may have changed. */
    const askNext = () => {
      redirecting = [];
      // A node that postpones a large write names no other node to try, so retry the nodes round-robin.
      const turn = upload === null ? 0 : nodes.indexOf(lastRetried) + 1;
      const next = nodes.find((node) => !states.has(node)) ??
        [...nodes.slice(turn), ...nodes].find((node) => states.get(node) === "redirected");
      isScheduled = false;
      if (next !== undefined) ask(lastRetried = next);
      // With no node left to try, only a response can change anything, unless a copy waits for another to stall.
      else if (upload === null || performance.now() >= deadlineMs) return stopNextTimer();
      scheduleNext();
    };
    const scheduleNext = () => {
      stopNextTimer();
      isScheduled = true;
      const work = states.get(lastAsked) === "in_flight" ? workOf(request) : "nothing";
      const delayMs = exchange.timing.failoverDelayMs(lastAsked, work, deadlineMs - performance.now(), bytes);
      stopNextTimer = exchange.timers.start(delayMs, askNextUnlessWorking);
    };
    const askNextUnlessWorking = (): void => {
      const patienceMs = Math.max(...copies.map((copy) => exchange.timing.patienceMs(copy, "failover")));
      if (patienceMs > 0) return void (stopNextTimer = exchange.timers.start(patienceMs, askNextUnlessWorking));
      if (upload === null) return askNext();
      let isWanted = true;
      stopNextTimer = () => isWanted = false;
      upload.isUnderWay().then((isUnderWay) => isWanted && (isUnderWay ? scheduleNext : askNext)());
    };
    // Node.js 20.0 has no `AbortSignal.any`.
    signal?.addEventListener("abort", finish);
    if (signal?.aborted) finish();
    else askNext();
  });
}
