// Consul's key, session and transaction API, as an adapter over the native store. The node knows nothing about it.
import type { Adapter } from "../http/http_router.ts";
import { notAllowed, text } from "../http/responses.ts";
import type { Route } from "../http/access/access.ts";
import { CLUSTER_ROUTES, DATACENTER } from "./cluster.ts";
import { keyRoute } from "./keys.ts";
import { redirectToCleanPath } from "./paths.ts";
import { refuseTenant } from "./protocol.ts";
import { SESSION_ROUTES } from "./sessions.ts";
import { transactionRoute } from "./transactions.ts";

/**
 * Statuses to replace: Consul's clients take 401 to mean that ACLs are turned off, and Patroni retries only after a
 * 500.
 */
const STATUSES: Readonly<Record<number, number>> = { 401: 403, 503: 500 };

/** A path with a final slash stands for everything below it, and for itself without the slash. */
export const CONSUL_ROUTES: ReadonlyMap<string, Route> = new Map([
  ["/v1/kv/", keyRoute],
  ["/v1/txn", transactionRoute],
  ...SESSION_ROUTES,
  ...Array.from(CLUSTER_ROUTES, ([path, describe]): [string, Route] => [
    path,
    (access, { method }) => method === "GET" ? describe(access.cluster()) : notAllowed("GET"),
  ]),
]);

const route: Route = (access, request, url) => {
  const { pathname, searchParams: query } = url;
  if ((query.get("dc") || DATACENTER) !== DATACENTER) {
    return text(500, `No path to datacenter: paxos has only ${DATACENTER}`);
  }
  refuseTenant("?ns", query.get("ns"));
  refuseTenant("?partition", query.get("partition"));
  refuseTenant("X-Consul-Namespace", request.headers.get("x-consul-namespace"));
  refuseTenant("X-Consul-Partition", request.headers.get("x-consul-partition"));
  if (pathname === "/v1/kv" && request.method === "DELETE") {
    // Refuse instead of deleting every key: a script with an empty variable sends this path, and Consul deletes nothing
    // for it.
    return text(400, "name a key or prefix; to delete every key, use /v1/kv/?recurse");
  }
  for (const [path, answer] of CONSUL_ROUTES) {
    if (path.endsWith("/") ? pathname.startsWith(path) : pathname === path) return answer(access, request, url);
    if (`${pathname}/` === path) {
      return answer(access, request, { host: url.host, pathname: path, searchParams: query });
    }
  }
  return (request.method === "GET" ? redirectToCleanPath(request, pathname) : null) ?? text(
    501,
    `paxos does not implement ${pathname}. Of Consul's API it serves /v1/kv, /v1/session and /v1/txn, ` +
      "but no services, health checks, ACLs or DNS: turn those off in the client",
  );
};

export const CONSUL_API: Adapter = {
  route,
  tokenOf: (headers, url) => url.searchParams.get("token") || headers.get("x-consul-token") || null,
  translate: (response) => Object.assign(response, { status: STATUSES[response.status] ?? response.status }),
};
