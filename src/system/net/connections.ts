// Connections to nodes, for messages that do not fit into a datagram.
import { Connection } from "./connection.ts";
import { platform } from "../platform/platform.ts";

/** How long messages wait for a connection before their fallback runs. */
const QUEUE_TIMEOUT_MS = 1000;
/** Timeout per address. The OS would wait for minutes if a firewall drops the packets. */
const CONNECT_TIMEOUT_MS = 2500;
/** Delay before reconnecting after a failure. Meanwhile messages of any size fall back to UDP. */
const RETRY_MS = 2000;
/** Firewalls forget idle connections after some minutes. TCP keepalive begins too late, and Deno cannot hasten it. */
export const IDLE_TIMEOUT_MS = 60_000;
/** Maximum number of messages queued per node while connecting. */
const MAX_WAITING = 64;

type Sent = (connection: Connection) => void;

interface Link {
  connection: Connection | null;
  readonly waiting: { readonly fallback: () => void; readonly send: Sent }[];
  isConnecting: boolean;
  /** When the last attempt failed; `null` if it did not. */
  failedAtMs: number | null;
}

/** A pool of at most one TCP connection per node, opened on demand. */
export class Connections {
  #links = new Map<string, Link>();
  #isClosed = false;

  /** `received` is called for each line that a node sends back. */
  constructor(
    readonly received: (line: Uint8Array, connection: Connection) => void,
    readonly closed: (connection: Connection) => void = () => {},
  ) {}

  to(name: string): Connection | null {
    return this.#links.get(name)?.connection ?? null;
  }

  /**
   * Sends a line, connecting first if necessary. Calls `fallback` instead of `sent` if that fails, as it does with a
   * firewall. No limit on queues drops a line while it `isWanted`.
   */
  send(
    name: string,
    addresses: () => readonly Deno.NetAddr[],
    line: Uint8Array,
    fallback: () => void,
    sent: Sent = () => {},
    isWanted?: () => boolean,
  ): void {
    const link = this.#linkTo(name);
    const send: Sent = (connection) => {
      connection.send(line, isWanted);
      sent(connection);
    };
    if (link.connection !== null) return send(link.connection);
    if (link.failedAtMs !== null || (!isWanted && link.waiting.length >= MAX_WAITING)) fallback();
    else link.waiting.push({ fallback, send });
    const mayTry = link.failedAtMs === null || performance.now() - link.failedAtMs >= RETRY_MS;
    if (!link.isConnecting && mayTry) this.#connect(link, addresses());
  }

  /** Clears the reconnect delay, for a message that cannot fall back to UDP. */
  clearReconnectDelay(name: string): void {
    this.#linkTo(name).failedAtMs = null;
  }

  /** Reuses an inbound connection, which may be the only route to a node behind NAT. */
  adopt(name: string, connection: Connection): void {
    const link = this.#linkTo(name);
    if (link.connection !== connection) this.#open(link, connection);
  }

  forget(connection: Connection): void {
    for (const link of this.#links.values()) if (link.connection === connection) link.connection = null;
    this.closed(connection);
  }

  /** Closes the connections that have long received nothing, as they are idle or dead. Must be called periodically. */
  closeSilent(): void {
    const cutoffMs = performance.now() - IDLE_TIMEOUT_MS;
    for (const { connection } of this.#links.values()) {
      if (connection !== null && connection.heardAtMs < cutoffMs) connection.close();
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { connection } of this.#links.values()) connection?.close();
  }

  #linkTo(name: string): Link {
    let link = this.#links.get(name);
    if (link === undefined) {
      link = { connection: null, waiting: [], isConnecting: false, failedAtMs: null };
      this.#links.set(name, link);
    }
    return link;
  }

  async #connect(link: Link, addresses: readonly Deno.NetAddr[]): Promise<void> {
    link.isConnecting = true;
    const fail = () => {
      if (link.connection !== null) return;
      link.failedAtMs = performance.now();
      for (const { fallback } of link.waiting.splice(0)) fallback();
    };
    for (const address of addresses) {
      if (this.#isClosed) break;
      const attempt = new AbortController();
      const stopTimers = [
        platform.startTimer(QUEUE_TIMEOUT_MS, fail),
        platform.startTimer(CONNECT_TIMEOUT_MS, () => attempt.abort()),
      ];
      try {
        const stream = await platform.connect(address, attempt.signal);
        if (this.#isClosed || link.connection !== null) stream.close();
        else {
          const opened = new Connection(stream, {
            line: this.received,
            tooLong: (connection) => connection.close(),
            closed: (connection) => this.forget(connection),
          });
          this.#open(link, opened);
        }
        break;
      } catch {
        // Try the next address.
      } finally {
        for (const stop of stopTimers) stop();
      }
    }
    link.isConnecting = false;
    fail();
  }

  #open(link: Link, connection: Connection): void {
    link.connection = connection;
    link.failedAtMs = null;
    for (const { send } of link.waiting.splice(0)) send(connection);
  }
}
