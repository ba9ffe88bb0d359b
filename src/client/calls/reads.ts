// The requests that read: a value or a query, the store's keys, the quota, and the updates of a value.
import { BRIEF_STATUS, type ClientResponse, EVEN_IF_CLOSED, UNCHECKED } from "../../protocol/requests.ts";
import {
  asksForPrefix,
  AT_LEAST,
  type CallOptions,
  callTimeoutOf,
  DEFAULT_TIMEOUT_MS,
  type GetOptions,
  timeoutError,
  tokenIn,
  type WatchOptions,
} from "../api/options.ts";
import {
  type GetOutcome,
  type QuotaOutcome,
  type ReadFailure,
  type WatchEvent,
  WatchRefusedError,
} from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import {
  type Judge,
  judgeUpdates,
  judgeValue,
  judgeValueAtLeast,
  noAnswer,
  nodeTimeoutMs,
  refusedRead,
} from "../transport/answers.ts";
import type { Question } from "../transport/exchange.ts";
import { queryNameOf, WATCH_MS, workOf } from "../transport/timing.ts";

/** The latest round of status requests of each client. Its slow reads share it. */
const rounds = new WeakMap<Router, { untilMs: number; asked: Set<string>; running: Set<string> }>();

/** Asks the nodes until one gives a final answer. The outcome is unknown if none answers in time. */
export function read<T>(
  router: Router,
  question: Question,
  judge: Judge<T>,
  options: CallOptions,
  signal?: AbortSignal,
): Promise<T | ReadFailure> {
  const reason = timeoutError(options);
  if (reason !== null) return Promise.resolve({ outcome: "refused", reason, cause: "refused", code: "argument" });
  const send = (options: CallOptions) => readNow(router, question, judge, options, signal);
  if (router.refuses(options)) return send(options);
  // A node takes turns between tokens and between queries, a local read needs no quorum, and a node may be down.
  const kind = `${tokenIn(options)?.token} ${queryNameOf(question)} ${workOf(question)} ${options.node}`;
  return router.reads.run(kind, options, send);
}

