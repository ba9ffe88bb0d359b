// `/changes`: a long poll for the changes of a key or prefix above a revision.
import { gapText, NO_HISTORY, notReached, oldestRevision, updatesOf } from "../../client/kv/changes.ts";
import { type ChangesResult, EVEN_IF_CLOSED } from "../../protocol/requests.ts";
import { revisionAt } from "../../store/steps.ts";
import { hasHistoryOf, isFinal } from "./node_view.ts";
import { allowOnly, checkedKey } from "./parameters.ts";
import { parseNumber, RequestError } from "./requests.ts";
import { type HttpResponse, json, notAllowed, text, TRY_AGAIN } from "./responses.ts";
import { CUT_OFF, LONG_POLL_MS, readFailureResponse, TIMEOUT_MS, TOO_MANY_POLLS } from "./store.ts";
import { updateToJson } from "./store_json.ts";
import type { Route } from "./access/access.ts";

/** Without `?after`, it answers with the current revision. */
export const changesRoute: Route = async (access, { method, signal, user }, { searchParams: query }) => {
  if (method !== "GET") return notAllowed("GET");
  allowOnly(query, "key", "prefix", "after");
  const prefix = query.has("prefix");
  if (prefix === query.has("key")) throw new RequestError("give either ?key=KEY or ?prefix=PREFIX");
  const key = query.get(prefix ? "prefix" : "key")!;
  checkedKey(key);
  const after = query.has("after") ? parseNumber("?after", query.get("after")!) : null;
  const { client, node, polls, stopping } = access.read({ key, prefix });

  // Read through a quorum. If `after` is ahead of this node, only that shows whether the node lags or `after` is from
  // another cluster.
  if (after === null || after >= revisionAt(node.instanceNumber)) {
    const found = await polls.read(
      "revision",
      () => client.kv.get("", { ...EVEN_IF_CLOSED, keysOnly: true, timeoutMs: TIMEOUT_MS }),
    );
    if (found.outcome !== "value") return readFailureResponse(found);
    const last = revisionAt(found.nodeInstanceNumber) - 1;
    if (after === null) return json(200, { revision: last, changes: [] });
    if (after > last) return gapResponse(after, notReached(last), await oldestRevision(client, { key, prefix }));
  }

  const readId = JSON.stringify(["changes", key, prefix, after]);
  let wokenBy: ChangesResult | null = null;
  const subscribe = (wake: () => void) =>
    node.execution.watchers.subscribeToChanges({ key, prefix }, after, (result) => {
      // During a restore, the node may refuse the client's request.
      const mayShow = isFinal(node) && node.state.store.contents.closedRanges.length === 0;
      // Use the result only if it has changes. Otherwise ask through the client: another node may have a longer
      // history, or more capacity.
      if (mayShow && result.result === "changes" && result.changes.length > 0) wokenBy = result;
      wake();
    });
  const read = async () => {
    const found = wokenBy !== null && hasHistoryOf(node, client.clusterId)
      ? { ...wokenBy, outcome: "value" as const }
      : await client.changes({ key, prefix, after, timeoutMs: TIMEOUT_MS });
    if (found.outcome !== "value") return found;
    const changes = updatesOf(found.changes).map(updateToJson);
    const body = `${JSON.stringify({ revision: found.through, changes })}\n`;
    return { outcome: found.outcome, isEmpty: changes.length === 0, body };
  };
  const polled = await polls.until({
    ...{ key, prefix, readId, read, subscribe, signal, user, timeoutMs: LONG_POLL_MS },
    isNew: (found, wasWoken) => wasWoken || found.outcome !== "value" || !found.isEmpty,
  });
  if (polled === "busy") return text(503, TOO_MANY_POLLS, TRY_AGAIN);
  if (polled === "cut_off") return readFailureResponse(CUT_OFF);
  if (polled === "timeout" && (signal.aborted || stopping.aborted)) return json(200, { revision: after, changes: [] });
  // After a timeout, read again to give the client a newer revision. Its old one would otherwise fall out of the
  // history.
  const found = polled === "timeout" ? await polls.read(readId, read) : polled;
  if (found.outcome === "gap") return gapResponse(after, NO_HISTORY, found.oldest);
  if (found.outcome !== "value") return readFailureResponse(found);
  // A node that has not joined cannot wait, and an empty answer would make the client ask again at once.
  if (found.isEmpty && node.state.clusterId === undefined) return notJoined(node.name);
  return text(200, found.body, { "content-type": "application/json" });
};

function notJoined(name: string): HttpResponse {
  const reason = `node ${name} does not have the store yet: try again later, or ask another node`;
  return readFailureResponse({ outcome: "refused", reason, cause: "busy" });
}

function gapResponse(after: number, why: string, oldest: number | null): HttpResponse {
  const reason = gapText(after, why, oldest, "Ask without ?after, and list the keys again");
  return json(410, { outcome: "gap", reason, oldest });
}
