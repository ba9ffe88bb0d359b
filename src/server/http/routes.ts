// The table of the native routes.
import type { Access } from "./access/access.ts";
import { changesRoute } from "./changes_route.ts";
import { commandRoute, queryRoute } from "./machine_routes.ts";
import type { Monitoring } from "./monitoring.ts";
import { relayRoute } from "./relay_route.ts";
import type { RequestTarget } from "./request_target.ts";
import { type HttpResponse, json } from "./responses.ts";
import { historyRoute, jobsRoute, leaseRoute, prefixRoute, transactionRoute } from "./store_routes.ts";
import { type UiFiles, uiResponse } from "./ui_route.ts";
import type { ValueService } from "./value_service.ts";
import { type HttpRequest, RequestError } from "./requests.ts";

/** The handlers that keep state between requests. */
export interface Handlers {
  readonly values: ValueService;
  readonly monitoring: Monitoring;
  readonly stopping: AbortSignal;
  readonly ui: UiFiles | undefined;
}

export interface RouteEntry {
  /**
   * Relaxes what is checked before the route runs, which by default is `Access.cluster`. A `monitor` route is served
   * even where values are not. A `public` one needs no token, and a `probe` is served at the metrics address too.
   */
  readonly audience?: "monitor" | "public" | "probe";
  /** Whether it takes only GET and HEAD. */
  readonly isReadOnly?: boolean;
  readonly answer: (
    access: Access,
    request: HttpRequest,
    url: RequestTarget,
    handlers: Handlers,
  ) => HttpResponse | Promise<HttpResponse>;
}

const NO_IDEMPOTENCY = "only /commands/NAME supports Idempotency-Key, so a repeat of this write would run again: " +
  "remove the header, and use a condition, such as If-Match, ?cas or a check step in /txn";

/** Returns a route whose writes keep no answers, and so refuse a caller that relies on an idempotency key. */
function withoutIdempotency(answer: RouteEntry["answer"]): RouteEntry {
  return {
    answer(access, request, url, handlers) {
      const isWrite = request.method !== "GET" && request.method !== "HEAD";
      if (isWrite && request.headers.get("idempotency-key") !== null) throw new RequestError(NO_IDEMPOTENCY);
      return answer(access, request, url, handlers);
    },
  };
}

const values = withoutIdempotency((access, request, url, { values }) =>
  url.pathname === "/values" && url.searchParams.has("prefix")
    ? prefixRoute(access, request, url)
    : values.answer(request, url, access)
);

const page: RouteEntry = {
  audience: "public",
  isReadOnly: true,
  answer: (_access, _request, { pathname }, { ui }) => uiResponse(ui, pathname),
};

function readOnly(
  audience: NonNullable<RouteEntry["audience"]>,
  answer: (handlers: Handlers, access: Access, request: HttpRequest) => HttpResponse | Promise<HttpResponse>,
): RouteEntry {
  return { audience, isReadOnly: true, answer: (access, request, _, handlers) => answer(handlers, access, request) };
}

function ownRights(access: Access): HttpResponse {
  const { name, read, write } = access.authenticate();
  return json(200, { name, read, write });
}

/** A path with a final slash stands for everything below it. */
export const ROUTES: ReadonlyMap<string, RouteEntry> = new Map([
  ["/value", values],
  ["/value/", values],
  ["/values", values],
  ["/values/", values],
  ["/changes", { answer: changesRoute }],
  ["/history", { isReadOnly: true, answer: historyRoute }],
  ["/txn", withoutIdempotency(transactionRoute)],
  ["/leases", withoutIdempotency(leaseRoute)],
  ["/leases/", withoutIdempotency(leaseRoute)],
  ["/commands/", { answer: commandRoute }],
  ["/queries/", { isReadOnly: true, answer: queryRoute }],
  ["/jobs", { isReadOnly: true, answer: jobsRoute }],
  ["/ui", page],
  ["/ui/", page],
  ["/rpc", { answer: (access, request, url, { monitoring }) => relayRoute(access, request, url, monitoring.requests) }],
  ["/token", { isReadOnly: true, answer: ownRights }],
  ["/metrics", readOnly("probe", ({ monitoring }, access, { headers }) => monitoring.metrics(access, headers))],
  ["/healthz", readOnly("probe", ({ monitoring }) => monitoring.health.healthz())],
  ["/livez", readOnly("probe", ({ monitoring }) => monitoring.health.livez())],
  ["/readyz", readOnly("probe", ({ monitoring, stopping }) => monitoring.readiness(stopping))],
  ["/serving", readOnly("probe", ({ monitoring, stopping }) => monitoring.readiness(stopping, "serving"))],
  ["/status", readOnly("monitor", ({ monitoring }, access) => monitoring.status(access))],
  ["/events", readOnly("monitor", ({ monitoring }, access, request) => monitoring.events(access, request))],
]);

export function routeOf(pathname: string): RouteEntry | undefined {
  return ROUTES.get(pathname.slice(0, pathname.indexOf("/", 1) + 1 || undefined));
}

/** Lists the paths for an error message. */
export function pathsFor(onlyProbes: boolean): string {
  return [...ROUTES].filter(([, { audience }]) => !onlyProbes || audience === "probe")
    .map(([path]) => path.replace(/^\/(values|commands|queries)\/$/, "$&NAME"))
    .filter((path) => !path.endsWith("/")).join(", ");
}
