// The routes of the store beyond single values: prefixes, transactions, leases, histories and jobs.
import type { KvEntry, KvListOptions } from "../../client/client.ts";
import { DEFAULT_VERSIONS, readHistory } from "../../client/kv/history.ts";
import { decode, electedToJson } from "../../client/jobs/elected.ts";
import { folderOf } from "../../store/rows/listing.ts";
import { revisionAt, type Step } from "../../store/steps.ts";
import { tryParse } from "../../common/json.ts";
import { leaseId, steps } from "../../protocol/wire/store_shapes.ts";
import { readResponse, tagOf } from "./entity_tags.ts";
import { allowOnly, checkedKey } from "./parameters.ts";
import { bodyOf, parseJson, parseNumber, RequestError, type RequestHeaders, ttlOf, validate } from "./requests.ts";
import { type HttpResponse, json, notAllowed, notModified, text, TRY_AGAIN } from "./responses.ts";
import { LONG_POLL_MS, readFailureResponse, readKeys, TIMEOUT_MS, TOO_MANY_POLLS, writeResponse } from "./store.ts";
import { entryToJson, historyToJson, leaseToJson, withoutNullFlags } from "./store_json.ts";
import type { Access, Route } from "./access/access.ts";
import { shownLeasePage } from "./access/redaction.ts";
import { writeSteps } from "./writes.ts";
import { jsonElements } from "./slices.ts";

const CALL = { timeoutMs: TIMEOUT_MS };
const USE_PAGES = "with ?limit=1000 and the Link header";

/** Handles `/values?prefix=`. The ETag of a listing is its revision. */
export const prefixRoute: Route = async (access, request, { searchParams: query }) => {
  const { method, headers } = request;
  const allowed = method === "DELETE" ? ["atomic"] : ["keys", "after", "local", "json", "limit", "cursor", "separator"];
  allowOnly(query, "prefix", ...allowed);
  const key = checkedKey(query.get("prefix")!);
  if (method === "DELETE") {
    if (key === "") {
      throw new RequestError(
        "the prefix is empty, which would delete every key: use /txn or paxos kv del --all for that",
      );
    }
    access.expectWrite({ key, prefix: true });
    return await deletePrefix(access, headers, key, query.get("atomic") ?? "true");
  }
  if (method !== "GET" && method !== "HEAD") return notAllowed("GET, HEAD, DELETE");
  const after = query.has("after") ? parseNumber("?after", query.get("after")!) : null;
  const keysOnly = query.has("keys");
  const separator = query.get("separator") ?? "";
  if (separator !== "" && !keysOnly) throw new RequestError("?separator lists folders, which have no value: add ?keys");
  const show = (entry: KvEntry): unknown =>
    keysOnly ? folderOf(entry.key, key, separator) ?? entry.key : entryToJson(entry);
  const found = await readKeys(access.read({ key, prefix: true }), {
    ...{
      key,
      prefix: true,
      keysOnly,
      local: query.has("local"),
      page: { ...pageOf(query), separator },
      viewId: "entries",
    },
    render: async ({ entries, more }) => ({
      body: `[${await jsonElements(entries, (slice) => slice.map(show))}]\n`,
      last: more ? entries.at(-1)!.key : null,
    }),
  }, after === null ? null : { after, timeoutMs: LONG_POLL_MS, signal: request.signal, user: request.user });
  if (found === "busy") return text(503, TOO_MANY_POLLS, TRY_AGAIN);
  if (found === "timeout") return notModified(tagOf(after!));
  if (found.outcome !== "value") return readFailureResponse(found, USE_PAGES);
  const { body, last } = found.view;
  const response = readResponse(headers, tagOf(found.revision), body, "application/json");
  response.headers.set("resume-revision", String(revisionAt(found.nodeInstanceNumber) - 1));
  return withNextPage(response, "/values", query, last);
};

