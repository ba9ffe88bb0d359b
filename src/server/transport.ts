// How the messages of a node travel: small ones as datagrams, large ones over TCP connections to the same address and port.
import type { ClientAddress } from "../node/ports.ts";
import type { AddressBook } from "../net/address_book.ts";
import { formatAddress, isLoopback } from "../net/addresses.ts";
import { afterEmptyLine, type Connection } from "../net/connection.ts";
import { ConnectionListener } from "../net/connection_listener.ts";
import { Connections } from "../net/connections.ts";
import { type DatagramSocket, isTooLarge, maxDatagramBytes, receiveAll } from "../net/datagram_socket.ts";
import type { Drops } from "./drops.ts";
import { isNamed, osCode } from "../platform/errors.ts";
import { CipherNegotiation } from "../security/cipher_negotiation.ts";
import { type MessageSecurity, PLAIN, type Protection } from "../security/message_security.ts";

/** How long to answer over a connection after a peer has asked for that, in milliseconds. */
const ANSWER_MS = 3000;
/** How often a crowded node asks each peer for that, in milliseconds. */
const CALL_MS = 500;
/** Ends the address of a client that is connected. */
const CONNECTED = " tcp";

/** The parts of a transport. */
export interface TransportOptions {
  /** The socket of the node. */
  readonly socket: DatagramSocket;
  /** The addresses of the peers. */
  readonly book: AddressBook;
  /** Counts messages that could not be sent. */
  readonly drops: Drops;
  /** Protects messages, if there is a secret. */
  readonly seal: MessageSecurity | null;
  /** Returns whether all members seal their messages. */
  readonly allSeal?: () => boolean;
}

/** Counts of messages and bytes since the start of the process. */
export interface Counts {
  /** Sent messages. */
  sent: number;
  /** Their size, in bytes. */
  sentBytes: number;
  /** Received messages, including invalid ones. */
  received: number;
  /** Their size, in bytes. */
  receivedBytes: number;
}

/** Where a message came from. */
export interface Origin {
  /** The address of the other side. */
  readonly from: Deno.NetAddr;
  /** The connection; `null` for a datagram. */
  readonly connection: Connection | null;
  /** How it was protected. */
  readonly manner: Protection;
}

/** Receives a message. `connection` is `null` for a datagram. The bytes are only valid during the call. */
export type Receive = (bytes: Uint8Array, from: Deno.NetAddr, connection: Connection | null) => void;

/** Sends and receives bytes. */
export class Transport {
  readonly #connections = new Connections((line, connection) => this.#arrived(line, connection));
  /** Connected clients. */
  readonly #clients = new Map<ClientAddress, Connection>();
  /** The clients of each connection. */
  readonly #clientsOf = new Map<Connection, ClientAddress[]>();
  /**
   * When peers last said that no datagrams reach them, with an empty line before a message. The message alone must not count, or two nodes
   * would answer each other over their connection for ever.
   */
  readonly #unreached = new Map<string, number>();
  /** When this node last asked each peer to use the connection because of a crowd. */
  readonly #calledAtMs = new Map<string, number>();
  #crowdedAtMs: number | null = null;
  readonly #forms: CipherNegotiation | null;
  #socket: DatagramSocket;
  #listener: ConnectionListener | null = null;
  /** Whether another program had the TCP port at the last attempt. */
  #lacksPort = false;
  #receive: Receive = () => {};
  #tooLong: (connection: Connection) => void = (connection) => connection.close();

  /** Receives nothing until `run` is called. Adds to `counts`. */
  constructor(readonly options: TransportOptions, readonly counts: Counts) {
    this.#socket = options.socket;
    this.#forms = options.seal && new CipherNegotiation(options.seal, Infinity, options.allSeal);
    options.book.from = this.address.hostname;
  }

  /** The address on which it listens. */
  get address(): Deno.NetAddr {
    return this.#socket.addr as Deno.NetAddr;
  }

