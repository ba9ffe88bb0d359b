// Live queries as streams. The client loads this module with the first of them.
import { BRIEF_STATUS } from "../../protocol/requests.ts";
import { Call, isQuery } from "../../machine/run/call.ts";
import { queryTooLong } from "../../store/limits.ts";
import type { WatchOptions } from "../api/options.ts";
import { FAILED_READ, WatchRefusedError } from "../api/outcomes.ts";
import type { Router } from "../routing/router.ts";
import { judgeStatus, kindOf } from "../transport/answers.ts";
import { type AnswerCursor, type LiveAnswer, LiveAnswers } from "./live_answers.ts";
import { WATCH_MS } from "../transport/retry_timing.ts";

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
