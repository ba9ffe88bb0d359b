// Carries a node's messages: small ones over UDP, large ones over TCP to the same address and port.
import type { ProposedResult } from "../../protocol/requests.ts";
import type { AddressBook } from "../../system/net/address_book.ts";
import { isLoopback } from "../../system/net/addresses.ts";
import { afterEmptyLine, type Connection } from "../../system/net/connection.ts";
import { ConnectionListener } from "../../system/net/connection_listener.ts";
import { Connections, IDLE_TIMEOUT_MS } from "../../system/net/connections.ts";
import { type DatagramSocket, isTooLarge, maxDatagramBytes, receiveAll } from "../../system/net/datagram_socket.ts";
import type { Drops } from "./drops.ts";
import { isNamed, osCode } from "../../system/platform/errors.ts";
import { within } from "../../system/platform/within.ts";
import type { MessageSecurity, Protection } from "../../system/security/message_security.ts";
import { TcpCheck } from "./tcp_check.ts";

export interface TransportOptions {
  readonly socket: DatagramSocket;
  readonly book: AddressBook;
  readonly drops: Drops;
  /** `null` if the cluster has no secret. */
  readonly security: MessageSecurity | null;
}

/** The messages and bytes since the start of the process. */
export interface Traffic {
  sent: number;
  sentBytes: number;
  /** Includes invalid messages. */
  received: number;
  receivedBytes: number;
  /** Responses to writes, by outcome. */
  readonly outcomes: Record<ProposedResult["outcome"], number>;
}

/** Where a message came from. */
export interface Origin {
  readonly from: Deno.NetAddr;
  /** The connection; `null` for a datagram. */
  readonly connection: Connection | null;
  /** `null` for an unauthenticated message. */
  readonly verifiedName: string | null;
  readonly protection: Protection;
}

interface TransportEvents {
  /** `connection` is `null` for a datagram. The bytes are only valid during the call. */
  readonly received: (bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null) => void;
  /** A client has sent an oversized line. */
  readonly tooLong: (connection: Connection) => void;
  readonly closed: (connection: Connection) => void;
}

/** How long a peer's request for TCP, or a local overload, stays in effect. */
const TCP_FALLBACK_MS = 3000;
const TCP_REQUEST_INTERVAL_MS = 500;
const OTHER_FAMILY = new Error(
  "one of them uses only IPv4 and the other only IPv6. To use both, start them with --listen ::. " +
    "A node on Windows can use only one of the two, so give its peers addresses of that kind",
);

/** How long a closed transport waits for its last send. Node.js never ends one that the closing has overtaken. */
const LAST_SEND_MS = 100;

/**
 * A node asks a peer to send small messages over TCP too, by putting an empty line before a message. Merely receiving a
 * message over TCP is no such request, or two nodes would keep each other on TCP forever.
 */
export class Transport {
  readonly traffic: Traffic = {
    ...{ sent: 0, sentBytes: 0, received: 0, receivedBytes: 0 },
    outcomes: { chosen: 0, not_chosen: 0, unknown: 0 },
  };
  readonly tcpCheck: TcpCheck = new TcpCheck((peer) => this.options.book.allAddressesOf(peer));
  /** Called when there are too many connections. */
  onFull: () => void = () => {};
  /** When clients last came close to overflowing the UDP receive buffer, which would also drop the peers' votes. */
  overloadedAtMs = -Infinity;
  readonly #onLine = (line: Uint8Array, connection: Connection): void =>
    this.events.received(line, connection.stream.address, connection);
  readonly #connections = new Connections(this.#onLine);
  /** By peer, the time of the last request for TCP in each direction. */
  readonly #tcpRequests = { received: new Map<string, number>(), sent: new Map<string, number>() };
  #socket: DatagramSocket;
  #listener: ConnectionListener | null = null;
  /** Whether another program had the TCP port at the last attempt. */
  #isPortTaken = false;
  #isClosed = false;
  /** Deno keeps the port of a closed socket until its pending sends have ended. */
  #lastSend: Promise<unknown> = Promise.resolve();

  constructor(readonly options: TransportOptions, private readonly events: TransportEvents) {
    this.#socket = options.socket;
    options.book.from = this.address.hostname;
  }

  get address(): Deno.NetAddr {
    return this.#socket.addr as Deno.NetAddr;
  }

  get isListening(): boolean {
    return this.#listener !== null;
  }

  /** Starts the TCP listener. Returns a warning if the port is unavailable. */
  async listen(): Promise<string | null> {
    const socket = this.#socket;
    const listener = await ConnectionListener.open(this.address, {
      line: this.#onLine,
      tooLong: this.events.tooLong,
      closed: (connection) => {
        this.#connections.forget(connection);
        this.events.closed(connection);
      },
      onFull: () => this.onFull(),
      trustsLoopback: () => this.options.security?.isOpen ?? true,
    });
    // The transport may have closed or moved meanwhile.
    const isWanted = !this.#isClosed && socket === this.#socket && this.#listener === null;
    if (isWanted) this.#isPortTaken = typeof listener === "string";
    if (typeof listener === "string") return listener;
    if (isWanted) this.#listener = listener;
    else listener.close();
    return null;
  }