async function deletePrefix(
  access: Access,
  headers: RequestHeaders,
  key: string,
  atomic: string,
): Promise<HttpResponse> {
  if (atomic !== "true" && atomic !== "false") throw new RequestError("?atomic must be true or false");
  refuseConditions(headers);
  const options = access.cluster();
  const outcome = await access.write(
    validate<Step[]>("steps", steps, [{ op: "delete", key, prefix: true }]),
    ({ client }) => client.kv.delete(key, { ...CALL, prefix: true, atomic: atomic === "true" }),
  );
  if (outcome.outcome !== "not_chosen" || outcome.cause !== "too_large") return writeResponse(options, outcome);
  return writeResponse(options, { ...outcome, reason: `${outcome.reason}, or add ?atomic=false to delete in batches` });
}

export const transactionRoute: Route = async (access, request, { searchParams: query }) => {
  if (request.method !== "POST") return notAllowed("POST");
  allowOnly(query);
  const options = access.cluster();
  const given = parseJson(await bodyOf(request));
  refuseConditions(request.headers);
  const valid = validate<Step[]>("steps", steps, withoutNullFlags(given));
  return writeResponse(options, await access.write(valid, ({ client }, steps) => client.kv.txn(steps)));
};

export const leaseRoute: Route = async (access, { method }, { pathname, searchParams: query }) => {
  const options = access.cluster();
  const lease = pathname === "/leases"
    ? null
    : validate<string>("the lease ID", leaseId, pathname.slice("/leases/".length));
  if (method === "POST" && lease === null) {
    allowOnly(query, "ttl");
    access.expectWrite();
    const grant = { op: "grant", lease: crypto.randomUUID(), ttlMs: ttlOf(query) } as const;
    return writeResponse(options, await writeSteps(access, [grant], TIMEOUT_MS));
  }
  const isRead = method === "GET" || method === "HEAD";
  allowOnly(query, ...isRead ? ["details"] : [], ...isRead && lease === null ? ["limit", "cursor"] : []);
  if (isRead) return await readLeases(access, lease, query);
  if (lease === null) return notAllowed("GET, HEAD, POST");
  if (method !== "PUT" && method !== "DELETE") return notAllowed("GET, HEAD, PUT, DELETE");
  const outcome = await writeSteps(access, [{ op: method === "PUT" ? "renew" : "revoke", lease }], TIMEOUT_MS);
  const hasEnded = outcome.outcome === "not_chosen" && outcome.failure === "no_lease";
  return hasEnded ? text(404, NO_LEASE) : writeResponse(options, outcome);
};

async function readLeases(access: Access, lease: string | null, query: URLSearchParams): Promise<HttpResponse> {
  const { client: { kv }, polls } = access.cluster();
  const page = pageOf(query);
  if (page.after) validate("?cursor", leaseId, page.after);
  const call = { ...CALL, details: query.has("details") };
  const viewer = access.viewer();
  const found = await polls.read(JSON.stringify(["leases", lease, page, call.details, viewer.id]), async () => {
    const found = await shownLeasePage(
      viewer,
      page,
      async (page) =>
        Object.keys(page).length > 0
          ? (await kv.leasePages({ ...call, ...page }).next()).value!
          : await kv.leases({ ...call, atomic: true, ...(lease !== null && { lease }) }),
    );
    if (found.outcome !== "value") return found;
    const leases = found.leases.map(leaseToJson);
    const body = `${JSON.stringify(lease === null ? leases : leases[0] ?? null)}\n`;
    return { outcome: found.outcome, body, last: "more" in found && found.more ? found.leases.at(-1)!.id : null };
  });
  if (found.outcome !== "value") return readFailureResponse(found, USE_PAGES);
  if (found.body === "null\n") return text(404, NO_LEASE);
  return withNextPage(text(200, found.body, { "content-type": "application/json" }), "/leases", query, found.last);
}

const NO_LEASE = "there is no such lease: it has expired or was revoked";

