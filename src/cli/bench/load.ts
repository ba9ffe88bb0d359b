// A closed-loop load generator. It is lighter than the real client, so that the cluster is the bottleneck.
import type { ClientRequest, ClientResponse, OpenedResult } from "../../protocol/requests.ts";
import { type DatagramSocket, receiveAll } from "../../system/net/datagram_socket.ts";
import type { MessageSecurity } from "../../system/security/message_security.ts";
import { decodeDatagram, encodeRequests } from "../../protocol/wire/datagram.ts";
import { pollUntil } from "../shared/poll.ts";

const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 500;
const RESEND_CHECK_INTERVAL_MS = 10;
/** Clients switch to the next node after this long without any response. */
const FAILOVER_MS = 500;
/** Maximum requests per flush. More would overflow the node's receive buffer. */
const MAX_BURST = 400;
/** The timeout sent with each request. */
const NODE_TIMEOUT_MS = 5000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export type NodeAt = readonly [name: string, address: Deno.NetAddr];

export type LoadOperation = "write" | "read";

export interface LoadOptions {
  /** The socket that all clients share. */
  readonly socket: DatagramSocket;
  readonly cluster: string;
  /** Clients start with the first node and fail over to the next. */
  readonly nodes: readonly NodeAt[];
  /** Encrypts messages if the cluster has a secret. */
  readonly security?: MessageSecurity | undefined;
  readonly clients: number;
  /** The key that all clients write and read. */
  readonly key: string;
  readonly value: string;
}

export interface LoadResult {
  readonly elapsedMs: number;
  readonly latenciesMs: Float64Array;
  /** The number of operations that were refused or have an unknown outcome. */
  readonly errors: number;
}

/** A client with one request at a time. */
interface LoadClient {
  session: OpenedResult["session"] | null;
  sequence: number;
  request: ClientRequest | null;
  beganMs: number;
  dueMs: number;
  backoffMs: number;
}

/** Many clients with one socket. Requests from the same step share datagrams. */
export class Load {
  readonly #clients: LoadClient[];
  readonly #waiting = new Map<string, LoadClient>();
  readonly #name = crypto.randomUUID().slice(0, 8);
  readonly #outbox: ClientRequest[] = [];
  readonly #timer: ReturnType<typeof setInterval>;
  #operation: LoadOperation = "write";
  #target = 0;
  #requests = 0;
  #running = false;
  #latenciesMs: number[] = [];
  #errors = 0;
  #lastResponseMs = 0;
  #smoothedLatencyMs = 0;
  #isFlushDue = false;

