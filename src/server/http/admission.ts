import { ReadPacer, TURN_BYTES } from "../../system/net/connection_listener.ts";
import { MAX_UPDATE_BYTES } from "../../store/limits.ts";
import { MAX_WAIT_MS, type Release } from "./pool.ts";
import type { HttpRequest } from "./requests.ts";
import { type HttpResponse, text, TRY_AGAIN } from "./responses.ts";
import type { Exchange } from "./connections/exchange.ts";
import type { Shares } from "./shares.ts";

/** Smaller bodies never wait. */
const FREE_BYTES = 2048;

/** How to give up each request's share of the memory for uploads. */
const uploadShares = new WeakMap<HttpRequest, Release>();
const reads = new WeakSet<HttpRequest>();

/** A user with more connections is paced. */
const MAX_UNPACED_CONNECTIONS = 256;
/** How many responses all paced users together get per tick of a timer. */
const RESPONSES_PER_TURN = 16;
const pacers = new Map<string, ReadPacer>();

type Answer = () => HttpResponse | Promise<HttpResponse>;

/** Treats a request whose body has been read like a GET, so that it does not hold up uploads while it waits. */
export function admitAsRead(request: HttpRequest): void {
  reads.add(request);
  uploadShares.get(request)?.();
}

/**
 * Counts the connection, the request and any large body towards the user's shares, then answers. Large bodies wait for
 * free memory.
 */
export async function admit(shares: Shares, exchange: Exchange, answer: Answer): Promise<HttpResponse> {
  const { user, method } = exchange;
  if (!exchange.carrier.link.assign(user)) return busyResponse("has too many connections");
  const release = shares.requests.take(user);
  if (release === null) return busyResponse(`has ${shares.requests.limit} requests in progress`);
  try {
    const uploadBytes = method === "GET" ? 0 : expectedBytes(exchange);
    const response = await (uploadBytes > FREE_BYTES ? upload(shares, exchange, uploadBytes, answer) : answer());
    const bytes = response.body instanceof Uint8Array && method !== "HEAD" ? response.body.length : 0;
    // Only a read's response may be replaced by a refusal, because a write has taken effect by then.
    // Consul's read-only transactions use PUT. Like all its reads, they return an index.
    const mayWait = bytes > FREE_BYTES &&
      (method === "GET" || reads.has(exchange) || response.headers.has("x-consul-index"));
    if (!mayWait) return response;
    exchange.onEnd = await shares.download_bytes.wait(user, exchange, bytes);
    return exchange.onEnd === null ? busyResponse("is sending too many large values") : response;
  } finally {
    release();
    if (shares.connections.usedBy(user) > MAX_UNPACED_CONNECTIONS) await pace(user);
  }
}

async function upload(shares: Shares, exchange: Exchange, bytes: number, answer: Answer): Promise<HttpResponse> {
  const { signal } = exchange;
  const untilMs = performance.now() + MAX_WAIT_MS;
  const release = await shares.upload_bytes.wait(exchange.user, exchange, bytes);
  if (release !== null) uploadShares.set(exchange, release);
  try {
    // After a long wait the client may have retried elsewhere, and this copy could overwrite a later write.
    const isFresh = !signal.aborted && performance.now() < untilMs;
    return release !== null && isFresh ? await answer() : busyResponse("is receiving too many large values");
  } finally {
    release?.();
  }
}

/**
 * Delays a response to a user with many connections. Deno serves ready sockets from one queue, where thousands of busy
 * connections would hold up the peers' messages for seconds. So responses are released more slowly than that queue
 * drains. This needs a timer, because the queue does not drain between turns of `setImmediate`.
 */
function pace(user: string): Promise<void> | null {
  if (!pacers.has(user)) pacers.set(user, new ReadPacer((next) => setTimeout(next)));
  const pacedUsers = [...pacers].filter(([name, { isBusy }]) => isBusy || name === user).length;
  return pacers.get(user)!.admit(pacedUsers * TURN_BYTES / RESPONSES_PER_TURN);
}

/** Assumed for a body of unknown length. Most are small, and at the maximum size two would hold up all others. */
const USUAL_BODY_BYTES = 300_000;

function expectedBytes({ headers, body }: HttpRequest): number {
  if (body === null) return 0;
  return Math.min(parseInt(headers.get("content-length") ?? `${USUAL_BODY_BYTES}`), MAX_UPDATE_BYTES);
}

function busyResponse(why: string): HttpResponse {
  return text(503, `this node ${why}: try again later, or ask another node`, { ...TRY_AGAIN, connection: "close" });
}
