// Consul's key, session and transaction API, as an adapter over the native store. The node knows nothing about it.
import type { Adapter } from "../http/http_service.ts";
import { RequestError } from "../http/requests.ts";
import { json, notAllowed, text } from "../http/responses.ts";
import type { Route } from "../http/store_routes.ts";
import { keyRoute } from "./keys.ts";
import { read } from "./protocol.ts";
import { sessionRoute } from "./sessions.ts";
import { transactionRoute } from "./transactions.ts";

const DATACENTER = "dc1";

const route: Route = (options, request, url, refusal) => {
  const { pathname, searchParams: query } = url;
  if ((query.get("dc") || DATACENTER) !== DATACENTER) {
    return text(500, `No path to datacenter: paxos has only ${DATACENTER}`);
  }
  // Ignoring these would mix the keys of different tenants.
  const tenancy = ["ns", "partition"].find((name) => (query.get(name) || "default") !== "default");
  if (tenancy !== undefined) throw new RequestError(`paxos does not support ?${tenancy}: use a key prefix instead`);
  if (pathname.startsWith("/v1/kv/")) return keyRoute(options, request, url, refusal);
  if (pathname.startsWith("/v1/session/")) return sessionRoute(options, request, url, refusal);
  if (pathname === "/v1/txn") return transactionRoute(options, request, url, refusal);
  if (pathname !== "/v1/agent/self" && pathname !== "/v1/status/leader") {
    return text(
      501,
      `paxos does not implement ${pathname}. Of Consul's API it serves /v1/kv, /v1/session and /v1/txn, ` +
        "but no services, health checks, ACLs or DNS: turn those off in the client",
    );
  }
  if (request.method !== "GET") return notAllowed("GET");
  // `consul lock` asks for the node's name before it starts.
  if (pathname === "/v1/agent/self") return json(200, { Config: { Datacenter: DATACENTER, NodeName: options.name } });
  // Clients use this as a readiness check. There need be no master, and any node with a quorum can stand for the leader.
  const probe = { key: "", prefix: false, keysOnly: true, viewId: "leader" };
  return read(options, { ...probe, render: () => ({ status: 200, body: JSON.stringify(url.host) }) });
};

export const CONSUL_API: Adapter = {
  route,
  tokenOf: (headers, url) => url.searchParams.get("token") || headers.get("x-consul-token") || null,
  // Consul reports every temporary failure as 500, which is the only status that Patroni retries.
  translate: (response) =>
    response.status === 503 ? new Response(response.body, { status: 500, headers: response.headers }) : response,
};