  /** Accepts connections too. Returns why that is impossible, if another program has the port. */
  listen(): string | null {
    const forget = (connection: Connection) => {
      this.#connections.forget(connection);
      for (const client of this.#clientsOf.get(connection) ?? []) {
        if (this.#clients.get(client) === connection) this.#clients.delete(client);
      }
      this.#clientsOf.delete(connection);
    };
    const listener = ConnectionListener.open(this.address, {
      line: (line, connection) => this.#arrived(line, connection),
      tooLong: (connection) => this.#tooLong(connection),
      closed: forget,
      trustsMachine: () => this.options.seal?.isOpen ?? true,
    });
    this.#lacksPort = typeof listener === "string";
    if (typeof listener === "string") return listener;
    this.#listener = listener;
    return null;
  }

  /** Passes on what arrives until `close`. `tooLong` is called if a line has too many bytes. */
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

  /** Goes on with another socket, because the machine has another address. */
  move(socket: DatagramSocket): void {
    const former = this.#socket;
    this.#socket = socket;
    this.options.book.from = this.address.hostname;
    former.close();
    if (this.#listener === null) return;
    this.#listener.close();
    this.#listener = null;
    this.listen();
  }

  /** Ends connections that are of no use, and takes the TCP port if it has become free. Call this now and then. */
  look(): void {
    if (this.#lacksPort) this.listen();
    this.#listener?.look();
    this.#connections.look();
  }

  /** Call this when a valid message of a peer has arrived. */
  heard(peer: string, { from, connection, manner }: Origin): void {
    const { book } = this.options;
    this.#forms?.heard(peer, manner);
    if (connection !== null) {
      connection.isKnown = true;
      this.#connections.adopt(peer, connection);
      if (connection.followsEmptyLine) this.#unreached.set(peer, performance.now());
      return;
    }
    const silentSinceMs = book.heard(peer, from);
    if (silentSinceMs === null) return;
    // A connection that was used while the network was cut may stand still for minutes.
    const stale = this.#connections.to(peer);
    if (stale !== null && stale.usedAtMs > silentSinceMs) stale.close();
  }

  /**
   * Call this when so many datagrams arrive that the socket may overflow. It would lose votes too, and then no client gets an answer. So the
   * peers are asked to use their connections.
   */
  crowded(): void {
    this.#crowdedAtMs = performance.now();
  }

  /** Sends a message to a peer. It may get lost. */
  toPeer(peer: string, payload: Uint8Array): void {
    const { book, drops } = this.options;
    const { bytes, question } = this.#forms?.write(peer, payload) ?? { bytes: payload, question: null };
    const datagram = question ?? bytes;
    const addresses = book.addressesOf(peer);
    const large: Deno.NetAddr[] = [];
    const all = () => book.allAddressesOf(peer);
    const calls = this.#takeCall(peer);
    const connect = (otherwise: () => void) => {
      const line = this.#lineOf(bytes);
      this.#connections.send(peer, all, book.isHeard(peer) && !calls ? line : afterEmptyLine(line), otherwise);
    };
    const lose = () =>
      drops.count(`too large for a datagram, and node ${peer} accepts no connection: open its TCP port`);
    // The system may know a lower limit.
    const tooLarge = () => {
      this.#connections.insist(peer);
      connect(lose);
    };
    for (const address of addresses) {
      if (datagram.length <= maxDatagramBytes(address)) this.#send(address, datagram, tooLarge);
      else {
        large.push(address);
        if (question !== null) this.#send(address, this.#forms!.ask(peer));
      }
    }
    const [first] = addresses;
    if (large.length === 0 && first !== undefined && !calls && this.#isReached(peer, first)) return;
    if (first === undefined && all().length === 0) return drops.count("a message to a node whose address is not known");
    this.#count(bytes);
    connect(() => {
      for (const address of large) this.#send(address, bytes, tooLarge);
    });
  }

  /** Call this when a node refuses a request. Only one of the first release does. */
  refused(peer: string, requestId: string): void {
    this.#forms?.refused(peer, requestId);
  }

  /** Returns the address of a client for `toClient`. `proved` is its name, if it has a secret. */
  clientAt(proved: string | null, { from, connection, manner }: Origin): ClientAddress {
    const address = proved === null ? formatAddress(from) : `${proved} ${manner} ${formatAddress(from)}`;
    if (connection === null) return address;
    connection.isKnown = true;
    const client = `${address}${CONNECTED}`;
    if (this.#clients.get(client) !== connection) {
      this.#clients.set(client, connection);
      this.#clientsOf.set(connection, [...this.#clientsOf.get(connection) ?? [], client]);
    }
    return client;
  }

  /** Sends a message to a client. It may get lost. `tooLarge` is called if it fits into no datagram. */
  toClient(client: ClientAddress, payload: Uint8Array, tooLarge?: () => void): void {
    const { name, manner, address, isConnected } = parseClient(client);
    const { seal } = this.options;
    const bytes = seal === null ? payload : seal.seal(name, payload, manner);
    // Its secret has been given up meanwhile.
    if (bytes === null) return;
    if (!isConnected) return this.#send(address, bytes, tooLarge);
    this.#count(bytes);
    this.#clients.get(client)?.send(this.#lineOf(bytes));
  }

  /** Sends a datagram to a node of which only the address is sure. */
  toAddress(address: Deno.NetAddr, receiver: string, payload: Uint8Array): void {
    this.#send(address, this.#forms?.write(receiver, payload).bytes ?? payload);
  }

  /** Ends everything. */
  close(): void {
    this.#lacksPort = false;
    this.#listener?.close();
    this.#connections.close();
    this.#socket.close();
  }

  /** Returns whether the peer probably hears datagrams. */
  #isReached(peer: string, { hostname }: Deno.NetAddr): boolean {
    const unreachedAtMs = this.#unreached.get(peer);
    const isCalled = unreachedAtMs !== undefined && performance.now() - unreachedAtMs < ANSWER_MS;
    return !isCalled && (isLoopback(hostname) || this.options.book.isHeard(peer));
  }

  /** Returns whether it is time to ask the peer to use the connection. */
  #takeCall(peer: string): boolean {
    if (this.#crowdedAtMs === null) return false;
    const nowMs = performance.now();
    if (nowMs - this.#crowdedAtMs > ANSWER_MS) this.#crowdedAtMs = null;
    if (nowMs - (this.#calledAtMs.get(peer) ?? -Infinity) < CALL_MS) return false;
    this.#calledAtMs.set(peer, nowMs);
    return true;
  }

  #arrived(line: Uint8Array, connection: Connection): void {
    this.#receive(line, connection.stream.address, connection);
  }

  #lineOf(bytes: Uint8Array): Uint8Array {
    return this.options.seal?.toLine(bytes) ?? bytes;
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

/** A client, as its address tells. */
interface Client {
  /** Its name; empty without a secret. */
  readonly name: string;
  /** How to protect what it gets. */
  readonly manner: Protection;
  readonly address: Deno.NetAddr;
  readonly isConnected: boolean;
}

/** Splits the address of a client. With a secret, its name and the manner come first. */
export function parseClient(client: ClientAddress): Client {
  if (last?.client !== client) last = { client, parts: split(client) };
  return last.parts;
}

/** Each answer needs the parts twice. */
let last: { readonly client: ClientAddress; readonly parts: Client } | null = null;

function split(client: ClientAddress): Client {
  const isConnected = client.endsWith(CONNECTED);
  const text = isConnected ? client.slice(0, -CONNECTED.length) : client;
  const start = text.lastIndexOf(" ") + 1;
  const colon = text.lastIndexOf(":");
  const [name = "", manner = PLAIN] = start === 0 ? [] : text.split(" ");
  const hostname = text[start] === "[" ? text.slice(start + 1, colon - 1) : text.slice(start, colon);
  return { name, manner, address: { transport: "udp", hostname, port: Number(text.slice(colon + 1)) }, isConnected };
}
