// The routes for several keys at once: prefixes, transactions and leases.
import type { Step } from "../state/steps.ts";
import { leaseId, steps } from "../wire/store_shapes.ts";
import { readResponse, tagOf } from "./entity_tags.ts";
import { allowOnly } from "./parameters.ts";
import type { RequestTarget } from "./request_target.ts";
import { bodyOf, parseDuration, parseJson, parseNumber, RequestError, validate } from "./requests.ts";
import { notAllowed, notModified, text, TRY_AGAIN } from "./responses.ts";
import {
  LONG_POLL_MS,
  readFailureResponse,
  readKeys,
  type StoreOptions,
  TIMEOUT_MS,
  TOO_MANY_POLLS,
  writeResponse,
} from "./store.ts";
import { entryToJson, leaseToJson } from "./store_json.ts";

const CALL = { timeoutMs: TIMEOUT_MS };

/** `refusal`, if set, is the response to any write. */
export type Route = (
  options: StoreOptions,
  request: Request,
  url: RequestTarget,
  refusal: Response | null,
) => Response | Promise<Response>;

/** Handles `/values?prefix=`. The ETag of a listing is its revision. */
export const prefixRoute: Route = async (options, { method, headers, signal }, { searchParams: query }, refusal) => {
  allowOnly(query, "prefix", ...method === "DELETE" ? [] : ["keys", "after", "local", "json"]);
  const key = query.get("prefix")!;
  if (method === "DELETE") {
    if (key === "") throw new RequestError("the prefix is empty, which would delete every key: use /txn for that");
    return refusal ?? await transact(options, headers, [{ op: "delete", key, prefix: true }]);
  }
  if (method !== "GET" && method !== "HEAD") return notAllowed("GET, HEAD, DELETE");
  const after = query.has("after") ? parseNumber("?after", query.get("after")!) : null;
  const keysOnly = query.has("keys");
  const found = await readKeys(options, {
    ...{ key, prefix: true, keysOnly, local: query.has("local"), viewId: "entries" },
    render: ({ entries }) => `${JSON.stringify(entries.map((entry) => keysOnly ? entry.key : entryToJson(entry)))}\n`,
  }, after === null ? null : { after, timeoutMs: LONG_POLL_MS, signal });
  if (found === "busy") return text(503, TOO_MANY_POLLS, TRY_AGAIN);
  if (found === "timeout") return notModified(tagOf(after!));
  if (found.outcome !== "value") return readFailureResponse(found);
  return readResponse(headers, tagOf(found.revision), found.view, "application/json");
};

/** Handles `/txn`. */
export const transactionRoute: Route = async (options, request, { searchParams: query }, refusal) => {
  if (request.method !== "POST") return notAllowed("POST");
  allowOnly(query);
  return refusal ?? await transact(options, request.headers, parseJson(await bodyOf(request)));
};

/** Handles `/leases` and `/leases/ID`. */
export const leaseRoute: Route = async (options, { method }, { pathname, searchParams: query }, refusal) => {
  const { client: { kv }, polls } = options;
  const lease = pathname === "/leases"
    ? null
    : validate<string>("the lease ID", leaseId, pathname.slice("/leases/".length));
  if (method === "POST" && lease === null) {
    allowOnly(query, "ttl");
    return refusal ?? writeResponse(options, await kv.grant({ ttlMs: ttlOf(query) }, CALL));
  }
  allowOnly(query);
  if (method === "GET" || method === "HEAD") {
    const found = await polls.read(`leases ${lease ?? ""}`, async () => {
      const found = await kv.leases({ ...CALL, ...(lease !== null && { lease }) });
      if (found.outcome !== "value") return found;
      const leases = found.leases.map(leaseToJson);
      return `${JSON.stringify(lease === null ? leases : leases[0] ?? null)}\n`;
    });
    if (typeof found !== "string") return readFailureResponse(found);
    return found === "null\n" ? text(404, NO_LEASE) : text(200, found, { "content-type": "application/json" });
  }
  if (lease === null) return notAllowed("GET, HEAD, POST");
  if (method !== "PUT" && method !== "DELETE") return notAllowed("GET, HEAD, PUT, DELETE");
  if (refusal !== null) return refusal;
  const outcome = await (method === "PUT" ? kv.renew(lease, CALL) : kv.revoke(lease, CALL));
  const hasEnded = outcome.outcome === "not_chosen" && outcome.failure === "no_lease";
  return hasEnded ? text(404, NO_LEASE) : writeResponse(options, outcome);
};

const NO_LEASE = "there is no such lease: it has expired or was revoked";

/** As on the command line, a bare number counts seconds. */
export function ttlOf(query: URLSearchParams): number {
  const ttlMs = parseDuration("?ttl", (query.get("ttl") ?? "").replace(/^[\d.]+$/, "$&s"));
  if (ttlMs === 0) throw new RequestError("?ttl must be positive, such as 30s");
  return ttlMs;
}

async function transact(options: StoreOptions, headers: Headers, given: unknown): Promise<Response> {
  if (headers.has("if-match") || headers.has("if-none-match")) {
    throw new RequestError("If-Match and If-None-Match apply to one key: use a check step in /txn");
  }
  return writeResponse(options, await options.client.kv.txn(validate<Step[]>("steps", steps, given), CALL));
}