  /** Receives datagrams until `close`. */
  async run(): Promise<void> {
    let socket: DatagramSocket;
    do {
      socket = this.#socket;
      await receiveAll(socket, (bytes, from) => this.events.received(bytes, from, null));
    } while (socket !== this.#socket);
    await within(LAST_SEND_MS, this.#lastSend);
    await this.#listener?.finished;
  }

  /** Switches to a new socket after the host's address has changed. */
  move(socket: DatagramSocket): void {
    const previous = this.#socket;
    this.#socket = socket;
    this.options.book.from = this.address.hostname;
    previous.close();
    if (this.#listener === null) return;
    this.#listener.close();
    this.#listener = null;
    this.listen();
  }

  /** Periodic housekeeping: closes idle connections and retries binding the TCP port. */
  maintain(): void {
    if (this.#isPortTaken) this.listen();
    this.#listener?.closeStalled();
    this.#connections.closeSilent();
  }

  /** Records the route of a valid message from a peer. */
  onPeerMessage(peer: string, { from, connection }: Origin): void {
    const { book } = this.options;
    if (connection !== null) {
      connection.isVerified = true;
      connection.isPeer = true;
      this.#connections.adopt(peer, connection);
      if (connection.followsEmptyLine) this.#tcpRequests.received.set(peer, performance.now());
      return;
    }
    const silentSinceMs = book.heard(peer, from);
    if (silentSinceMs === null) return;
    // A connection that was written to during a partition can stall for minutes in TCP backoff.
    const stale = this.#connections.to(peer);
    if (stale !== null && stale.usedAtMs > silentSinceMs) stale.close();
  }

  /**
   * Sends to a peer, best effort. Uses TCP if the message is too large for UDP, or in addition if UDP seems to fail.
   * With `tcpOnly`, there is no fallback, because flow control has its own.
   */
  toPeer(peer: string, payload: Uint8Array, tcpOnly = false): void {
    const { book, security } = this.options;
    const bytes = security === null ? payload : security.seal(peer, payload)!;
    const addresses = book.addressesOf(peer);
    const large: Deno.NetAddr[] = [];
    const nowMs = performance.now();
    const requestsTcp = nowMs - this.overloadedAtMs < TCP_FALLBACK_MS &&
      nowMs - (this.#tcpRequests.sent.get(peer) ?? -Infinity) >= TCP_REQUEST_INTERVAL_MS;
    if (requestsTcp) this.#tcpRequests.sent.set(peer, nowMs);
    // The OS may enforce a lower size limit than `maxDatagramBytes`.
    const tooLarge = () => {
      const reason = `too large for a datagram, and node ${peer} is down or its TCP port is blocked: run paxos doctor`;
      this.#connections.clearReconnectDelay(peer);
      this.#sendOverTcp(peer, bytes, requestsTcp, () => this.options.drops.count(reason));
    };
    // Allow reconnecting at once, so that a peer that has just restarted gets its store over TCP and not in datagrams.
    if (tcpOnly) this.#connections.clearReconnectDelay(peer);
    // With several addresses, keep using UDP too: two hosts may have the peer's name, and the connection reaches only
    // one of them.
    const avoidsUdp = tcpOnly && addresses.length === 1;
    for (const address of addresses) {
      if (!avoidsUdp && bytes.length <= maxDatagramBytes(address)) this.send(address, bytes, tooLarge);
      else large.push(address);
    }
    const first = addresses[0];
    const wantsTcp = nowMs - (this.#tcpRequests.received.get(peer) ?? -Infinity) < TCP_FALLBACK_MS;
    const isSent = first !== undefined && large.length === 0;
    if (isSent && !requestsTcp && !wantsTcp && (isLoopback(first.hostname) || book.isHeard(peer))) return;
    if (first === undefined && book.allAddressesOf(peer).length === 0) {
      return this.options.drops.count("a message to a node whose address is not known", true);
    }
    this.traffic.sent++;
    this.traffic.sentBytes += bytes.length;
    this.#sendOverTcp(peer, bytes, requestsTcp, () => {
      if (first === undefined) book.onLookupFailure(peer, OTHER_FAMILY);
      for (const address of tcpOnly ? [] : large) this.send(address, bytes, tooLarge);
    });
  }

  #sendOverTcp(peer: string, bytes: Uint8Array, requestsTcp: boolean, fallback: () => void): void {
    const { book, security } = this.options;
    const line = security?.toLine(bytes) ?? bytes;
    // Replies usually come by datagram. Ask for some over TCP, or a connection that works would be closed as silent.
    const isSilent = (this.#connections.to(peer)?.heardAtMs ?? Infinity) < performance.now() - IDLE_TIMEOUT_MS / 2;
    const request = requestsTcp || isSilent || !book.isHeard(peer);
    this.#connections.send(peer, () => book.allAddressesOf(peer), request ? afterEmptyLine(line) : line, fallback);
  }

  /** Sends bytes as they are, best effort. `tooLarge` is called if the OS rejects the size of a datagram. */
  send(to: Deno.NetAddr | Connection, bytes: Uint8Array, tooLarge?: () => void): void {
    this.traffic.sent++;
    this.traffic.sentBytes += bytes.length;
    if ("hostname" in to) {
      this.#lastSend = this.#socket.send(bytes, to).catch((error) => this.#sendFailed(error, tooLarge));
    } else to.send(this.options.security?.toLine(bytes) ?? bytes);
  }

  close(): void {
    this.#isClosed = true;
    this.#listener?.close();
    this.#connections.close();
    this.tcpCheck.close();
    this.#socket.close();
  }

  #sendFailed(error: unknown, tooLarge?: () => void): void {
    if (isNamed(error, "BadResource")) return;
    const reason = osCode(error) ?? (error instanceof Error ? error.name : "error");
    if (isTooLarge(error) && tooLarge !== undefined) return tooLarge();
    this.options.drops.count(`could not be sent (${reason})`);
  }
}