/** Like `read`, for a query that has its place in the window already. */
export async function readNow<T>(
  router: Router,
  question: Question,
  judge: Judge<T>,
  options: CallOptions,
  signal?: AbortSignal,
): Promise<T | ReadFailure> {
  if (router.refuses(options)) return { outcome: "refused", ...await router.stopRefusal() };
  const { node, timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  const untilMs = performance.now() + timeoutMs;
  const nodes = node === undefined ? router.nodes.candidates() : await router.candidates(node);
  let running: ReadonlySet<string> | undefined;
  const ifSlow = { atMs: untilMs - timeoutMs / 2, run: () => running = findRunning(router, nodes, timeoutMs / 2) };
  if (UNCHECKED in options) question = { ...question, ...EVEN_IF_CLOSED };
  const found = await router.ask(nodes, question, untilMs, judge, { signal, ifSlow });
  if (found !== null) return found.value;
  if (router.isStopping) return { outcome: "refused", ...await router.stopRefusal() };
  const waitedMs = router.waitedMs(callTimeoutOf(options, timeoutMs), untilMs);
  return { outcome: "unknown", reason: router.withAuthFailure(explainSilence(router, nodes, running, waitedMs)) };
}

/** Sends the protocol's `get`, and repeats it while the state machine is unavailable. */
export async function readValue(
  router: Router,
  key: string | undefined,
  options: GetOptions,
  send: typeof read = read,
): Promise<GetOutcome> {
  const { timeoutMs = DEFAULT_TIMEOUT_MS, local = false } = options;
  const untilMs = performance.now() + timeoutMs;
  const atLeast = AT_LEAST in options ? options[AT_LEAST] as number : undefined;
  const attempt = (options: CallOptions): Promise<GetOutcome> => {
    const question: Question = {
      operation: "get",
      local,
      timeoutMs: nodeTimeoutMs(options.timeoutMs ?? timeoutMs),
      ...(key !== undefined && { key }),
      ...(atLeast !== undefined && { atLeast }),
      ...tokenIn(options),
    };
    return send(router, question, atLeast === undefined ? judgeValue : judgeValueAtLeast, options);
  };
  const found = await attempt(options);
  if (found.outcome !== "refused" || found.code !== "unavailable") return found;
  return await router.retryUnavailable<GetOutcome>(found, options, timeoutMs, untilMs, attempt);
}

/** `barrier` is a linearizable read. The node that answers it has applied every earlier change of the quota. */
export async function readQuota(
  router: Router,
  { node, timeoutMs = DEFAULT_TIMEOUT_MS }: CallOptions,
  barrier: () => Promise<GetOutcome>,
): Promise<QuotaOutcome> {
  const untilMs = performance.now() + timeoutMs;
  const current = await barrier();
  if (current.outcome === "unknown") return current;
  if (current.outcome === "refused" && (router.isStopping || current.code === "argument")) return current;
  // The read is refused if its key has a binary value.
  const nodes = await router.candidates(current.outcome === "value" ? current.node : node);
  const found = await router.ask<QuotaOutcome>(nodes, BRIEF_STATUS, untilMs, (response) => {
    if (response.result !== "status") return refusedRead(response);
    const { bytes, maxBytes, keys } = response.usage!;
    const value = { outcome: "value", quota: maxBytes, bytes, maxBytes, keys, node: response.node } as const;
    return { kind: response.votes ? "final" : "inconclusive", value };
  });
  return found?.value ?? { outcome: "unknown", reason: noAnswer(nodes, router.waitedMs(timeoutMs, untilMs)) };
}

/**
 * Returns a set that gets the nodes which report their status. A node without a quorum leaves a read unanswered, like
 * one that is down, so only this tells them apart.
 */
function findRunning(router: Router, nodes: readonly string[], timeoutMs: number): ReadonlySet<string> {
  const nowMs = performance.now();
  if (nowMs >= (rounds.get(router)?.untilMs ?? -Infinity)) {
    rounds.set(router, { untilMs: nowMs + timeoutMs, asked: new Set(), running: new Set() });
  }
  const { asked, running } = rounds.get(router)!;
  for (const node of nodes.filter((node) => !asked.has(node))) {
    asked.add(node);
    // The read itself reports errors such as a missing permission.
    router.exchange.ask(node, { operation: "status", reach: false }, timeoutMs)
      .then((response) => response && router.learnMembers(response) && running.add(node), () => {});
  }
  return running;
}

function explainSilence(
  { exchange }: Router,
  nodes: readonly string[],
  running: ReadonlySet<string> | undefined,
  waitedMs: number,
): string {
  const stuck = nodes.filter((node) => exchange.remote.hasSilentConnection?.(node));
  const silent = nodes.filter((node) => !running?.has(node));
  if (stuck.length > 0 && nodes.every((node) => stuck.includes(node) || silent.includes(node))) {
    return `${noAnswer(stuck, waitedMs)} over TCP, although small datagrams pass: run paxos doctor on this host`;
  }
  if (silent.length === nodes.length) return noAnswer(nodes, waitedMs);
  return `no quorum has answered in time${silent.length === 0 ? "" : `; ${noAnswer(silent, waitedMs)}`}`;
}

/** How long the other nodes have to disprove a gap. */
const RECHECK_MS = 1000;

/**
 * `epoch` is evaluated by the call, not by the first `next`, because `from` belongs to the cluster that the caller has
 * read.
 */
export async function* watchEvents(
  router: Router,
  { node, key, prefix, signal, from: start }: WatchOptions,
  epoch: number = router.tracker.epoch,
): AsyncGenerator<WatchEvent, void, void> {
  const { tracker, nodes, exchange } = router;
  const target = { ...(key !== undefined && { key }), ...(prefix && asksForPrefix({ key, prefix }) && { prefix }) };
  let from = start ?? null;
  let isReplaced = false;
  await router.candidates(node);
  if (key?.startsWith("[") && !prefix) {
    const options = { ...(node && { node }), ...(signal && { signal }) };
    // The watch itself reports any error.
    import("./live_query.ts").then(({ warnIfQuery }) => warnIfQuery(router, key, options)).catch(() => {});
  }
  // The first node to answer may be left over from an earlier cluster.
  if (!tracker.hasSurveyed) tracker.doubt();
  while (!signal?.aborted && !exchange.closed) {
    if (epoch !== tracker.epoch) [epoch, isReplaced, from] = [tracker.epoch, isReplaced || from !== null, null];
    const request = { operation: "watch", from, timeoutMs: WATCH_MS, ...target } as const;
    let isBusy = false;
    const judge = (response: ClientResponse) => {
      isBusy ||= response.result === "refused" && response.cause === "busy";
      return judgeUpdates(response, from);
    };
    const ask = (request: Question, forMs: number) =>
      router.ask(nodes.candidates(node), request, performance.now() + forMs, judge, { signal });
    let found = await ask(request, WATCH_MS);
    // One node has reported a gap, as after a refill. Ask again without waiting: the others may be silent only because
    // nothing changed.
    if (found?.kind === "inconclusive" && epoch === tracker.epoch) {
      const other = await ask({ ...request, timeoutMs: 0 }, RECHECK_MS);
      if (other?.kind === "final") found = other;
    }
    if (found === null || epoch !== tracker.epoch) continue;
    const batch = found.value;
    // One node was too busy for the watch, and the others were silent because nothing has changed. That is no refusal,
    // so ask again.
    if (typeof batch === "string" && isBusy && !found.allRefused) continue;
    if (typeof batch === "string") throw new WatchRefusedError(`The value cannot be watched: ${batch}.`);
    if (isReplaced) yield { kind: "gap", from: 0, to: Math.max(batch.from - 1, 0) };
    else if (from !== null && batch.from > from) yield { kind: "gap", from, to: batch.from - 1 };
    for (const [instanceNumber, value] of batch.updates) yield { kind: "update", instanceNumber, value };
    [from, isReplaced] = [batch.next, false];
  }
}
