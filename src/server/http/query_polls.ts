// `/queries/NAME?after=ETAG`: a long poll for a changed answer.
import { type AnswerCursor, type LiveAnswer, LiveAnswers } from "../../client/calls/live_query.ts";
import { routerOf } from "../../client/routing/router.ts";
import type { Access } from "./access/access.ts";
import { originalTag, type Requester, RequestError } from "./requests.ts";
import { type HttpResponse, notModified, text, TRY_AGAIN } from "./responses.ts";
import { CUT_OFF, LONG_POLL_MS, type ReadFailure, TIMEOUT_MS, TOO_MANY_POLLS } from "./store.ts";

const NO_ANSWER = "the query has no answer yet: try again later, or ask without ?after for the reason";

/** An empty `after` asks for the current answer. */
export async function pollQuery(
  access: Access,
  { signal, user }: Requester,
  key: string,
  after: string,
  respondFailure: (failure: ReadFailure) => HttpResponse,
): Promise<HttpResponse> {
  const { client, polls } = access.get(key);
  const seen = after === "" ? null : parseTag(after);
  const end = new AbortController();
  let next: Promise<LiveAnswer | ReadFailure | null> | undefined;
  // The client does the reading. `polls` adds the limits, and ends the wait when this node stops or is cut off.
  const polled = await polls.until({
    key,
    signal,
    user,
    timeoutMs: seen === null ? TIMEOUT_MS : LONG_POLL_MS,
    readId: "nothing",
    read: () => Promise.resolve({}),
    subscribe: (wake) => {
      next ??= LiveAnswers.of(routerOf(client)).next(key, seen, { ...access.callOptions, signal: end.signal });
      next.then(wake, wake);
      return null;
    },
    isNew: (_, wasWoken) => wasWoken,
  });
  if (typeof polled === "string") end.abort();
  if (polled === "busy") return text(503, TOO_MANY_POLLS, TRY_AGAIN);
  if (polled === "cut_off") return respondFailure(CUT_OFF);
  const found = await next;
  if (!found && seen !== null) return notModified(formatTag(seen));
  if (found?.outcome !== "value") {
    return respondFailure(found ?? { outcome: "refused", reason: NO_ANSWER, cause: "busy" });
  }
  return text(200, found.value ?? "null", { "content-type": "application/json", etag: formatTag(found.cursor) });
}

function formatTag({ ranAt, hash, clusterId = "" }: AnswerCursor): string {
  return `"${[...ranAt, hash, clusterId].join("-")}"`;
}

function parseTag(tag: string): AnswerCursor {
  const [, ...parts] = /^"?(\d{1,16})-(\d{1,16})-(\d{1,16})-([\w.-]{0,64})"?$/.exec(originalTag(tag)) ?? [];
  const [instanceNumber = NaN, now = NaN, hash = NaN] = parts.map(Number);
  if (![instanceNumber, now, hash].every(Number.isSafeInteger)) {
    throw new RequestError(
      "?after is not an ETag of a query: leave it empty at first, then give that of the last answer",
    );
  }
  return { ranAt: [instanceNumber, now], hash, clusterId: parts[3] || undefined };
}