export function refuseConditions(headers: RequestHeaders, advice = "use a check step in /txn"): void {
  if ((headers.get("if-match") ?? headers.get("if-none-match")) !== null) {
    throw new RequestError(`If-Match and If-None-Match apply to one key: ${advice}`);
  }
}

/** `/history`: the earlier values of one key. */
export const historyRoute: Route = async (access, { user }, { searchParams: query }) => {
  allowOnly(query, "key", "limit", "before");
  const key = query.get("key");
  if (key === null) throw new RequestError("give the key as ?key=KEY");
  checkedKey(key);
  const { limit = DEFAULT_VERSIONS } = pageOf(query);
  const before = query.has("before") ? parseNumber("?before", query.get("before")!) : Infinity;
  const { client, shares: { histories } } = access.read({ key, prefix: false });
  const release = histories.take(user);
  if (release === null) return text(503, `this node is reading ${histories.limit} histories: try again`, TRY_AGAIN);
  const found = await readHistory(client, key, { limit, before, timeoutMs: TIMEOUT_MS }).finally(release);
  return found.outcome === "value" ? json(200, historyToJson(found)) : readFailureResponse(found);
};

/**
 * `GET /jobs`: the jobs and services in one page of keys. They have no index, so the client decides how far to search.
 */
export const jobsRoute: Route = async (access, _, { searchParams: query }) => {
  allowOnly(query, "prefix", "limit", "cursor");
  const target = { key: checkedKey(query.get("prefix") ?? ""), prefix: true };
  const found = await readKeys(access.read(target), {
    ...{ ...target, page: { limit: 1000, ...pageOf(query) }, viewId: "jobs" },
    render: ({ entries, more }) => {
      const jobs = entries.flatMap(({ key, text, flags = "", lease = "", revision }) => {
        const elected = decode({ key, value: text ?? "", flags, lease }, "claimed");
        return elected === null ? [] : [{ ...electedToJson(elected), revision }];
      });
      return { body: `${JSON.stringify(jobs)}\n`, last: more ? entries.at(-1)!.key : null };
    },
  });
  if (found.outcome !== "value") return readFailureResponse(found);
  const { body, last } = found.view;
  return withNextPage(text(200, body, { "content-type": "application/json" }), "/jobs", query, last);
};

/**
 * Parses `?limit` and `?cursor`, the key to continue after. That parameter is not named `?after`, which waits for a
 * revision.
 */
function pageOf(query: URLSearchParams): Pick<KvListOptions, "limit" | "after"> {
  const limit = query.has("limit") ? parseNumber("?limit", query.get("limit")!) : undefined;
  if (limit === 0) throw new RequestError("?limit must be at least 1");
  const after = keyOfCursor(query.get("cursor") ?? "");
  if (after !== "" && !after.startsWith(query.get("prefix") ?? "")) {
    throw new RequestError("?cursor must start with the prefix: give a whole key, as in ?prefix=a/&cursor=a/b");
  }
  return { ...(limit && { limit }), ...(query.has("cursor") && { after }) };
}

/** A URL cannot contain a lone surrogate, so a cursor may be a JSON string instead of the key itself. */
function keyOfCursor(cursor: string): string {
  const key = cursor.startsWith('"') ? tryParse(cursor) : cursor;
  if (typeof key === "string") return key;
  throw new RequestError("?cursor begins with a quotation mark, but is no JSON string: use the URL in the Link header");
}

/** Adds the link to the page after `last`, if there is one. Source: RFC 8288. */
function withNextPage(
  response: HttpResponse,
  path: string,
  query: URLSearchParams,
  last: string | null,
): HttpResponse {
  if (last === null) return response;
  const next = new URLSearchParams(query);
  next.delete("after");
  next.set("cursor", last.isWellFormed() && !last.startsWith('"') ? last : JSON.stringify(last));
  response.headers.set("link", `<${path}?${next}>; rel="next"`);
  return response;
}
