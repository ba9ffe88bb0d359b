// `/v1/session/`. A session is a lease of the native store.
import type { KeyLease } from "../../client/client.ts";
import { bodyOf, decodeKey, type HttpRequest, parseDuration, RequestError, validate } from "../http/requests.ts";
import { type HttpResponse, json, notAllowed, text } from "../http/responses.ts";
import { hasCopy, isFinal } from "../http/node_view.ts";
import { CUT_OFF, type StoreOptions, TIMEOUT_MS, TOO_MANY_POLLS, type Wait } from "../http/store.ts";
import { ALL_VALUES } from "../../store/limits.ts";
import { MAX_LIST_BYTES, take } from "../../store/rows/listing.ts";
import { listOf, oneOf, record, text as textShape, type Validator, whole } from "../../protocol/wire/shapes.ts";
import { leaseId } from "../../protocol/wire/store_shapes.ts";
import {
  booleanResponse,
  commit,
  failureOf,
  parseBody,
  requireQuorum,
  respond,
  waitOf,
  whenFinal,
} from "./protocol.ts";
import { readAs } from "./stale.ts";
import { streamList } from "./streams.ts";
import type { Access, Route } from "../http/access/access.ts";
import type { LeaseViewer } from "../http/access/leases.ts";
import { parseSessionNote } from "../../system/security/lease_owner.ts";

/** Consul ends a session after twice its TTL. Patroni relies on that: it asks for half the time that it needs. */
const TTL_FACTOR = 2;
const MAX_TTL_MS = 24 * 3_600_000;
const MAX_LOCK_DELAY_MS = 60_000;
/** Leases wake no watchers, so a blocking query on sessions reads again at this interval. */
const POLL_MS = 1000;
/**
 * Consul's default health check. It is accepted, but a node's failure ends no session here. Only its removal does: see
 * `orphans.ts`.
 */
const NODE_CHECK = "serfHealth";

const noChecksBut = (...allowed: string[]): Validator =>
  listOf((check) => allowed.includes(check as string) ? null : " names a health check, which paxos lacks: use a TTL");
const SETTINGS = record({}, {
  name: textShape(200),
  node: textShape(100),
  ttl: textShape(40),
  lockdelay: (json) => typeof json === "string" ? null : whole()(json),
  behavior: oneOf("", "release", "delete"),
  checks: noChecksBut(NODE_CHECK),
  nodechecks: noChecksBut(NODE_CHECK),
  servicechecks: noChecksBut(),
}, "remove");

interface Settings {
  readonly name?: string;
  readonly node?: string;
  readonly ttl?: string;
  readonly lockdelay?: string | number;
  readonly behavior?: "" | "release" | "delete";
}

type Action = (access: Access, argument: string, request: HttpRequest, query: URLSearchParams) => Promise<HttpResponse>;

export const SESSION_ROUTES: ReadonlyMap<string, Route> = new Map([
  sessionRoute("PUT", "create", create),
  sessionRoute("PUT", "renew", (access, id) => renew(access, idOf(id))),
  sessionRoute("PUT", "destroy", async (access, id) => {
    await commit(access, [{ op: "revoke", lease: idOf(id) }]);
    return booleanResponse(true);
  }),
  sessionRoute("GET", "list", listingAction(() => ({}))),
  sessionRoute("GET", "info", listingAction((id) => ({ lease: idOf(id) }))),
  sessionRoute("GET", "node", listingAction((name) => ({ node: decodeKey(name) ?? name }))),
  ["/v1/session/", () => text(404, "use create, renew/ID, destroy/ID, info/ID, node/NAME or list")],
]);

function sessionRoute(method: string, name: string, answer: Action): [string, Route] {
  const path = `/v1/session/${name}/`;
  return [
    path,
    (access, request, { pathname, searchParams }) =>
      request.method === method
        ? answer(access, pathname.slice(path.length), request, searchParams)
        : notAllowed(method),
  ];
}

function idOf(argument: string): string {
  return validate<string>("the session ID", leaseId, argument);
}

function listingAction(filterOf: (argument: string) => Omit<Filter, "viewer">): Action {
  return (access, argument, request, query) => {
    const filter = filterOf(argument);
    return readAs(access.cluster(), query, waitOf(request, query), (wait, local) => list(access, filter, wait, local));
  };
}

async function renew(access: Access, lease: string): Promise<HttpResponse> {
  const options = access.cluster();
  const filter = { lease, viewer: access.viewer() };
  const renewed = await commit(access, [{ op: "renew", lease }]);
  const missing = () => text(404, `Session id '${lease}' not found`);
  if (renewed.outcome !== "chosen") return missing();
  // A node that has applied the renewal is recent enough, which saves a round trip to its peers.
  const { node } = options;
  const isCurrent = hasCopy(node) && isFinal(node) && node.instanceNumber > renewed.instanceNumber;
  const { body } = (await (isCurrent ? readLocalSessions : readSessions)(options, filter)())!;
  if (body === "[]") return missing();
  return text(200, body, { "content-type": "application/json" });
}

