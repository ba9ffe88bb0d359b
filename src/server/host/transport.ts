// Carries a node's messages: small ones over UDP, large ones over TCP to the same address and port.
import type { ClientAddress } from "../../node/ports.ts";
import type { AddressBook } from "../../system/net/address_book.ts";
import { isLoopback } from "../../system/net/addresses.ts";
import { afterEmptyLine, type Connection } from "../../system/net/connection.ts";
import { ConnectionListener } from "../../system/net/connection_listener.ts";
import { Connections, IDLE_TIMEOUT_MS } from "../../system/net/connections.ts";
import { type DatagramSocket, isTooLarge, maxDatagramBytes, receiveAll } from "../../system/net/datagram_socket.ts";
import type { Drops } from "./drops.ts";
import { isNamed, osCode } from "../../system/platform/errors.ts";
import type { MessageSecurity, Protection } from "../../system/security/message_security.ts";
import { formatClient, parseClient } from "./client_address.ts";
import { TcpCheck } from "./tcp_check.ts";
import { TcpFallback } from "./tcp_fallback.ts";

export interface TransportOptions {
  readonly socket: DatagramSocket;
  readonly book: AddressBook;
  readonly drops: Drops;
  /** `null` if the cluster has no secret. */
  readonly security: MessageSecurity | null;
  readonly disconnected?: (client: ClientAddress) => void;
}

/** Counts of messages and bytes since the start of the process. */
export interface Counts {
  sent: number;
  sentBytes: number;
  /** Includes invalid messages. */
  received: number;
  receivedBytes: number;
}

/** Where a message came from. */
export interface Origin {
  readonly from: Deno.NetAddr;
  /** The connection; `null` for a datagram. */
  readonly connection: Connection | null;
  readonly protection: Protection;
}

/** Receives a message. `connection` is `null` for a datagram. The bytes are only valid during the call. */
export type Receive = (bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null) => void;

/** Each client name and secret on a connection has its own reply address. */
const MAX_CLIENTS_PER_CONNECTION = 64;
const OTHER_FAMILY = new Error(
  "one of them uses only IPv4 and the other only IPv6. To use both, start them with --listen ::. " +
    "A node on Windows can use only one of the two, so give its peers addresses of that kind",
);

export class Transport {
  readonly #connections = new Connections((line, connection) => this.#onLine(line, connection));
  readonly #clients = new Map<ClientAddress, Connection>();
  readonly #clientsOf = new Map<Connection, ClientAddress[]>();
  readonly tcpFallback: TcpFallback = new TcpFallback();
  readonly tcpCheck: TcpCheck = new TcpCheck((peer) => this.options.book.allAddressesOf(peer));
  #socket: DatagramSocket;
  #listener: ConnectionListener | null = null;
  /** Whether another program had the TCP port at the last attempt. */
  #isPortTaken = false;
  #isClosed = false;
  /** Called when there are too many connections. */
  onFull: () => void = () => {};
  #receive: Receive = () => {};
  #tooLong: (connection: Connection) => void = (connection) => connection.close();

