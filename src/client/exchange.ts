// Retransmits requests until they are answered or time out, over UDP first and then over TCP.
import { type ClientRequest, type ClientResponse, OPEN_ID } from "../node/requests.ts";
import type { AddressBook } from "../net/address_book.ts";
import { isLoopback } from "../net/addresses.ts";
import { encodeText } from "../platform/bytes.ts";
import type { Connection } from "../net/connection.ts";
import { Connections } from "../net/connections.ts";
import { type DatagramSocket, maxDatagramBytes, receiveAll } from "../net/datagram_socket.ts";
import { isNamed } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";
import { CipherNegotiation, type OutgoingMessage } from "../security/version_1_negotiation.ts";
import { type AuthFailure, parseAuthFailure, parsePlaintextRefusal } from "../security/auth_failures.ts";
import { fingerprintIn, type MessageSecurity, PLAIN, type Protection } from "../security/message_security.ts";
import { MIN_RELOAD_INTERVAL_MS, RELOAD_INTERVAL_MS } from "../security/secret_file.ts";
import { clientRequest } from "../wire/client_shapes.ts";
import { decodeDatagram, encodeRequests, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../wire/datagram.ts";
import { legacyCauseOf } from "./legacy_causes.ts";
import { RetryTiming, workOf } from "./retry_timing.ts";

/** Number of unanswered datagrams before TCP is tried. */
const MAX_UNANSWERED = 2;
/** A request that takes this long suggests that the cluster has moved. */
const LATE_MS = 1000;
/**
 * Appended to the ID of a read sent over TCP. A node answers duplicates of a pending request only once, possibly by a
 * datagram that cannot get through, so the TCP copy needs its own ID.
 */
const TCP_ID_SUFFIX = "~";
/** Other requests keep their ID to avoid being queued twice. Every nth retry repeats them over TCP to fetch the result. */
const TCP_RESEND_EVERY = 5;
/** A node cannot tell when a UDP client has left, so a watch by datagram expires soon unless it is retransmitted. */
const UDP_WATCH_MS = 2000;
/** How long to assume that a node only signs (protocol version 1) before checking for an upgrade. */
const SIGNED_MS = 10_000;
/** How long an authentication failure is reported as the reason for a node's silence. */
const AUTH_FAILURE_MS = 3000;

/** A request without its ID. */
export type Question = ClientRequest extends infer R ? R extends ClientRequest ? Omit<R, "requestId"> : never : never;

export interface AskOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

export interface ExchangeOptions {
  /** The socket. `close` closes it. */
  readonly socket: DatagramSocket;
  readonly cluster: string;
  readonly book: AddressBook;
  /** Protects messages, if there is a secret. */
  readonly security: MessageSecurity | null;
  /** Distinguishes the cluster that the client follows from others with the same name. */
  readonly tracker: { readonly id: string | undefined; accepts(response: ClientResponse): boolean; doubt(): void };
}

interface Pending {
  readonly node: string;
  readonly request: ClientRequest;
  readonly finish: (response: ClientResponse | null) => void;
  readonly fail: (error: unknown) => void;
  /** Set while a watch waits on its connection without retransmissions. Resumes them. */
  resume?: (() => void) | undefined;
  /** Number of transmissions so far. */
  sent: number;
  /** Whether it waits for a connection that is being opened. */
  isConnecting?: boolean;
  /** The last connection that carried it. */
  connection: Connection | null;
}

function isRead({ operation }: ClientRequest): boolean {
  return ["get", "list", "leases", "status", "watch"].includes(operation);
}

function asDatagram({ request }: Pending): ClientRequest {
  return request.operation === "watch" ? { ...request, timeoutMs: Math.min(request.timeoutMs, UDP_WATCH_MS) } : request;
}

/** Guards against queueing a large request repeatedly on a slow connection. */
function isInFlightOverTcp({ isConnecting = false, connection }: Pending): boolean {
  return isConnecting || (connection !== null && !connection.isClosed);
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Matches responses to requests. Request IDs are random, so an off-path sender cannot forge a response. */
export class Exchange {
  readonly timing: RetryTiming = new RetryTiming();
  #pending = new Map<string, Pending>();
  /** Requests to send in the next microtask, by node. */
  #outbox = new Map<string, Pending[]>();
  readonly #connections = new Connections(
    (line, connection) => this.#receivedLine(line, connection),
    (connection) => this.#resumeWatches(connection),
  );
  /** Nodes whose datagrams probably do not get through. Requests to them use TCP immediately. */
  readonly #prefersTcp = new Set<string>();
  readonly #negotiation: CipherNegotiation | null;
  /** The last authentication failure of each node that has not responded since. */
  readonly #authFailures = new Map<string, { readonly failure: AuthFailure | null; readonly atMs: number }>();
  /** How the last requests were protected. */
  #protection: Protection = PLAIN;
  #stopSecretsTimer: (() => void) | null = null;
  #closed = false;

  /** Starts receiving on the socket. */
  constructor(readonly options: ExchangeOptions) {
    this.#negotiation = options.security && new CipherNegotiation(options.security, SIGNED_MS);
    receiveAll(options.socket, (bytes, from) => this.#received(bytes, from, false)).catch(() => this.close());
  }

  /** Asks a node; returns `null` if there is no answer in time. All copies of the request have the same ID. */
  ask(node: string, question: Question, { timeoutMs, signal }: AskOptions): Promise<ClientResponse | null> {
    if (signal?.aborted || this.#closed) return Promise.resolve(null);
    const requestId = `${OPEN_ID}${crypto.randomUUID()}`;
    const request: ClientRequest = { ...question, requestId };
    // Requests share datagrams, and one invalid request would make a node discard them all.
    const problem = clientRequest(request);
    if (problem !== null) {
      return Promise.resolve({
        result: "refused",
        reason: `the request is not valid: ${problem}`,
        cause: "invalid",
        requestId,
        node,
      });
    }
    const work = workOf(question);
    const beganMs = performance.now();
    const deadlineMs = beganMs + timeoutMs;
    return new Promise((resolve, reject) => {
      let stopTimer = () => {};
      const finish = (response: ClientResponse | null) => {
        stopTimer();
        this.#pending.delete(requestId);
        signal?.removeEventListener("abort", abort);
        if (response !== null) {
          this.timing.answered(node, work, response, performance.now() - beganMs, pending.sent > 1);
        }
        resolve(response);
      };
      const abort = () => finish(null);
      const pending: Pending = { node, request, finish, fail: reject, sent: 0, connection: null };
      const send = () => {
        const leftMs = deadlineMs - performance.now();
        if (leftMs <= 0) return finish(null);
        pending.resume = undefined;
        if (request.operation === "watch" && pending.connection?.isClosed === false) {
          stopTimer = platform.startTimer(leftMs, abort);
          pending.resume = () => {
            stopTimer();
            send();
          };
          return this.#watchSecrets();
        }
        // Watches are silent by design, and surveys must not cause further surveys.
        const isLate = performance.now() - beganMs >= LATE_MS && request.operation !== "watch" &&
          request.operation !== "status";
        if (isLate) this.options.tracker.doubt();
        this.#sendSoon(pending);
        // Cap the delay, so that even a slow node gets a retry before the deadline.
        const retryDelayMs = this.timing.retryDelayMs(node, work, pending.sent + 1, timeoutMs / 2);
        stopTimer = platform.startTimer(Math.min(retryDelayMs, leftMs), send);
      };
      signal?.addEventListener("abort", abort);
      this.#pending.set(requestId, pending);
      send();
    });
  }

  /** Returns the authentication failure that this node recently reported, if any. */
  authFailureOf(node: string): AuthFailure | null {
    const last = this.#authFailures.get(node);
    return last !== undefined && performance.now() - last.atMs < AUTH_FAILURE_MS ? last.failure : null;
  }

  get closed(): boolean {
    return this.#closed;
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /** Ends the requests that name a session or an instance, because they must not reach another cluster. */
  endClusterRequests(): void {
    for (const { request, finish } of [...this.#pending.values()]) {
      if (request.operation === "watch" || workOf(request) === "write") finish(null);
    }
  }

  /** Ends all waiting requests, and closes the socket. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#stopSecretsTimer?.();
    this.options.socket.close();
    this.#connections.close();
    for (const { finish } of [...this.#pending.values()]) finish(null);
  }

  /** Requests to the same node share a datagram. */
  #sendSoon(pending: Pending): void {
    const others = this.#outbox.get(pending.node);
    if (others !== undefined) return void others.push(pending);
    if (this.#outbox.size === 0) queueMicrotask(() => this.#sendAll());
    this.#outbox.set(pending.node, [pending]);
  }

  /** Resends pending requests after negotiation shows that the node could not decrypt them. */
  #resendTo(node: string): void {
    for (const pending of this.#pending.values()) if (pending.node === node) this.#sendSoon(pending);
  }

  /** Reloads the secret file, sooner when retransmitting, because a rotated secret may be the cause. */
  #reloadSecrets(batch: readonly Pending[]): void {
    const { security } = this.options;
    if (security === null) return;
    security.refresh(batch.some(({ sent }) => sent > 0) ? MIN_RELOAD_INTERVAL_MS : RELOAD_INTERVAL_MS);
    if (security.protection === this.#protection) return;
    this.#protection = security.protection;
    // Responses use the secret of their request, which is being retired, so resend over TCP with the new one.
    for (const pending of this.#pending.values()) pending.connection = null;
    this.#resumeWatches(null);
  }

  /** Parked watches send nothing, so they need a timer to notice a rotation. */
  #watchSecrets(): void {
    if (this.options.security === null) return;
    this.#stopSecretsTimer ??= platform.startTimer(RELOAD_INTERVAL_MS / 2, () => {
      this.#stopSecretsTimer = null;
      this.#reloadSecrets([]);
      if ([...this.#pending.values()].some(({ resume }) => resume)) this.#watchSecrets();
    });
  }

  #resumeWatches(connection: Connection | null): void {
    if (this.#closed) return;
    for (const pending of this.#pending.values()) {
      if (pending.connection !== connection) continue;
      if (connection !== null) this.options.tracker.doubt();
      pending.resume?.();
    }
  }

  #sendAll(): void {
    for (const [node, batch] of this.#outbox) {
      this.#reloadSecrets(batch);
      for (const pending of batch) pending.sent++;
      const addresses = this.options.book.addressesOf(node);
      const maxUnits = addresses.every(({ hostname }) => isLoopback(hostname)) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      const large: Uint8Array[] = [];
      if (batch.some(({ sent }) => sent > MAX_UNANSWERED)) this.#negotiation?.doubt(node);
      for (const { bytes, question } of this.#encode(node, batch.map(asDatagram), maxUnits)) {
        const datagram = question ?? bytes;
        const isSmall = addresses.every((address) => datagram.length <= maxDatagramBytes(address));
        if (!isSmall) large.push(bytes);
        if (isSmall) this.#send(addresses, datagram, batch);
        else if (question !== null) this.#send(addresses, this.#negotiation!.ask(node), batch);
      }
      const prefersTcp = this.#prefersTcp.has(node) && this.#connections.to(node) !== null;
      for (const pending of large.length === 0 ? batch : []) {
        if (pending.sent % TCP_RESEND_EVERY === 0 && !isRead(pending.request)) pending.connection = null;
      }
      const overTcp = batch.filter((pending) =>
        (large.length > 0 || prefersTcp ||
          pending.sent > (pending.request.operation === "watch" ? 1 : MAX_UNANSWERED)) &&
        !isInFlightOverTcp(pending)
      );
      this.#sendOverTcp(node, overTcp, () => {
        for (const bytes of large) this.#send(addresses, bytes, batch);
      });
    }
    this.#outbox.clear();
  }

  /** Calls `fallback` once if no connection can be established. */
  #sendOverTcp(node: string, batch: readonly Pending[], fallback: () => void): void {
    let isRefused = false;
    const settle = (connection: Connection | null) => {
      for (const pending of batch) Object.assign(pending, { connection, isConnecting: false });
    };
    for (const pending of batch) pending.isConnecting = true;
    const requests = batch.map(({ request }) =>
      isRead(request) ? { ...request, requestId: request.requestId + TCP_ID_SUFFIX } : request
    );
    for (const { bytes } of this.#encode(node, requests, MAX_PACKED_UNITS)) {
      const line = this.options.security?.toLine(bytes) ?? bytes;
      this.#connections.send(node, () => this.options.book.allAddressesOf(node), line, () => {
        settle(null);
        if (!isRefused) fallback();
        isRefused = true;
      }, settle);
    }
  }

  #encode(node: string, requests: readonly ClientRequest[], maxUnits: number): OutgoingMessage[] {
    const { cluster, tracker: { id: clusterId } } = this.options;
    const named = clusterId === undefined
      ? requests
      : requests.map((request) => request.operation === "status" ? request : { ...request, clusterId });
    return encodeRequests(named, cluster, maxUnits).map((text) => {
      const bytes = encodeText(text);
      return this.#negotiation?.write(node, bytes) ?? { bytes, question: null };
    });
  }

  #send(addresses: readonly Deno.NetAddr[], bytes: Uint8Array, batch: readonly Pending[]): void {
    for (const address of addresses) {
      this.options.socket.send(bytes, address).catch((error) => {
        // A datagram that cannot be sent counts as lost, unless the program has no permission to send.
        if (isNamed(error, "NotCapable")) { for (const { fail } of batch) fail(error); }
      });
    }
  }

  #receivedLine(line: Uint8Array, connection: Connection): void {
    const refusal = parsePlaintextRefusal(line);
    if (refusal === null) return this.#received(line, connection.stream.address, true);
    const node = [...this.#pending.values()].find(({ node }) => this.#connections.to(node) === connection)?.node;
    if (node === undefined) return;
    const failure = parseAuthFailure(
      refusal,
      node,
      this.#protection === PLAIN ? null : fingerprintIn(this.#protection),
    );
    this.#authFailures.set(node, { failure, atMs: performance.now() });
  }

  #received(bytes: Uint8Array, from: Deno.NetAddr, isConnected: boolean): void {
    const { security, book } = this.options;
    const opened = security === null ? { sender: null, payload: bytes, protection: PLAIN } : security.open(bytes);
    if ("refused" in opened) return;
    const { sender, payload, protection } = opened;
    const decoded = decodeDatagram(decoder.decode(payload));
    if (decoded.kind !== "responses") return;
    if (sender !== null) this.#negotiation?.heard(sender, protection);
    for (const response of decoded.responses) {
      if (sender !== null && this.#negotiation?.refused(sender, response.requestId)) this.#resendTo(sender);
      const pending = this.#pending.get(
        isConnected ? response.requestId.replace(TCP_ID_SUFFIX, "") : response.requestId,
      );
      if (pending === undefined || (sender !== null && sender !== pending.node)) continue;
      this.#authFailures.delete(pending.node);
      if (!this.options.tracker.accepts(response)) {
        // Ignore the route too: the node of the right cluster may be at another address.
        pending.connection = null;
        if (response.result === "status") pending.finish(response);
        else if (isConnected) pending.resume?.();
        continue;
      }
      if (response.result === "refused" && (response.cause ?? legacyCauseOf(response)) === "use_tcp") {
        if (!isRead(pending.request)) pending.connection = null;
        this.#connections.clearReconnectDelay(pending.node);
        if (!isInFlightOverTcp(pending)) this.#sendOverTcp(pending.node, [pending], () => pending.finish(response));
        continue;
      }
      const isLarge = bytes.length > maxDatagramBytes(from);
      if (!isConnected) {
        book.heard(pending.node, from);
        if (isLarge) this.#prefersTcp.delete(pending.node);
      } else if (isLarge || !book.isHeard(pending.node)) this.#prefersTcp.add(pending.node);
      pending.finish(response);
    }
  }
}
