// Reaches the nodes at their own ports: over UDP first, and over TCP for what is large or stays unanswered.
import { type ClientRequest, isLiveCheck, PING, TCP_ID_SUFFIX } from "../../protocol/requests.ts";
import { decodeResponses, encodeRequests, MAX_PACKED_UNITS, MAX_REMOTE_UNITS } from "../../protocol/wire/datagram.ts";
import { isLoopback, noTcp } from "../../system/net/addresses.ts";
import type { Connection } from "../../system/net/connection.ts";
import { Connections } from "../../system/net/connections.ts";
import { type DatagramSocket, maxDatagramBytes, receiveAll } from "../../system/net/datagram_socket.ts";
import { encodeText } from "../../system/platform/bytes.ts";
import { isNamed } from "../../system/platform/errors.ts";
import type { AuthFailure } from "../../system/security/auth_failures.ts";
import type { MessageSecurity } from "../../system/security/message_security.ts";
import { ConnectionMonitor, isRead, mayBeDuplicate, SecretMonitor } from "./socket_monitors.ts";
import type { Exchange, Pending, Transport } from "./exchange.ts";
import { LARGE_BYTES, MAX_QUERY_NAMES } from "./timing.ts";

/** Number of unanswered datagrams before TCP is tried. */
const MAX_UNANSWERED = 2;
/** The node may have dropped the TCP copy of an update as a duplicate, so every nth retry repeats it over TCP. */
const TCP_RESEND_EVERY = 5;
/** Every nth retry of a request that is stuck on its connection goes by datagram, even if IP must fragment it. */
const BYPASS_EVERY = 4;
/** A request for a page with at least this `limit` goes over TCP at once, if the last large response came that way. */
const LONG_PAGE = 500;
/** The total length of the answers that fit into Linux's default receive buffer, which charges twice their size. */
const BUFFER_UNITS = 64_000;

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** What is known about the way to one node. */
interface Route {
  /** The requests to send in the next microtask. They share datagrams. */
  outbox: Pending[];
  /** Whether datagrams probably do not get through, so that requests use TCP immediately. */
  prefersTcp: boolean;
  tcpHeardAtMs: number;
  bypassedAtMs: number;
}

export class SocketTransport implements Transport {
  readonly isReliable = false;
  readonly #routes = new Map<string, Route>();
  readonly #connections: Connections;
  readonly #monitor: ConnectionMonitor;
  readonly #secrets: SecretMonitor | null;
  /** The length of the last answer to each kind of read. */
  readonly #answerUnits = new Map<string | undefined, number>();

