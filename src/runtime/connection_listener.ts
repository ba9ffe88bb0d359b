// Accepts TCP connections at the address of a node.
import { formatAddress, isLoopback } from "./addresses.ts";
import { Connection, type ConnectionEvents } from "./connection.ts";
import { isNamed, osReason } from "./errors.ts";
import { streamOf } from "./platform.ts";

/** How many connections may exist without a valid message. For one more, the oldest has to go. */
export const MAX_STRANGERS = 32;
/** How many connections may exist. */
export const MAX_CONNECTIONS = 1000;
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

  private constructor(readonly listener: Deno.Listener, readonly options: ConnectionListenerOptions) {
    this.finished = this.#accept();
  }

  /** Returns why it cannot listen, as text, if another program has the port. */
  static open({ hostname, port }: Deno.NetAddr, options: ConnectionListenerOptions): ConnectionListener | string {
    try {
      return new ConnectionListener(Deno.listen({ hostname, port }), options);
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
    while (true) {
      let accepted: Deno.TcpConn;
      try {
        accepted = await this.listener.accept() as Deno.TcpConn;
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        // The client has gone before it was accepted, or there are too many open files.
        await new Promise((resolve) => setTimeout(resolve, 10));
        continue;
      }
      this.#welcome(accepted);
    }
  }

  #welcome(accepted: Deno.TcpConn): void {
    const strangers = [...this.#all].filter(({ isKnown }) => !isKnown);
    if (strangers.length >= MAX_STRANGERS) strangers[0]!.close();
    if (this.#all.size >= MAX_CONNECTIONS) return accepted.close();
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
  }
}
