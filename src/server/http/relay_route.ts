// Carries the client protocol for clients with a token. A request for another node is forwarded, so one address reaches
// them all.
import { isLongPoll, workOf } from "../../client/transport/timing.ts";
import type { ClientRequest, ClientResponse } from "../../protocol/requests.ts";
import { addText } from "../../store/rows/digest.ts";
import { MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { clientRequest } from "../../protocol/wire/client_shapes.ts";
import { HOLD_MS, type RelayReply } from "../../protocol/wire/relay.ts";
import type { Access } from "./access/access.ts";
import { relay } from "./access/protocol.ts";
import { admitAsRead } from "./admission.ts";
import type { RequestCounts } from "./counts.ts";
import type { RequestTarget } from "./request_target.ts";
import { bodyOf, type HttpRequest, parseJson, type Requester, RequestError, validate } from "./requests.ts";
import { type HttpResponse, json, notAllowed } from "./responses.ts";
import type { StoreOptions } from "./store.ts";

/** The largest update, with space for the rest of its request. */
const MAX_REQUEST_BYTES = MAX_UPDATE_BYTES + 4000;
/** Enough for the largest update on a slow link, and below the usual timeout of a proxy. */
const MAX_WAIT_MS = 30_000;

export async function relayRoute(
  access: Access,
  http: HttpRequest,
  url: RequestTarget,
  { durations }: RequestCounts,
): Promise<HttpResponse> {
  if (http.method !== "POST") return notAllowed("POST");
  const { name, node } = access.cluster();
  const beganMs = performance.now();
  const sent = parseJson(await bodyOf(http, MAX_REQUEST_BYTES));
  const request = validate<ClientRequest>("the request", clientRequest, sent);
  const target = url.searchParams.get("node") ?? name;
  const work = workOf(request);
  const { read, write } = access.authenticate();
  const rights = `${addText(1, JSON.stringify([read, write]))}`;
  if (work !== "write") admitAsRead(http);
  const response = await relay(access, request, (store, checked) => forward(store, target, checked, http))
    .catch((error) => {
      // If the token's rights have changed, a proxy may have sent this write before, with success. Give no answer
      // instead of a refusal.
      const hadOtherRights = (url.searchParams.get("rights") ?? rights) !== rights;
      if (work === "write" && hadOtherRights && error instanceof RequestError) return null;
      throw error;
    });
  if (work !== "nothing" && response !== null && !["status", "redirected"].includes(response.result)) {
    durations[work].add(performance.now() - beganMs);
  }
  const reply: RelayReply = {
    via: name,
    members: node.state.members.names,
    // A constant request ID makes the answers to the polls that one change wakes identical, so that they can share
    // memory.
    response: response && { ...response, requestId: "-" },
    readable: [...read, ...write].sort()[0],
    rights,
    master: node.leaseStatus().master,
  };
  // If this node is cut off, close the connection. A TCP load balancer would otherwise keep sending its requests here.
  return json(200, reply, response === null && !node.execution.health.isInTouch ? { connection: "close" } : {});
}

async function forward(
  { client, polls, name, node, stopping }: StoreOptions,
  target: string,
  request: ClientRequest,
  { signal: disconnected, user }: Requester,
): Promise<ClientResponse | null> {
  if (disconnected.aborted) return null;
  const member = target === name ? { name, address: "" } : node.state.members.find(target);
  // Clients may go on asking a removed member. Let the request time out as if that node were down, instead of blaming
  // this one.
  const ask = (request: ClientRequest, timeoutMs: number, signal: AbortSignal) =>
    member ? client.relay(member, request, timeoutMs, signal) : waitForTimeout(timeoutMs, signal);
  if (!isLongPoll(request) || !("timeoutMs" in request)) {
    // Give up at once if this node is cut off from the target. Behind a load balancer, the client's retry may reach one
    // that is not.
    const isOutOfReach = target !== name && !node.execution.health.isInTouch &&
      node.membership.heartbeats.of(target) === null;
    // Wait for a write to this node even if the client leaves, because the audit log needs its outcome. Do not do so
    // for a peer, which may be dead: the write would keep its memory until the timeout.
    const outlasts = request.operation === "propose" && target === name;
    return isOutOfReach
      ? null
      : await ask(request, MAX_WAIT_MS, outlasts ? new AbortController().signal : disconnected);
  }
  if (stopping.aborted) return null;
  const end = new AbortController();
  disconnected.addEventListener("abort", () => end.abort());
  const reason = `node ${name} has too many long polls: try again later, or ask another node`;
  const busy = { result: "refused", reason, cause: "busy", requestId: request.requestId, node: name } as const;
  let hasGivenWay = false;
  const release = polls.admit(user, () => end.abort(), () => hasGivenWay = true);
  if (release === null) return busy;
  // Limit the poll's timeout, because the target is not told when the client disconnects and keeps the poll until then.
  const timeoutMs = Math.min(request.timeoutMs, HOLD_MS);
  const response = await ask({ ...request, timeoutMs }, timeoutMs || HOLD_MS, end.signal).finally(release);
  return response ?? (hasGivenWay ? busy : null);
}

function waitForTimeout(timeoutMs: number, signal: AbortSignal): Promise<null> {
  const { promise, resolve } = Promise.withResolvers<null>();
  const timer = setTimeout(resolve, timeoutMs, null);
  signal.addEventListener("abort", () => resolve(null));
  return promise.finally(() => clearTimeout(timer));
}
