import { formatAddress, isLoopback } from "./addresses.ts";
import { Connection, type ConnectionEvents, type SharedLimits } from "./connection.ts";
import { IDLE_TIMEOUT_MS } from "./connections.ts";
import { isNamed, isOutOfDescriptors, osReason } from "../platform/errors.ts";
import type { ByteStream, TcpListener } from "../platform/runtime.ts";
import { serverPlatform } from "../platform/server_platform.ts";
import { nextTurn, sleep } from "../platform/steady_timers.ts";

/** Maximum number of connections that have not sent a valid message yet. Beyond it, the oldest is evicted. */
export const MAX_UNVERIFIED = 32;
const MAX_CONNECTIONS = 10_000;
/** Total size of partial lines and unsent responses. Beyond it, the clients that hold the most are disconnected. */
export const MAX_BUFFERED_BYTES = 16_000_000;
/** Length of the kernel's accept queue. */
export const BACKLOG = 4096;
/** How long a new connection is safe from eviction. */
const GRACE_MS = 50;
/**
 * Deno completes 128 operations eagerly per event loop turn. An accept beyond that would queue behind all busy
 * connections and delay new clients by seconds.
 */
export const ACCEPTS_PER_TURN = 16;
/** File descriptors to keep free after hitting the process limit. */
const RESERVED_DESCRIPTORS = 64;
/** Timeout for a connection's first valid line, and for completing a partial line. */
const LINE_TIMEOUT_MS = 10_000;

interface ConnectionListenerOptions extends ConnectionEvents {
  /** Returns whether loopback connections count as verified from the start, because no secret is required. */
  readonly trustsLoopback: () => boolean;
  /** Called when connections are closed or refused because there are too many. */
  readonly onFull?: () => void;
}

/** Accepts TCP connections, and limits unverified and stalled ones. */
export class ConnectionListener {
  /** Resolves after `close`, when the port is free again. */
  readonly finished: Promise<void>;
  readonly #all = new Set<Connection>();
  #unverified: Connection[] = [];
  #maxConnections = MAX_CONNECTIONS;
  #shedAtMs = -Infinity;
  #bufferedBytes = 0;
  readonly #pacer = new ReadPacer();
  readonly #limits: SharedLimits = {
    admit: (bytes) => this.#pacer.admit(bytes),
    buffered: (change) => {
      this.#bufferedBytes += change;
      if (change > 0 && this.#bufferedBytes > MAX_BUFFERED_BYTES) this.#shedBuffers();
    },
  };

  private constructor(private readonly listener: TcpListener, readonly options: ConnectionListenerOptions) {
    this.finished = this.#accept();
  }

  /** Returns a warning instead of a listener if the port is unavailable. */
  static async open(
    { hostname, port }: Deno.NetAddr,
    options: ConnectionListenerOptions,
  ): Promise<ConnectionListener | string> {
    try {
      const listener = serverPlatform.listenTcp({ hostname, port }, BACKLOG);
      await listener.bound?.();
      return new ConnectionListener(listener, options);
    } catch (error) {
      if (isNamed(error, "NotCapable")) throw error;
      return `no TCP connections on ${formatAddress({ hostname, port })}: ${osReason(error)}. ` +
        "The node continues with UDP only, and some networks drop large datagrams";
    }
  }

