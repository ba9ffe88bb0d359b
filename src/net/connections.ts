// Connections to nodes, for messages that do not fit into a datagram.
import { Connection } from "./connection.ts";
import { platform } from "../platform/platform.ts";

/** How long to wait for a connection, in milliseconds. */
const CONNECT_MS = 1000;
/** When to try the next address, in milliseconds. The system would wait for minutes if a firewall drops the packets. */
const GIVE_UP_MS = 2500;
/** How long to wait after a failure, in milliseconds. Until then messages leave as datagrams, whatever their size. */
const RETRY_MS = 2000;
/** How long to keep an unused connection, in milliseconds. */
const IDLE_MS = 60_000;
/** How many messages may wait for a connection. */
const MAX_WAITING = 64;

type Sent = (connection: Connection) => void;

interface Way {
  connection: Connection | null;
  /** Messages that wait for the connection, and what to do with each if there will be none. */
  waiting: { readonly line: Uint8Array; readonly otherwise: () => void; readonly sent: Sent }[];
  isConnecting: boolean;
  /** When the last attempt failed; `null` if it did not. */
  failedAtMs: number | null;
}

/** Keeps one connection to each node that needs it. */
export class Connections {
  #ways = new Map<string, Way>();
  #isClosed = false;

  /** `received` is called for each line that a node sends back. */
  constructor(readonly received: (line: Uint8Array, connection: Connection) => void) {}

  /** Returns the connection to a node, if there is one. */
  to(name: string): Connection | null {
    return this.#ways.get(name)?.connection ?? null;
  }

  /**
   * Sends a message to a node, and connects to one of the addresses before if necessary. Older nodes have no connections, and firewalls may
   * refuse them. Then `otherwise` is called, and not `sent`.
   */
  send(
    name: string,
    addresses: () => readonly Deno.NetAddr[],
    line: Uint8Array,
    otherwise: () => void,
    sent: Sent = () => {},
  ): void {
    const way = this.#wayTo(name);
    if (way.connection !== null) {
      way.connection.send(line);
      return sent(way.connection);
    }
    if (way.failedAtMs !== null || way.waiting.length >= MAX_WAITING) otherwise();
    else way.waiting.push({ line, otherwise, sent });
    const mayTry = way.failedAtMs === null || performance.now() - way.failedAtMs >= RETRY_MS;
    if (!way.isConnecting && mayTry) this.#connect(way, addresses());
  }

  /** Lets the next message wait for a connection, although the last attempt has failed. Call this if it fits into no datagram. */
  insist(name: string): void {
    this.#wayTo(name).failedAtMs = null;
  }

  /** Uses a connection that the node has opened itself. Only this one passes, for example, if the node is behind NAT. */
  adopt(name: string, connection: Connection): void {
    const way = this.#wayTo(name);
    if (way.connection !== connection) this.#open(way, connection);
  }

  /** Forgets a connection that has ended. */
  forget(connection: Connection): void {
    for (const way of this.#ways.values()) if (way.connection === connection) way.connection = null;
  }

  /** Ends connections that are no longer used. Call this now and then. */
  look(): void {
    const latestMs = performance.now() - IDLE_MS;
    for (const { connection } of this.#ways.values()) {
      if (connection !== null && connection.usedAtMs < latestMs) connection.close();
    }
  }

  /** Ends all connections. */
  close(): void {
    this.#isClosed = true;
    for (const { connection } of this.#ways.values()) connection?.close();
  }

  #wayTo(name: string): Way {
    let way = this.#ways.get(name);
    if (way === undefined) {
      way = { connection: null, waiting: [], isConnecting: false, failedAtMs: null };
      this.#ways.set(name, way);
    }
    return way;
  }

  async #connect(way: Way, addresses: readonly Deno.NetAddr[]): Promise<void> {
    way.isConnecting = true;
    const fail = () => {
      if (way.connection !== null) return;
      way.failedAtMs = performance.now();
      const { waiting } = way;
      way.waiting = [];
      for (const { otherwise } of waiting) otherwise();
    };
    for (const address of addresses) {
      if (this.#isClosed) break;
      const attempt = new AbortController();
      const stopTimers = [
        platform.startTimer(CONNECT_MS, fail),
        platform.startTimer(GIVE_UP_MS, () => attempt.abort()),
      ];
      try {
        const stream = await platform.connect(address, attempt.signal);
        if (this.#isClosed || way.connection !== null) stream.close();
        else {
          this.#open(
            way,
            new Connection(stream, {
              line: this.received,
              tooLong: (connection) => connection.close(),
              closed: (connection) => this.forget(connection),
            }),
          );
        }
        break;
      } catch {
        // The next address may answer.
      } finally {
        for (const stop of stopTimers) stop();
      }
    }
    way.isConnecting = false;
    fail();
  }

  #open(way: Way, connection: Connection): void {
    way.connection = connection;
    way.failedAtMs = null;
    const { waiting } = way;
    way.waiting = [];
    for (const { line, sent } of waiting) {
      connection.send(line);
      sent(connection);
    }
  }
}
