// Accepts TCP connections at the address of a node.
import { formatAddress, isLoopback } from "./addresses.ts";
import { Connection, type ConnectionEvents } from "./connection.ts";
import { isNamed, osReason } from "../platform/errors.ts";
import { streamOf } from "../platform/platform.ts";

/** How many connections may exist without a valid message. For one more, the oldest has to go. */
export const MAX_STRANGERS = 32;
/** How many connections may exist. */
export const MAX_CONNECTIONS = 10_000;
/** How many connections the system may hold until they are accepted. */
export const BACKLOG = 4096;
/** How long a stranger has for its first line before a newer one may take its place, in milliseconds. */
const GRACE_MS = 50;
/**
 * Deno does 128 operations at once in a turn of the event loop. A further accept would queue behind all busy connections, and new clients
 * would wait for seconds.
 */
const ACCEPTS_A_TURN = 16;
/** How many files the node must still be able to open if the system allows fewer connections. */
const SPARE_FILES = 64;
/** How long a stranger may take for its first line, and anybody for the end of a line, in milliseconds. */
export const LINE_MS = 10_000;

/** Whatever a listener needs. */
export interface ConnectionListenerOptions extends ConnectionEvents {
  /** Returns whether connections from the same machine are known at once, because they need no secret. */
  readonly trustsMachine: () => boolean;
}

/** Accepts connections and ends those that are of no use. */
export class ConnectionListener {
  /** Resolves after `close`, when the port is free again. */
  readonly finished: Promise<void>;
  readonly #all = new Set<Connection>();
  #strangers: Connection[] = [];
  #maxConnections = MAX_CONNECTIONS;

  private constructor(readonly listener: Deno.Listener, readonly options: ConnectionListenerOptions) {
    this.finished = this.#accept();
  }

  /** Returns why it cannot listen, as text, if another program has the port. */
  static open({ hostname, port }: Deno.NetAddr, options: ConnectionListenerOptions): ConnectionListener | string {
    try {
      return new ConnectionListener(Deno.listen({ hostname, port, tcpBacklog: BACKLOG }), options);
    } catch (error) {
      if (isNamed(error, "NotCapable")) throw error;
      return `no TCP connections on ${formatAddress({ hostname, port })}: ${osReason(error)}. ` +
        "The node goes on with datagrams, and some networks do not carry the large ones";
    }
  }

  /** Ends connections that keep others waiting. Call this now and then. */
  look(): void {
    const latestMs = performance.now() - LINE_MS;
    for (const connection of this.#all) {
      if (connection.usedAtMs < latestMs && (connection.isWithinLine || !connection.isKnown)) connection.close();
    }
  }

  /** Ends everything. */
  close(): void {
    this.listener.close();
    for (const connection of this.#all) connection.close();
  }

  async #accept(): Promise<void> {
    for (let count = 1;; count++) {
      if (count % ACCEPTS_A_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      let accepted: Deno.TcpConn;
      try {
        accepted = await this.listener.accept() as Deno.TcpConn;
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        if (String(error).includes("(os error 24)")) this.#spareFiles();
        // The client has gone before it was accepted, or there are too many open files.
        await new Promise((resolve) => setTimeout(resolve, 10));
        continue;
      }
      this.#welcome(accepted);
      // In a crowd, the first lines have often arrived and were only not read yet.
      const untilMs = (this.#nextToGo()?.usedAtMs ?? -Infinity) + GRACE_MS;
      while (performance.now() < untilMs && this.#nextToGo() !== undefined) {
        await new Promise((resolve) => setTimeout(resolve, 1));
      }
    }
  }

  /** Returns the stranger that would have to go for one more. */
  #nextToGo(): Connection | undefined {
    this.#strangers = this.#strangers.filter(({ isKnown, isClosed }) => !isKnown && !isClosed);
    return this.#strangers.length >= MAX_STRANGERS ? this.#strangers[0] : undefined;
  }

  /** The process may open no more files. A node that cannot open its state file would stop. */
  #spareFiles(): void {
    this.#maxConnections = Math.max(this.#all.size - SPARE_FILES, SPARE_FILES);
    for (const connection of [...this.#all].slice(this.#maxConnections)) connection.close();
  }

  #welcome(accepted: Deno.TcpConn): void {
    this.#nextToGo()?.close();
    if (this.#all.size >= this.#maxConnections) return accepted.close();
    const { line, tooLong, closed, trustsMachine } = this.options;
    const connection = new Connection(streamOf(accepted), {
      line,
      tooLong,
      closed: (connection) => {
        this.#all.delete(connection);
        closed(connection);
      },
    });
    connection.isKnown = trustsMachine() && isLoopback(connection.stream.address.hostname);
    this.#all.add(connection);
    this.#strangers.push(connection);
  }
}
