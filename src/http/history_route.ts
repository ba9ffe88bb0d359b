// `/history`: the earlier values of one key.
import { DEFAULT_VERSIONS, readHistory } from "../client/kv/history.ts";
import { MAX_KEY_UNITS } from "../state/limits.ts";
import type { Route } from "./access/access.ts";
import { pageOf } from "./pages.ts";
import { allowOnly } from "./parameters.ts";
import { parseNumber, RequestError } from "./requests.ts";
import { json, text, TRY_AGAIN } from "./responses.ts";
import { readFailureResponse, TIMEOUT_MS } from "./store.ts";
import { historyToJson } from "./store_json.ts";

export const historyRoute: Route = async (access, { user }, { searchParams: query }) => {
  allowOnly(query, "key", "limit", "before");
  const key = query.get("key");
  if (key === null) throw new RequestError("give the key as ?key=KEY");
  if (key.length > MAX_KEY_UNITS) throw new RequestError(`no key is longer than ${MAX_KEY_UNITS} UTF-16 code units`);
  const { limit = DEFAULT_VERSIONS } = pageOf(query);
  const before = query.has("before") ? parseNumber("?before", query.get("before")!) : Infinity;
  const { client, shares: { histories } } = access.read({ key, prefix: false });
  const release = histories.take(user);
  if (release === null) return text(503, `this node is reading ${histories.limit} histories: try again`, TRY_AGAIN);
  const found = await readHistory(client, key, { limit, before, timeoutMs: TIMEOUT_MS }).finally(release);
  return found.outcome === "value" ? json(200, historyToJson(found)) : readFailureResponse(found);
};