  /** Starts receiving on the socket, which `close` closes. */
  constructor(
    private readonly exchange: Exchange,
    private readonly socket: DatagramSocket,
    private readonly cluster: string,
    private readonly security: MessageSecurity | null,
  ) {
    this.#monitor = new ConnectionMonitor(exchange, (node, connection) => {
      const [ping] = this.#encode(node, [{ ...PING, requestId: `ping${TCP_ID_SUFFIX}` }], MAX_PACKED_UNITS);
      connection.send(security?.toLine(ping!) ?? ping!);
    });
    this.#secrets = security && new SecretMonitor(exchange, security);
    this.#connections = new Connections((line, connection) => {
      if (this.#monitor.received(line, connection)) this.#received(line, connection.stream.address, true);
    }, (connection) => this.#monitor.closed(connection));
    receiveAll(socket, (bytes, from) => this.#received(bytes, from, false)).catch(() => exchange.close());
  }

  send(pending: Pending): void {
    const { node, query } = pending;
    if (query !== undefined) this.exchange.pingBeforeNewQuery(pending);
    pending.mayOverflow = (this.#answerUnits.get(kindOfRead(pending)) ?? 0) * this.exchange.pending.size > BUFFER_UNITS;
    const connection = this.#connections.to(node);
    if (connection !== null) this.#monitor.checkBeforeSending(pending, connection);
    let route = this.#routes.get(node);
    if (!route) this.#routes.set(node, route = { outbox: [], prefersTcp: false, tcpHeardAtMs: 0, bypassedAtMs: 0 });
    if (route.outbox.push(pending) === 1) queueMicrotask(() => this.#flush(node, route));
  }

  parks(pending: Pending): boolean {
    if (pending.connection?.isClosed !== false) return false;
    this.#monitor.checkBeforeParking(pending.node, pending.connection);
    this.#secrets?.watchWhileParked();
    return true;
  }

  isDownloading(pending: Pending): boolean {
    return this.#monitor.isDownloading(pending);
  }

  hasSilentConnection(node: string): boolean {
    return this.#monitor.isSilent(node);
  }

  authFailureOf(node: string): AuthFailure | null {
    return this.#monitor.authFailureOf(node, this.security);
  }

  close(): void {
    this.#secrets?.close();
    this.socket.close();
    this.#connections.close();
  }

  #flush(node: string, route: Route): void {
    const batch = route.outbox;
    route.outbox = [];
    this.#secrets?.reload(batch);
    const addresses = this.exchange.book.addressesOf(node);
    let maxBytes = Infinity;
    let maxUnits = MAX_PACKED_UNITS;
    for (const address of addresses) {
      maxBytes = Math.min(maxBytes, maxDatagramBytes(address));
      if (!isLoopback(address.hostname)) maxUnits = MAX_REMOTE_UNITS;
    }
    const isConnected = this.#connections.to(node) !== null;
    const prefersTcp = isConnected && route.prefersTcp;
    const requests: ClientRequest[] = [];
    for (const pending of batch) if (!skipsDatagram(pending, isConnected, prefersTcp)) requests.push(pending.message());
    const large: Uint8Array[] = [];
    for (const bytes of this.#encode(node, requests, maxUnits)) {
      if (bytes.length > maxBytes) large.push(bytes);
      else this.#sendDatagram(addresses, bytes, batch);
    }
    if (large.length > 0) this.#bypassIfStuck(route, addresses, large, batch);
    // TCP may be blocked, so the read that opens the connection also goes by datagram.
    let needsOpener = !isConnected;
    const overTcp: Pending[] = [];
    for (const pending of batch) {
      const { sent, mayOverflow } = pending;
      if (large.length === 0 && sent % TCP_RESEND_EVERY === 0 && mayBeDuplicate(pending)) pending.connection = null;
      const belongsOnTcp = isConnected ? mayOverflow || needsConnection(pending) : mayOverflow && needsOpener;
      const isUnanswered = sent > (pending.isLongPoll ? 1 : MAX_UNANSWERED);
      if (mayOverflow) needsOpener = false;
      if ((large.length > 0 || prefersTcp || belongsOnTcp || isUnanswered) && !pending.isOnConnection) {
        overTcp.push(pending);
      }
    }
    if (overTcp.length === 0) return;
    this.#sendOverTcp(node, overTcp, () => {
      for (const bytes of large.splice(0)) this.#sendDatagram(addresses, bytes, batch);
    });
  }

  /**
   * Resends by datagram if the connection has been silent since a request was queued on it. A large write or a firewall
   * can cause that.
   */
  #bypassIfStuck(route: Route, addresses: readonly Deno.NetAddr[], large: Uint8Array[], batch: Pending[]): void {
    const { tcpHeardAtMs, bypassedAtMs } = route;
    const stuck = batch.filter(({ connection, queuedAtMs, sent }) =>
      // If an earlier request on this connection was stuck too, bypass it already at the first retry.
      (sent % BYPASS_EVERY === 0 || (sent === 2 && bypassedAtMs > tcpHeardAtMs)) &&
      connection !== null && tcpHeardAtMs <= queuedAtMs
    );
    const datagrams = large.filter(({ length }) => length < LARGE_BYTES);
    if (stuck.length === 0 || datagrams.length === 0) return;
    for (const pending of stuck) pending.hasBypassed = true;
    route.bypassedAtMs = performance.now();
    for (const bytes of datagrams) this.#sendDatagram(addresses, bytes, batch);
  }

  /** Calls `fallback` if no connection can be established. */
  #sendOverTcp(node: string, batch: readonly Pending[], fallback?: () => void): void {
    const queued = (connection: Connection | null): void => {
      for (const pending of batch) {
        Object.assign(pending, { connection, isConnecting: false, isStalled: false, queuedAtMs: performance.now() });
      }
      if (connection !== null) this.#monitor.add(node, connection);
    };
    const refused = (): void => {
      queued(null);
      fallback?.();
      for (const { onNoTcp } of batch) onNoTcp?.();
    };
    const isWanted = (): boolean => batch.some(({ isOpen }) => isOpen);
    const requests = batch.map((pending) => {
      pending.isConnecting = true;
      const request = pending.message(Infinity);
      return isRead(request) ? { ...request, requestId: request.requestId + TCP_ID_SUFFIX } : request;
    });
    for (const bytes of this.#encode(node, requests, MAX_PACKED_UNITS)) {
      const line = this.security?.toLine(bytes) ?? bytes;
      this.#connections.send(node, () => this.exchange.book.allAddressesOf(node), line, refused, queued, isWanted);
    }
  }

  #encode(node: string, requests: readonly ClientRequest[], maxUnits: number): Uint8Array[] {
    const datagrams = encodeRequests(requests, this.cluster, maxUnits).map(encodeText);
    return this.security === null ? datagrams : datagrams.map((bytes) => this.security!.seal(node, bytes)!);
  }

  #sendDatagram(addresses: readonly Deno.NetAddr[], bytes: Uint8Array, batch: readonly Pending[]): void {
    for (const address of addresses) {
      this.socket.send(bytes, address).catch((error) => {
        // A datagram that cannot be sent counts as lost, unless the program has no permission to send.
        if (isNamed(error, "NotCapable")) { for (const { caller } of batch) caller.failed(error); }
      });
    }
  }

  #received(bytes: Uint8Array, from: Deno.NetAddr, isConnected: boolean): void {
    const opened = this.security?.open(bytes);
    if (opened !== undefined && "refused" in opened) return;
    const responses = decodeResponses(decoder.decode(opened?.payload ?? bytes));
    const isLarge = bytes.length > maxDatagramBytes(from);
    for (const response of responses) {
      const pending = this.exchange.pending.get(response.requestId.replace(TCP_ID_SUFFIX, ""));
      if (pending === undefined || (opened?.sender ?? pending.node) !== pending.node) continue;
      const { node } = pending;
      this.#monitor.refusals.delete(node);
      if (!pending.accepts(response)) {
        // Forget the connection to the other cluster, because the right cluster's node may be at another address.
        pending.connection = null;
        if (isConnected) pending.resume();
      } else if ("cause" in response && response.cause === "use_tcp") {
        const reason = `the answer of node ${node} is too large for UDP, and ${noTcp([from])}`;
        const why = "text" in response ? { text: `${response.text}: ${reason}` } : { reason };
        this.#switchToTcp(pending, () => pending.finish({ ...response, ...why }));
      } else {
        // An update's large result must not make TCP preferred: later updates would go both ways, and fetch it twice.
        if (response.result !== "proposed" || !pending.onNoTcp) this.learnRoute(pending, from, isConnected, isLarge);
        const kind = kindOfRead(pending);
        if (kind !== undefined && (response.result === "value" || response.result === "listed")) {
          if (this.#answerUnits.size > MAX_QUERY_NAMES) this.#answerUnits.clear();
          this.#answerUnits.set(kind, bytes.length / responses.length);
          // Otherwise each further read might wait for a dead connection first.
          if (!isConnected && pending.isOnConnection) this.#monitor.closeIfDead(node, pending.connection);
        }
        pending.finish(response);
      }
    }
  }

  /** Repeats a request whose response does not fit into a datagram. Calls `fallback` if TCP fails. */
  #switchToTcp(pending: Pending, fallback: () => void): void {
    if (this.#monitor.isDownloadingElsewhere(pending)) return;
    if (mayBeDuplicate(pending)) pending.connection = null;
    pending.onNoTcp = fallback;
    this.#connections.clearReconnectDelay(pending.node);
    if (!pending.isOnConnection) this.#sendOverTcp(pending.node, [pending]);
  }

  /** Learns from a response which protocol reaches the node. */
  learnRoute(pending: Pending, from: Deno.NetAddr, isConnected: boolean, isLarge: boolean): void {
    const { node, query, connection, mayOverflow } = pending;
    const route = this.#routes.get(node);
    if (route === undefined) return;
    if (isConnected) {
      route.tcpHeardAtMs = performance.now();
      route.prefersTcp ||= !mayOverflow && !needsConnection(pending) && (isLarge || !this.exchange.book.isHeard(node));
    } else {
      this.exchange.book.heard(node, from);
      // If a query's retry has overtaken its connection, the next query must not wait for that again.
      if (isLarge || (query !== undefined && connection !== null)) route.prefersTcp = false;
    }
  }
}

/** Reads of one kind have answers of similar length. Returns `undefined` for any other request. */
function kindOfRead({ query, isLongPoll, request: { operation } }: Pending): string | undefined {
  return query ?? (!isLongPoll && (operation === "get" || operation === "list") ? `.${operation}` : undefined);
}

/** Live queries wait on the connection, so their check must fail if only datagrams pass. */
function needsConnection(pending: Pending): boolean {
  return pending.isLiveQuery || isLiveCheck(pending.request);
}

/**
 * Whether to use TCP alone. A node would build a large response for the datagram too, only to refuse to send it. A long
 * page is probably large, and a query would run twice.
 */
function skipsDatagram(pending: Pending, isConnected: boolean, prefersTcp: boolean): boolean {
  const { request, onNoTcp, sent } = pending;
  if (isConnected && needsConnection(pending)) return sent === 1 || pending.isOnConnection;
  if (pending.isLongPoll) return false;
  if (onNoTcp) return pending.isOnConnection;
  if (pending.mayOverflow) return isConnected && sent === 1;
  if (!prefersTcp || sent > 1) return false;
  return pending.query !== undefined || ("limit" in request && (request.limit ?? 0) >= LONG_PAGE);
}