  /** Does nothing until `run` is called. */
  constructor(readonly options: LoadOptions) {
    this.#clients = Array.from({ length: options.clients }, () => ({
      ...{ session: null, sequence: 0, request: null, beganMs: 0, dueMs: 0, backoffMs: 0 },
    }));
    // Closing the socket ends the load.
    receiveAll(options.socket, (bytes) => this.#received(bytes)).catch(() => this.close());
    this.#timer = setInterval(() => this.#resendOverdue(), RESEND_CHECK_INTERVAL_MS);
  }

  get done(): number {
    return this.#latenciesMs.length;
  }

  /** Has every client repeat the operation for `forMs`. Operations still in flight at the end are not counted. */
  async run(operation: LoadOperation, forMs: number): Promise<LoadResult> {
    this.#operation = operation;
    this.#latenciesMs = [];
    this.#errors = 0;
    this.#running = true;
    const beganMs = this.#lastResponseMs = performance.now();
    for (const client of this.#clients) this.#next(client);
    await new Promise((resolve) => setTimeout(resolve, forMs));
    const elapsedMs = performance.now() - beganMs;
    const latenciesMs = Float64Array.from(this.#latenciesMs).sort();
    this.#running = false;
    // Drain requests in flight, so that they do not slow the next run.
    await pollUntil(() => this.#waiting.size === 0, NODE_TIMEOUT_MS, RESEND_CHECK_INTERVAL_MS);
    // The outcome of unfinished updates is unknown, so their sessions cannot be reused.
    for (const client of this.#waiting.values()) client.session = null;
    this.#waiting.clear();
    return { elapsedMs, latenciesMs, errors: this.#errors };
  }

  close(): void {
    clearInterval(this.#timer);
    this.#running = false;
    this.options.socket.close();
  }

  #next(client: LoadClient): void {
    if (!this.#running) return;
    const requestId = `${this.#name}.${this.#requests++}`;
    const { session } = client;
    const { key, value } = this.options;
    if (this.#operation === "read") {
      client.request = { operation: "get", requestId, key, local: false, timeoutMs: NODE_TIMEOUT_MS };
    } else if (session === null) client.request = { operation: "open", requestId };
    else {
      const update = { key, value, session: [...session, ++client.sequence] } as const;
      client.request = { operation: "propose", requestId, update, timeoutMs: NODE_TIMEOUT_MS };
    }
    client.beganMs = performance.now();
    client.backoffMs = Math.max(MIN_BACKOFF_MS, 3 * this.#smoothedLatencyMs);
    this.#waiting.set(requestId, client);
    this.#send(client, client.request);
  }

  #send(client: LoadClient, request: ClientRequest): void {
    client.dueMs = performance.now() + client.backoffMs;
    if (client.backoffMs < MAX_BACKOFF_MS) client.backoffMs *= 2;
    this.#outbox.push(request);
    // Requests made before the next turn of the event loop share datagrams.
    if (!this.#isFlushDue) setImmediate(() => this.#flush());
    this.#isFlushDue = true;
  }

  #flush(): void {
    this.#isFlushDue = false;
    const { socket, nodes, cluster, security } = this.options;
    const [node, address] = nodes[this.#target]!;
    // A datagram that cannot be sent counts as lost, and is resent.
    for (const text of encodeRequests(this.#outbox.splice(0, MAX_BURST), cluster)) {
      const plain = encoder.encode(text);
      socket.send(security?.seal(node, plain) ?? plain, address).catch(() => {});
    }
  }

  #resendOverdue(): void {
    const nowMs = performance.now();
    if (this.#outbox.length > 0) return this.#flush();
    if (this.#waiting.size > 0 && nowMs - this.#lastResponseMs > FAILOVER_MS) {
      this.#target = (this.#target + 1) % this.options.nodes.length;
      this.#lastResponseMs = nowMs;
    }
    for (const [requestId, client] of this.#waiting) {
      if (client.dueMs > nowMs) continue;
      if (client.request !== null) this.#send(client, client.request);
      else {
        this.#waiting.delete(requestId);
        this.#next(client);
      }
    }
  }

  #received(bytes: Uint8Array): void {
    const opened = this.options.security?.open(bytes) ?? { payload: bytes };
    if ("refused" in opened) return;
    const decoded = decodeDatagram(decoder.decode(opened.payload));
    if (decoded.kind !== "responses") return;
    this.#lastResponseMs = performance.now();
    for (const response of decoded.responses) {
      const client = this.#waiting.get(response.requestId);
      if (client === undefined) continue;
      this.#waiting.delete(response.requestId);
      this.#answered(client, response);
    }
  }

  #answered(client: LoadClient, response: ClientResponse): void {
    if (response.result === "opened") {
      client.session = response.session;
      client.sequence = 0;
      return this.#next(client);
    }
    if (response.result === "value" || (response.result === "proposed" && response.outcome === "chosen")) {
      const latencyMs = performance.now() - client.beganMs;
      this.#latenciesMs.push(latencyMs);
      this.#smoothedLatencyMs += (Math.min(latencyMs, MAX_BACKOFF_MS) - this.#smoothedLatencyMs) / 64;
      return this.#next(client);
    }
    if (response.result === "redirected" && client.request !== null) {
      const master = this.options.nodes.findIndex(([name]) => name === response.master);
      if (master >= 0) this.#target = master;
      this.#waiting.set(response.requestId, client);
      return this.#send(client, client.request);
    }
    this.#errors++;
    // The outcome is unknown, so the session cannot be reused. After a refusal, wait a little.
    client.session = null;
    client.request = null;
    client.dueMs = performance.now() + MIN_BACKOFF_MS;
    this.#waiting.set(response.requestId, client);
  }
}

/** Returns a percentile of the sorted latencies; `null` if there are none. */
export function percentile(latenciesMs: Float64Array, percent: number): number | null {
  return latenciesMs[Math.min(Math.floor(latenciesMs.length * percent / 100), latenciesMs.length - 1)] ?? null;
}
