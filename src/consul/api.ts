// Consul's key, session and transaction API, as an adapter over the native store. The node knows nothing about it.
import type { Adapter } from "../http/http_service.ts";
import { notAllowed, text } from "../http/responses.ts";
import type { Route } from "../http/store.ts";
import { CLUSTER_ROUTES, DATACENTER } from "./cluster.ts";
import { keyRoute } from "./keys.ts";
import { redirectToCleanPath } from "./paths.ts";
import { refuseTenant } from "./protocol.ts";
import { sessionRoute } from "./sessions.ts";
import { transactionRoute } from "./transactions.ts";

const route: Route = (options, request, url, refusal) => {
  const { pathname, searchParams: query } = url;
  if ((query.get("dc") || DATACENTER) !== DATACENTER) {
    return text(500, `No path to datacenter: paxos has only ${DATACENTER}`);
  }
  refuseTenant("?ns", query.get("ns"));
  refuseTenant("?partition", query.get("partition"));
  refuseTenant("X-Consul-Namespace", request.headers.get("x-consul-namespace"));
  refuseTenant("X-Consul-Partition", request.headers.get("x-consul-partition"));
  if (pathname.startsWith("/v1/kv/")) return keyRoute(options, request, url, refusal);
  if (pathname.startsWith("/v1/session/")) return sessionRoute(options, request, url, refusal);
  if (pathname === "/v1/txn") return transactionRoute(options, request, url, refusal);
  const describe = CLUSTER_ROUTES.get(pathname);
  if (describe !== undefined) return request.method === "GET" ? describe(options) : notAllowed("GET");
  return (request.method === "GET" ? redirectToCleanPath(request, pathname) : null) ?? text(
    501,
    `paxos does not implement ${pathname}. Of Consul's API it serves /v1/kv, /v1/session and /v1/txn, ` +
      "but no services, health checks, ACLs or DNS: turn those off in the client",
  );
};

export const CONSUL_API: Adapter = {
  route,
  tokenOf: (headers, url) => url.searchParams.get("token") || headers.get("x-consul-token") || null,
  // Consul reports every temporary failure as 500, which is the only status that Patroni retries.
  translate: (response) =>
    response.status === 503 ? new Response(response.body, { status: 500, headers: response.headers }) : response,
};