async function create(access: Access, _: string, request: HttpRequest): Promise<HttpResponse> {
  access.expectWrite();
  const body = await bodyOf(request);
  const settings = validate<Settings>("session", SETTINGS, body.length === 0 ? {} : parseBody(body));
  const { name = "", node, ttl = "", lockdelay = "15s", behavior } = settings;
  const ttlMs = parseDuration("TTL", ttl || "0");
  if (ttlMs > MAX_TTL_MS) throw new RequestError("Invalid Session TTL: it must be at most 24h");
  // Consul takes a small number as seconds, and a large one as nanoseconds.
  const delay = typeof lockdelay === "string" ? lockdelay : `${lockdelay}${lockdelay < 1000 ? "s" : "ns"}`;
  const lease = crypto.randomUUID();
  const outcome = await commit(access, [{
    op: "grant",
    lease,
    name,
    note: `consul ${ttl} ${node || access.cluster().name}`,
    behavior: behavior || "release",
    lockDelayMs: Math.min(parseDuration("LockDelay", delay), MAX_LOCK_DELAY_MS),
    ...(ttlMs > 0 && { ttlMs: TTL_FACTOR * ttlMs }),
  }]);
  if (outcome.outcome !== "chosen") throw failureOf(outcome);
  return json(200, { ID: lease });
}

interface Filter {
  readonly viewer: LeaseViewer;
  readonly lease?: string;
  readonly node?: string;
}

async function list(
  access: Access,
  wanted: Omit<Filter, "viewer">,
  wait: Wait | null,
  local: boolean,
): Promise<HttpResponse> {
  const options = access.cluster();
  const { client, polls, stopping } = options;
  if (!local) await requireQuorum(options);
  const reader = local ? readLocalSessions : readSessions;
  // Every read of leases returns the same index, so wait with the cheapest one, which asks for a single lease.
  const probe = reader(options, { lease: "-", viewer: access.viewer() });
  const readId = `sessions index ${local}`;
  const read = async () => (await probe())!;
  const deadlineMs = performance.now() + (wait?.timeoutMs ?? 0);
  while (wait !== null && !wait.signal.aborted && !stopping.aborted && performance.now() < deadlineMs) {
    const timeoutMs = Math.min(POLL_MS, deadlineMs - performance.now());
    // No write has this key, so only the timeout ends the wait. It still counts towards the limit on long polls.
    const poll = { key: ALL_VALUES, local, readId, read, timeoutMs, signal: wait.signal, user: wait.user };
    const found = await polls.until({ ...poll, isNew: ({ index }) => index !== wait.after });
    if (found === "busy") throw new RequestError(TOO_MANY_POLLS, 500);
    if (found === "cut_off") throw failureOf(CUT_OFF);
    if (found !== "timeout") break;
  }
  const filter = { ...wanted, viewer: access.viewer() };
  const whole = await polls.read(`sessions ${local} ${JSON.stringify(filter)}`, reader(options, filter));
  if (whole !== null) return respond({ status: 200, body: whole.body }, whole.index);
  if (local) throw failureOf(CUT_OFF);
  return await streamList(access, {
    pages: client.kv.leasePages({ timeoutMs: TIMEOUT_MS }),
    itemsOf: ({ leases }) => sessionsOf(filter.viewer.shown(leases), filter.node),
    indexOf: ({ revision }) => revision,
  });
}

/** The read returns `null` if the sessions are too many for one answer. */
function readSessions(
  { client }: StoreOptions,
  { node, viewer, ...only }: Filter,
): () => Promise<{ body: string; index: number } | null> {
  return async () => {
    const found = await client.kv.leases({ ...only, atomic: true, timeoutMs: TIMEOUT_MS });
    if (found.outcome === "refused" && found.cause === "too_large") return null;
    if (found.outcome !== "value") throw failureOf(found);
    return { body: JSON.stringify(sessionsOf(viewer.shown(found.leases), node)), index: found.revision };
  };
}

/** Reads the leases directly from this node's store, because the client protocol has no local read of leases. */
function readLocalSessions(
  options: StoreOptions,
  { node, lease, viewer }: Filter,
): ReturnType<typeof readSessions> {
  return () =>
    whenFinal(options, () => {
      const { leases, leasesRevision } = options.node.state.store;
      const all = Iterator.from(lease === undefined ? leases.withPrefix("") : [leases.get(lease) ?? []].flat());
      // Only the leases that the caller may see count towards the size limit.
      const shown = all.flatMap((one) => one.delayedKeys ? [] : viewer.shown([one]));
      const { items, next } = take(shown, Infinity, MAX_LIST_BYTES);
      const live = items.sort((a, b) => a.createRevision - b.createRevision);
      return next ? null : { body: JSON.stringify(sessionsOf(live, node)), index: leasesRevision };
    });
}

function sessionsOf(leases: readonly KeyLease[], node: string | undefined): object[] {
  return leases.map(sessionOf).filter(({ Node }) => node === undefined || Node === node);
}

function sessionOf(lease: KeyLease): Record<string, unknown> {
  const { id, name = "", ttlMs, behavior = "delete", lockDelayMs = 0, createRevision } = lease;
  const { ttl = ttlMs === undefined ? "" : `${ttlMs / TTL_FACTOR}ms`, node = "" } = parseSessionNote(lease.note) ?? {};
  return {
    ID: id,
    Name: name,
    Node: node,
    LockDelay: lockDelayMs * 1e6,
    Behavior: behavior,
    TTL: ttl,
    NodeChecks: [],
    ServiceChecks: null,
    CreateIndex: createRevision,
    ModifyIndex: createRevision,
  };
}