  /** Must be called periodically. */
  closeStalled(): void {
    const cutoffMs = performance.now() - LINE_TIMEOUT_MS;
    const idleCutoffMs = performance.now() - 2 * IDLE_TIMEOUT_MS;
    // Something else, such as HTTP, may have used up the descriptors for a while.
    if (this.#shedAtMs < cutoffMs) this.#maxConnections = MAX_CONNECTIONS;
    for (const connection of this.#all) {
      if (connection.usedAtMs < cutoffMs && (connection.hasPartialLine || !connection.isVerified)) connection.close();
      // The other end may have vanished. Watches are renewed more often than this.
      const isIdle = connection.usedAtMs < idleCutoffMs && connection.bufferedBytes === 0;
      if (isIdle && (connection.isPeer || connection.reconnects)) connection.close();
    }
  }

  close(): void {
    this.listener.close();
    for (const connection of this.#all) connection.close();
  }

  async #accept(): Promise<void> {
    for (let count = 1;; count++) {
      if (count % ACCEPTS_PER_TURN === 0) await new Promise<void>(nextTurn);
      let accepted: ByteStream;
      try {
        accepted = await this.listener.accept();
      } catch (error) {
        if (isNamed(error, "BadResource", "Interrupted")) return;
        if (isOutOfDescriptors(error)) this.#shedConnections();
        // The client disconnected before the accept, or file descriptors ran out.
        await sleep(10);
        continue;
      }
      this.#register(accepted);
      // During a burst, first lines have often arrived but not been read yet, so wait before evicting.
      const untilMs = (this.#evictionCandidate()?.usedAtMs ?? -Infinity) + GRACE_MS;
      while (performance.now() < untilMs && this.#evictionCandidate() !== undefined) {
        await sleep(1);
      }
    }
  }

  #evictionCandidate(): Connection | undefined {
    this.#unverified = this.#unverified.filter(({ isVerified, isClosed }) => !isVerified && !isClosed);
    return this.#unverified.length >= MAX_UNVERIFIED ? this.#unverified[0] : undefined;
  }

  #shedBuffers(): void {
    for (const connection of [...this.#all].sort((a, b) => b.bufferedBytes - a.bufferedBytes)) {
      // Freeing a quarter at once keeps the sorting rare.
      if (this.#bufferedBytes <= 0.75 * MAX_BUFFERED_BYTES || connection.bufferedBytes === 0) return;
      if (!connection.isPeer) connection.close();
    }
  }

  /** Sheds connections after EMFILE, so that the node can still open files and connect to its peers. */
  #shedConnections(): void {
    this.#shedAtMs = performance.now();
    this.options.onFull?.();
    this.#maxConnections = Math.max(this.#all.size - RESERVED_DESCRIPTORS, RESERVED_DESCRIPTORS);
    for (const connection of [...this.#all].slice(this.#maxConnections)) connection.close();
  }

  #register(accepted: ByteStream): void {
    this.#evictionCandidate()?.close();
    if (this.#all.size >= this.#maxConnections) {
      this.options.onFull?.();
      return accepted.close();
    }
    const { line, tooLong, closed, trustsLoopback } = this.options;
    const connection = new Connection(accepted, {
      line,
      tooLong,
      closed: (connection) => {
        this.#all.delete(connection);
        closed(connection);
      },
    }, this.#limits);
    connection.isVerified = trustsLoopback() && isLoopback(connection.stream.address.hostname);
    this.#all.add(connection);
    this.#unverified.push(connection);
  }
}

/** How many bytes from clients a node processes per turn of the event loop. */
export const TURN_BYTES = 128 * 1024;

/** Lets client connections take turns, so that timers and peers are served however much clients send. */
export class ReadPacer {
  #bytes = 0;
  readonly #waiting: { readonly bytes: number; readonly resolve: () => void }[] = [];

  /** `later` begins the next turn. */
  constructor(private readonly later: (next: () => void) => void = nextTurn) {}

  get isBusy(): boolean {
    return this.#waiting.length > 0;
  }

  /** Returns a promise if these bytes must wait for a later turn. */
  admit(bytes: number): Promise<void> | null {
    if (this.#bytes < TURN_BYTES) {
      this.#bytes += bytes;
      return null;
    }
    if (this.#waiting.length === 0) this.later(() => this.#nextTurn());
    return new Promise((resolve) => this.#waiting.push({ bytes, resolve }));
  }

  #nextTurn(): void {
    this.#bytes = 0;
    while (this.#waiting.length > 0 && this.#bytes < TURN_BYTES) {
      const { bytes, resolve } = this.#waiting.shift()!;
      this.#bytes += bytes;
      resolve();
    }
    if (this.#waiting.length > 0) this.later(() => this.#nextTurn());
  }
}
