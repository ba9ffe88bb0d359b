// Generates load with many clients in one process. It uses little processor time itself, so that the result depends on the cluster.
import type { ClientRequest, ClientResponse, OpenedResult } from "../../node/requests.ts";
import { type DatagramSocket, receiveAll } from "../../runtime/datagram_socket.ts";
import type { FormBook } from "../../runtime/form_book.ts";
import { PLAIN } from "../../runtime/seal.ts";
import { decodeDatagram, encodeRequests } from "../../wire/datagram.ts";

/** The first and the longest delay before a request is resent, in milliseconds. */
const [MIN_PAUSE_MS, MAX_PAUSE_MS] = [50, 500];
/** How often to check for requests to resend, in milliseconds. */
const SWEEP_MS = 10;
/** After this many attempts without an answer, the next node is asked. */
const COPIES = 3;
/** How long a node may try, in milliseconds. */
const NODE_TIMEOUT_MS = 5000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export type NodeAt = readonly [name: string, address: Deno.NetAddr];

export type LoadOperation = "write" | "read";

export interface LoadOptions {
  /** The socket that all clients share. */
  readonly socket: DatagramSocket;
  readonly cluster: string;
  /** The nodes. The clients ask the first one, and another one if it is silent. */
  readonly nodes: readonly NodeAt[];
  /** Protects messages, if there is a secret. */
  readonly forms?: FormBook | undefined;
  readonly clients: number;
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
  pauseMs: number;
  copies: number;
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

  /** Does nothing until `run` is called. */
  constructor(readonly options: LoadOptions) {
    this.#clients = Array.from({ length: options.clients }, () => ({
      ...{ session: null, sequence: 0, request: null, beganMs: 0, dueMs: 0, pauseMs: 0, copies: 0 },
    }));
    // Closing the socket ends the load.
    receiveAll(options.socket, (bytes) => this.#received(bytes)).catch(() => this.close());
    this.#timer = setInterval(() => this.#sweep(), SWEEP_MS);
  }

  get done(): number {
    return this.#latenciesMs.length;
  }

  /** Runs the operation on all clients for this time, one after the other. Operations that are not finished by then do not count. */
  async run(operation: LoadOperation, forMs: number): Promise<LoadResult> {
    this.#operation = operation;
    this.#latenciesMs = [];
    this.#errors = 0;
    this.#running = true;
    const beganMs = performance.now();
    for (const client of this.#clients) this.#next(client);
    await new Promise((resolve) => setTimeout(resolve, forMs));
    const elapsedMs = performance.now() - beganMs;
    const latenciesMs = Float64Array.from(this.#latenciesMs).sort();
    this.#running = false;
    this.#waiting.clear();
    // The outcome of unfinished updates is unknown, so their sessions cannot be reused.
    if (operation === "write") { for (const client of this.#clients) client.session = null; }
    return { elapsedMs, latenciesMs, errors: this.#errors };
  }

  /** Ends all of it, and closes the socket. */
  close(): void {
    clearInterval(this.#timer);
    this.#running = false;
    this.options.socket.close();
  }

  #next(client: LoadClient): void {
    const requestId = `${this.#name}.${this.#requests++}`;
    const { session } = client;
    if (this.#operation === "read") {
      client.request = { operation: "get", requestId, local: false, timeoutMs: NODE_TIMEOUT_MS };
    } else if (session === null) client.request = { operation: "open", requestId };
    else {
      const update = { value: this.options.value, session: [...session, ++client.sequence] } as const;
      client.request = { operation: "propose", requestId, update, timeoutMs: NODE_TIMEOUT_MS };
    }
    client.beganMs = performance.now();
    client.copies = 0;
    client.pauseMs = MIN_PAUSE_MS;
    this.#waiting.set(requestId, client);
    this.#send(client, client.request);
  }

  #send(client: LoadClient, request: ClientRequest): void {
    client.dueMs = performance.now() + client.pauseMs;
    client.pauseMs = Math.min(client.pauseMs * 2, MAX_PAUSE_MS);
    client.copies++;
    // Requests made before the next turn of the event loop share datagrams.
    if (this.#outbox.length === 0) setImmediate(() => this.#flush());
    this.#outbox.push(request);
  }

  #flush(): void {
    const { socket, nodes, cluster, forms } = this.options;
    const [node, address] = nodes[this.#target]!;
    // A datagram that cannot be sent counts as lost, and is resent.
    for (const text of encodeRequests(this.#outbox, cluster)) {
      const plain = encoder.encode(text);
      const letter = forms?.write(node, plain);
      socket.send(letter?.question ?? letter?.bytes ?? plain, address).catch(() => {});
    }
    this.#outbox.length = 0;
  }

  #sweep(): void {
    const nowMs = performance.now();
    for (const client of this.#waiting.values()) {
      if (client.dueMs > nowMs) continue;
      if (client.request === null) this.#next(client);
      else {
        if (client.copies % COPIES === 0) this.#target = (this.#target + 1) % this.options.nodes.length;
        this.#send(client, client.request);
      }
    }
  }

  #received(bytes: Uint8Array): void {
    const { forms } = this.options;
    const opened = forms?.seal.open(bytes) ?? { sender: null, payload: bytes, manner: PLAIN };
    if ("refused" in opened) return;
    const { sender, payload, manner } = opened;
    if (sender !== null) forms?.heard(sender, manner);
    const decoded = decodeDatagram(decoder.decode(payload));
    if (decoded.kind !== "responses" || !this.#running) return;
    for (const response of decoded.responses) {
      if (sender !== null && response.result === "refused") forms?.refused(sender, response.requestId);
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
      this.#latenciesMs.push(performance.now() - client.beganMs);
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
    client.dueMs = performance.now() + MIN_PAUSE_MS;
    this.#waiting.set(response.requestId, client);
  }
}

/** Returns a percentile of the latencies, in milliseconds; `null` if there are none. */
export function percentile(latenciesMs: Float64Array, percent: number): number | null {
  return latenciesMs[Math.min(Math.floor(latenciesMs.length * percent / 100), latenciesMs.length - 1)] ?? null;
}
