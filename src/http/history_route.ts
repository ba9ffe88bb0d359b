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

/** Each request scans a whole log and may hold megabytes, so a process serves only this many at once. */
const MAX_SCANS = 8;
let scans = 0;

export const historyRoute: Route = async (access, _, { searchParams: query }) => {
  allowOnly(query, "key", "limit", "before");
  const key = query.get("key");
  if (key === null) throw new RequestError("give the key as ?key=KEY");
  if (key.length > MAX_KEY_UNITS) throw new RequestError(`no key is longer than ${MAX_KEY_UNITS} UTF-16 code units`);
  const { limit = DEFAULT_VERSIONS } = pageOf(query);
  const before = query.has("before") ? parseNumber("?before", query.get("before")!) : Infinity;
  const { client } = access.read({ key, prefix: false });
  if (scans >= MAX_SCANS) return text(503, `this node is reading ${MAX_SCANS} histories: try again`, TRY_AGAIN);
  scans++;
  const found = await readHistory(client, key, { limit, before, timeoutMs: TIMEOUT_MS }).finally(() => scans--);
  return found.outcome === "value" ? json(200, historyToJson(found)) : readFailureResponse(found);
};
