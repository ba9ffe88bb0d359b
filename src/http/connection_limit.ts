// `Deno.serve` drops all its connections when one accept lacks a file descriptor, so HTTPS has to stop short of the limit.
import { isOutOfDescriptors } from "../platform/errors.ts";

/** The client's socket, and both ends of the internal connection. */
const FILES_PER_CONNECTION = 3;
/** Left for the node's files and peers, and for connections that the internal server has not accepted yet. */
const RESERVED_FILES = 128;
/** How many more connections one measurement can allow. */
const STEP = 32;
const MEASURE_INTERVAL_MS = 1000;
const WARN_INTERVAL_MS = 60_000;
/** How long a connection without a request is safe from eviction. */
const IDLE_MS = 10_000;

export interface LimitedConnection {
  close(): void;
}

/** Admits as many HTTPS connections as the open-file limit allows. Beyond that, a new one can only replace an idle one. */
export class ConnectionLimit {
  /** The open connections, with their numbers of requests in progress. */
  readonly #requests: Map<LimitedConnection, number> = new Map();
  /** Oldest first. */
  readonly #idleSinceMs: Map<LimitedConnection, number> = new Map();
  #max = 0;
  #isFinal = false;
  #measuredAtMs = -Infinity;
  #warnedAtMs = -Infinity;

  constructor(
    private readonly freeFiles: (atMost: number) => number,
    private readonly warn: (text: string) => void,
    private readonly now: () => number = () => performance.now(),
  ) {}

  admit(connection: LimitedConnection): boolean {
    if (!this.#hasRoom() && !this.#evict()) return false;
    this.#requests.set(connection, 0);
    this.countRequests(connection, 0);
    return true;
  }

  countRequests(connection: LimitedConnection, change: number): void {
    const before = this.#requests.get(connection);
    if (before === undefined) return;
    this.#requests.set(connection, before + change);
    if (before + change === 0) this.#idleSinceMs.set(connection, this.now());
    else this.#idleSinceMs.delete(connection);
  }

  close(connection: LimitedConnection): void {
    this.#requests.delete(connection);
    this.#idleSinceMs.delete(connection);
    connection.close();
  }

  closeAll(): void {
    for (const connection of this.#requests.keys()) this.close(connection);
  }

  #hasRoom(): boolean {
    const [{ size }, nowMs] = [this.#requests, this.now()];
    if (size < STEP) return true;
    // A measurement ages, because the rest of the node opens and closes files too.
    if (nowMs - this.#measuredAtMs >= MEASURE_INTERVAL_MS || (size >= this.#max && !this.#isFinal)) {
      const spare = this.freeFiles(RESERVED_FILES + STEP * FILES_PER_CONNECTION) - RESERVED_FILES;
      this.#max = size + Math.floor(spare / FILES_PER_CONNECTION);
      this.#isFinal = this.#max < size + STEP;
      this.#measuredAtMs = nowMs;
    }
    if (size < this.#max) return true;
    if (nowMs - this.#warnedAtMs < WARN_INTERVAL_MS) return false;
    this.#warnedAtMs = nowMs;
    this.warn(
      `HTTPS is full at ${size} connections, which take three open files each, so it closes idle or new ones. ` +
        "Raise the open-file limit (LimitNOFILE=), or use --http-fixed-cert, which needs one file each",
    );
    return false;
  }

  #evict(): boolean {
    const [oldest] = this.#idleSinceMs;
    if (oldest === undefined || this.now() - oldest[1] < IDLE_MS) return false;
    this.close(oldest[0]);
    return true;
  }
}

/** Counts free descriptors by taking them for a moment: Deno tells the limit only to a process with all permissions. */
export function freeFiles(hostname: string, atMost: number): number {
  using taken = new DisposableStack();
  let count = 0;
  try {
    for (; count < atMost; count++) taken.use(Deno.listen({ hostname, port: 0 }));
  } catch (error) {
    if (isOutOfDescriptors(error)) return count;
  }
  return atMost;
}