  /** Receives nothing until `run` is called. Adds to `counts`. */
  constructor(readonly options: TransportOptions, readonly counts: Counts) {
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
    const forget = (connection: Connection) => {
      this.#connections.forget(connection);
      for (const client of this.#clientsOf.get(connection) ?? []) {
        if (this.#clients.get(client) !== connection) continue;
        this.#clients.delete(client);
        this.options.disconnected?.(client);
      }
      this.#clientsOf.delete(connection);
    };
    const listener = await ConnectionListener.open(this.address, {
      line: (line, connection) => this.#onLine(line, connection),
      tooLong: (connection) => this.#tooLong(connection),
      closed: forget,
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

  /** Delivers incoming messages until `close`. `tooLong` is called for an oversized TCP line. */
  async run(receive: Receive, tooLong: (connection: Connection) => void): Promise<void> {
    this.#tooLong = tooLong;
    this.#receive = (bytes, from, connection) => {
      this.counts.received++;
      this.counts.receivedBytes += bytes.length;
      receive(bytes, from, connection);
    };
    let socket: DatagramSocket;
    do {
      socket = this.#socket;
      await receiveAll(socket, (bytes, from) => this.#receive(bytes, from, null));
    } while (socket !== this.#socket);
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
      if (connection.followsEmptyLine) this.tcpFallback.onRequest(peer);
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
    const { book, drops } = this.options;
    const bytes = this.#encrypted(peer, payload);
    const addresses = book.addressesOf(peer);
    const large: Deno.NetAddr[] = [];
    const all = () => book.allAddressesOf(peer);
    const requestsTcp = this.tcpFallback.shouldRequest(peer);
    const sendOverTcp = (fallback: () => void) => {
      const line = this.#lineOf(bytes);
      // Replies usually come by datagram. Ask for some over TCP, or a connection that works would be closed as silent.
      const isSilent = (this.#connections.to(peer)?.heardAtMs ?? Infinity) < performance.now() - IDLE_TIMEOUT_MS / 2;
      const wantsTcp = requestsTcp || isSilent || !book.isHeard(peer);
      this.#connections.send(peer, all, wantsTcp ? afterEmptyLine(line) : line, fallback);
    };
    const drop = () =>
      drops.count(`too large for a datagram, and node ${peer} is down or its TCP port is blocked: run paxos doctor`);
    // The OS may enforce a lower size limit than `maxDatagramBytes`.
    const tooLarge = () => {
      this.#connections.clearReconnectDelay(peer);
      sendOverTcp(drop);
    };
    // Allow reconnecting at once, so that a peer that has just restarted gets its store over TCP and not in datagrams.
    if (tcpOnly) this.#connections.clearReconnectDelay(peer);
    // With several addresses, keep using UDP too: two hosts may have the peer's name, and the connection reaches only
    // one of them.
    const avoidsUdp = tcpOnly && addresses.length === 1;
    for (const address of addresses) {
      if (!avoidsUdp && bytes.length <= maxDatagramBytes(address)) this.#send(address, bytes, tooLarge);
      else large.push(address);
    }
    const [first] = addresses;
    if (large.length === 0 && first !== undefined && !requestsTcp && this.#isReachableByUdp(peer, first)) return;
    if (first === undefined && all().length === 0) {
      return drops.count("a message to a node whose address is not known", true);
    }
    this.#count(bytes);
    sendOverTcp(() => {
      if (first === undefined) book.onLookupFailure(peer, OTHER_FAMILY);
      for (const address of tcpOnly ? [] : large) this.#send(address, bytes, tooLarge);
    });
  }

  /** Returns the reply address for `toClient` and registers the client's connection, if any. */
  clientAt(verifiedName: string | null, { from, connection, protection }: Origin): ClientAddress {
    const client = formatClient(verifiedName, protection, from, connection !== null);
    if (connection === null) return client;
    connection.isVerified = true;
    if (this.#clients.get(client) !== connection) {
      this.#clients.set(client, connection);
      this.#clientsOf.set(connection, [...this.#clientsOf.get(connection) ?? [], client]);
      if (this.#clientsOf.get(connection)!.length > MAX_CLIENTS_PER_CONNECTION) connection.close();
    }
    return client;
  }

  /** Sends to a client, best effort. `tooLarge` is called if the OS rejects the datagram's size. */
  toClient(client: ClientAddress, payload: Uint8Array, tooLarge?: () => void): void {
    const { name, protection, address, isConnected } = parseClient(client);
    const { security } = this.options;
    const bytes = security === null ? payload : security.seal(name, payload, protection);
    // The client's secret was retired after the request arrived.
    if (bytes === null) return;
    if (!isConnected) return this.#send(address, bytes, tooLarge);
    this.#count(bytes);
    this.#clients.get(client)?.send(this.#lineOf(bytes));
  }

  /** Sends a datagram to an explicit address, bypassing the address book. */
  toAddress(address: Deno.NetAddr, receiver: string, payload: Uint8Array): void {
    this.#send(address, this.#encrypted(receiver, payload));
  }

  #encrypted(peer: string, payload: Uint8Array): Uint8Array {
    const { security } = this.options;
    return security === null ? payload : security.seal(peer, payload)!;
  }

  close(): void {
    this.#isClosed = true;
    this.#listener?.close();
    this.#connections.close();
    this.tcpCheck.close();
    this.#socket.close();
  }

  #isReachableByUdp(peer: string, { hostname }: Deno.NetAddr): boolean {
    return !this.tcpFallback.isRequestedBy(peer) && (isLoopback(hostname) || this.options.book.isHeard(peer));
  }

  #onLine(line: Uint8Array, connection: Connection): void {
    this.#receive(line, connection.stream.address, connection);
  }

  #lineOf(bytes: Uint8Array): Uint8Array {
    return this.options.security?.toLine(bytes) ?? bytes;
  }

  #send(address: Deno.NetAddr, bytes: Uint8Array, tooLarge?: () => void): void {
    this.#count(bytes);
    // Do not wait. A datagram that cannot be sent is treated as lost.
    this.#socket.send(bytes, address).catch((error) => this.#sendFailed(error, tooLarge));
  }

  #count(bytes: Uint8Array): void {
    this.counts.sent++;
    this.counts.sentBytes += bytes.length;
  }

  #sendFailed(error: unknown, tooLarge?: () => void): void {
    if (isNamed(error, "BadResource")) return;
    const reason = osCode(error) ?? (error instanceof Error ? error.name : "error");
    if (isTooLarge(error) && tooLarge !== undefined) return tooLarge();
    this.options.drops.count(`could not be sent (${reason})`);
  }
}
