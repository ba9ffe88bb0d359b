// Sends a client's requests: directly to a node in this process, otherwise over UDP first and then over TCP.
import { type ClientRequest, type ClientResponse, isLiveCheck, PING, TCP_ID_SUFFIX } from "../../protocol/requests.ts";
import { isLoopback } from "../../system/net/addresses.ts";
import type { Connection } from "../../system/net/connection.ts";
import { Connections } from "../../system/net/connections.ts";
import { type DatagramSocket, maxDatagramBytes } from "../../system/net/datagram_socket.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { isNamed } from "../../system/platform/errors.ts";
import type { MessageSecurity } from "../../system/security/message_security.ts";
import { encodeRequests, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../../protocol/wire/datagram.ts";
import { LARGE_BYTES } from "./large_writes.ts";
import { type ExchangeOptions, type Pending, withClusterId } from "./link.ts";
import { isLiveQuery, isLongPoll } from "./retry_timing.ts";

/** Number of unanswered datagrams before TCP is tried. */
const MAX_UNANSWERED = 2;
/**
 * The node may have dropped the TCP copy of an update as a duplicate, so every nth retry repeats it over TCP to fetch
 * the result.
 */
const TCP_RESEND_EVERY = 5;
/** Every nth retry of a request that is stuck on its connection goes by datagram, even if IP must fragment it. */
const BYPASS_EVERY = 4;
/** A node cannot tell when a UDP client has left, so a watch by datagram expires soon unless it is retransmitted. */
const UDP_WATCH_MS = 2000;

/**
 * A request for a page with at least this `limit` goes over TCP from the start, if the last large response came that
 * way.
 */
const LONG_PAGE = 500;

export interface SocketOptions extends ExchangeOptions {
  /** The socket. `close` closes it. */
  readonly socket: DatagramSocket;
  readonly cluster: string;
  /** Protects messages, if there is a secret. */
  readonly security: MessageSecurity | null;
}

function isRead({ operation }: ClientRequest): boolean {
  return ["get", "list", "leases", "status", "watch", "changes"].includes(operation);
}

/** Whether the node may have dropped the TCP copy as a duplicate. Once an update is decided, each copy is answered. */
export function mayBeDuplicate({ request, onNoTcp }: Pending): boolean {
  return !isRead(request) && onNoTcp === undefined;
}

/**
 * Whether a long poll of the local node keeps its whole timeout, instead of being retransmitted. There may be thousands
 * of relayed polls and live queries.
 */
export function isSentOnceLocally({ isRelayed, request }: Pending): boolean {
  return isRelayed || request.operation === "get";
}

function asDatagram(request: ClientRequest): ClientRequest {
  return isLongPoll(request) && "timeoutMs" in request
    ? { ...request, timeoutMs: Math.min(request.timeoutMs, UDP_WATCH_MS) }
    : request;
}

/**
 * Whether the request is already on a connection, or waiting for one. A large request must not be queued again on a
 * slow link.
 */
export function isInFlightOverTcp({ isConnecting = false, isPosted = false, connection }: Pending): boolean {
  return isConnecting || isPosted || (connection !== null && !connection.isClosed);
}

/** Live queries wait on the connection, so their check must fail if only datagrams pass. */
function needsConnection({ request }: Pending): boolean {
  return isLiveQuery(request) || isLiveCheck(request);
}

/** Whether to use an open connection even if datagrams pass. */
function belongsOnTcp(pending: Pending): boolean {
  return pending.mayOverflow || needsConnection(pending);
}

/**
 * Whether to use TCP alone. A node would build a large response for the datagram too, only to refuse to send it. A long
 * page is probably large, and a query would run twice.
 */
function skipsDatagram(pending: Pending, isConnected: boolean, prefersTcp: boolean): boolean {
  const { request, onNoTcp, sent } = pending;
  if (isConnected && needsConnection(pending)) return sent === 1 || isInFlightOverTcp(pending);
  if (isLongPoll(request)) return false;
  if (onNoTcp) return isInFlightOverTcp(pending);
  if (pending.mayOverflow) return isConnected && sent === 1;
  const isCostly = pending.query !== undefined || ("limit" in request && (request.limit ?? 0) >= LONG_PAGE);
  return prefersTcp && sent === 1 && isCostly;
}

interface Listener {
  /** Called before a batch is encoded, so that it uses the newest secret. */
  sending(batch: readonly Pending[]): void;
  received(line: Uint8Array, connection: Connection): void;
  receivedPart(connection: Connection, bytes: number): void;
  closed(connection: Connection): void;
  receivedLocally(response: ClientResponse): void;
}

/** Batches requests, and chooses UDP or TCP for each transmission. */
export class Transmitter {
  readonly connections: Connections;
  /** Requests to send in the next microtask, by node. */
  #outbox = new Map<string, Pending[]>();
  /** Nodes whose datagrams probably do not get through. Requests to them use TCP immediately. */
  readonly #prefersTcp = new Set<string>();
  readonly #tcpHeardAtMs = new Map<string, number>();
  readonly #bypassedAtMs = new Map<string, number>();
  readonly #sendLocally: ((request: ClientRequest) => void) | undefined;

  constructor(readonly options: SocketOptions, readonly listener: Listener) {
    this.connections = new Connections(listener.received, listener.closed);
    this.#sendLocally = options.local?.connect(listener.receivedLocally);
  }

  /** Requests to the same node share a datagram. */
  sendSoon(pending: Pending): void {
    if (pending.node === this.options.local?.name) {
      pending.sent++;
      const request = withClusterId(pending, this.options);
      return this.#sendLocally!(isSentOnceLocally(pending) ? request : asDatagram(request));
    }
    const others = this.#outbox.get(pending.node);
    if (others !== undefined) return void others.push(pending);
    if (this.#outbox.size === 0) queueMicrotask(() => this.#sendAll());
    this.#outbox.set(pending.node, [pending]);
  }

  /**
   * Repeats a request whose response does not fit into a datagram. Calls `fallback` if no connection can be
   * established.
   */
  switchToTcp(pending: Pending, fallback: () => void): void {
    if (mayBeDuplicate(pending)) pending.connection = null;
    pending.onNoTcp = fallback;
    this.connections.clearReconnectDelay(pending.node);
    if (!isInFlightOverTcp(pending)) this.#sendOverTcp(pending.node, [pending], () => {});
  }

  /** Makes the node send something on this connection. No call waits for the response. */
  ping(node: string, connection: Connection): void {
    for (const bytes of this.#encode(node, [{ ...PING, requestId: `ping${TCP_ID_SUFFIX}` }], MAX_PACKED_UNITS)) {
      connection.send(this.options.security?.toLine(bytes) ?? bytes);
    }
  }

  /** Learns from a response which transport reaches the node. */
  answered(pending: Pending, bytes: Uint8Array, from: Deno.NetAddr, isConnected: boolean): void {
    const { node, query, connection } = pending;
    const { book } = this.options;
    const isLarge = bytes.length > maxDatagramBytes(from);
    if (isConnected) this.#tcpHeardAtMs.set(node, performance.now());
    if (!isConnected) {
      book.heard(node, from);
      // If a query's retry has overtaken its connection, the next query must not wait for that again.
      if (isLarge || (query !== undefined && connection !== null)) this.#prefersTcp.delete(node);
    } else if (!belongsOnTcp(pending) && (isLarge || !book.isHeard(node))) this.#prefersTcp.add(node);
  }

  #sendAll(): void {
    for (const [node, batch] of this.#outbox) {
      this.listener.sending(batch);
      for (const pending of batch) pending.sent++;
      const addresses = this.options.book.addressesOf(node);
      const maxUnits = addresses.every(({ hostname }) => isLoopback(hostname)) ? MAX_PACKED_UNITS : MAX_REMOTE_UNITS;
      const large: Uint8Array[] = [];
      const isConnected = this.connections.to(node) !== null;
      const prefersTcp = isConnected && this.#prefersTcp.has(node);
      const datagrams = batch.filter((pending) => !skipsDatagram(pending, isConnected, prefersTcp))
        .map((pending) => asDatagram(withClusterId(pending, this.options)));
      const stuck = batch.filter((pending) => this.#isStuck(pending));
      for (const bytes of this.#encode(node, datagrams, maxUnits)) {
        const isSmall = addresses.every((address) => bytes.length <= maxDatagramBytes(address));
        if (!isSmall) large.push(bytes);
        const bypasses = !isSmall && stuck.length > 0 && bytes.length < LARGE_BYTES;
        for (const pending of bypasses ? stuck : []) pending.hasBypassed = true;
        if (bypasses) this.#bypassedAtMs.set(node, performance.now());
        if (isSmall || bypasses) this.#send(addresses, bytes, batch);
      }
      for (const pending of large.length === 0 ? batch : []) {
        if (pending.sent % TCP_RESEND_EVERY === 0 && mayBeDuplicate(pending)) pending.connection = null;
      }
      // TCP may be blocked, so the query that opens the connection also goes by datagram.
      const opener = batch.find(({ mayOverflow }) => mayOverflow);
      const overTcp = batch.filter((pending) =>
        (large.length > 0 || prefersTcp ||
          (isConnected ? belongsOnTcp(pending) : pending === opener) ||
          pending.sent > (isLongPoll(pending.request) ? 1 : MAX_UNANSWERED)) &&
        !isInFlightOverTcp(pending)
      );
      this.#sendOverTcp(node, overTcp, () => {
        for (const bytes of large) this.#send(addresses, bytes, batch);
      });
    }
    this.#outbox.clear();
  }

  /**
   * Whether to resend by datagram, because the connection has been silent since the request was queued. A large write
   * or a firewall can cause that.
   */
  #isStuck({ node, connection, queuedAtMs = 0, sent }: Pending): boolean {
    const heardAtMs = this.#tcpHeardAtMs.get(node) ?? 0;
    // If an earlier request on this connection was stuck too, bypass it already at the first retry.
    const isDue = sent % BYPASS_EVERY === 0 || (sent === 2 && (this.#bypassedAtMs.get(node) ?? 0) > heardAtMs);
    return isDue && connection !== null && heardAtMs <= queuedAtMs;
  }

  /** Calls `fallback` once if no connection can be established. */
  #sendOverTcp(node: string, batch: readonly Pending[], fallback: () => void): void {
    let isRefused = false;
    const settle = (connection: Connection | null) => {
      for (const pending of batch) {
        Object.assign(pending, { connection, isConnecting: false, isStalled: false, queuedAtMs: performance.now() });
      }
      if (connection !== null) connection.onPartialLine ??= (bytes) => this.listener.receivedPart(connection, bytes);
    };
    const refused = () => {
      settle(null);
      if (!isRefused) fallback();
      isRefused = true;
      for (const { onNoTcp } of batch) onNoTcp?.();
    };
    const isWanted = () => batch.some((pending) => pending.copies.includes(pending));
    for (const pending of batch) pending.isConnecting = true;
    const requests = batch.map((pending) => withClusterId(pending, this.options)).map((request) =>
      isRead(request) ? { ...request, requestId: request.requestId + TCP_ID_SUFFIX } : request
    );
    for (const bytes of this.#encode(node, requests, MAX_PACKED_UNITS)) {
      const line = this.options.security?.toLine(bytes) ?? bytes;
      this.connections.send(node, () => this.options.book.allAddressesOf(node), line, refused, settle, isWanted);
    }
  }

  #encode(node: string, requests: readonly ClientRequest[], maxUnits: number): Uint8Array[] {
    return encodeRequests(requests, this.options.cluster, maxUnits).map((text) => {
      const bytes = encodeText(text);
      const { security } = this.options;
      return security === null ? bytes : security.seal(node, bytes)!;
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
}
