// Turns a series of long polls into a stream of events.
import type { ClientResponse } from "../../protocol/requests.ts";
import { judgeUpdates } from "../transport/answers.ts";
import type { Question } from "../transport/exchange.ts";
import { asksForPrefix, type WatchOptions } from "../api/options.ts";
import { type WatchEvent, WatchRefusedError } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { WATCH_MS } from "../transport/retry_timing.ts";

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
