// Limits connections, because the node needs memory for its store, and files to save its state and to reach its peers.
import { isOutOfDescriptors } from "../../../system/platform/errors.ts";
import { platform } from "../../../system/platform/platform.ts";
import { serverPlatform } from "../../../system/platform/server_platform.ts";
import type { Holder, Pool, Release } from "../pool.ts";
import type { Link } from "./exchange.ts";

/**
 * The user of a connection is unknown until its first request, so this many new connections are accepted beyond the
 * limit.
 */
const NEW_CONNECTIONS = 16;
/** File descriptors that are kept free for new connections, and for the node's files and peers. */
const RESERVED_FILES = NEW_CONNECTIONS + 40;
/** How long a new connection has for its handshake and first request, when others wait. */
const GRACE_MS = 500;
/** The grace period shrinks to this while silent connections keep coming. */
const MIN_GRACE_MS = 20;
const MAX_GROWTH_PER_MEASUREMENT = 64;
const MEASURE_INTERVAL_MS = 1000;
/** Maximum number of connections that `limitMemory` closes at once, because each takes a search. */
const MAX_SHED = 64;

/** A connection that counts towards the limit until `evict` closes it. */
export type Admitted = Link & Pick<Holder, "evict"> & {
  /** Adds to the memory that it is assumed to take. */
  charge(bytes: number): void;
};

/** Admits as many connections as the open-file limit and the memory allow, and shares them among their users. */
export class ConnectionLimit {
  /** The connections without a user, oldest first, with the times at which they were accepted. */
  readonly #new = new Map<Admitted, number>();
  #graceMs = GRACE_MS;
  #evictedAtMs = -Infinity;
  #maxByFiles = Infinity;
  #maxBytes = Infinity;
  #usedBytes = 0;
  #isExact = false;
  #measuredAtMs = -Infinity;

  constructor(
    private readonly pool: Pool,
    private readonly countFreeDescriptors: (atMost: number) => number,
    private readonly now: () => number = () => performance.now(),
  ) {}

  get isBoundByMemory(): boolean {
    return this.pool.limit < this.#maxByFiles;
  }

  /** How many connections of the current average size fit in their memory. */
  get #maxByMemory(): number {
    if (this.#usedBytes === 0) return Infinity;
    return Math.max(Math.floor((this.pool.used + this.#new.size) * this.#maxBytes / this.#usedBytes), NEW_CONNECTIONS);
  }

  /** Sets the memory for connections, and closes some of those that no longer fit. Must be called periodically. */
  limitMemory(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    this.#updateLimit();
    for (let count = 0; count < MAX_SHED && this.pool.used > this.#maxByMemory; count++) this.pool.preempt();
  }

  #updateLimit(): void {
    this.pool.limit = Math.min(this.#maxByFiles, this.#maxByMemory);
  }

  /** Frees a slot for a connection that has been accepted. Returns `false` if it cannot yet. */
  reserveSlot(): boolean {
    const size = this.pool.used + this.#new.size;
    const nowMs = this.now();
    if (size < NEW_CONNECTIONS) return true;
    // Measure again periodically, because the rest of the node opens and closes files too.
    if (nowMs - this.#measuredAtMs >= MEASURE_INTERVAL_MS || (size >= this.#maxByFiles && !this.#isExact)) {
      const spare = this.countFreeDescriptors(RESERVED_FILES + MAX_GROWTH_PER_MEASUREMENT) - RESERVED_FILES;
      this.#maxByFiles = Math.max(size + spare, NEW_CONNECTIONS);
      [this.#isExact, this.#measuredAtMs] = [spare < MAX_GROWTH_PER_MEASUREMENT, nowMs];
    }
    this.#updateLimit();
    if (size < this.pool.limit || this.#new.size < NEW_CONNECTIONS) return true;
    const [oldest, acceptedAtMs] = this.#new.entries().next().value!;
    if (nowMs - this.#evictedAtMs > 2 * GRACE_MS) this.#graceMs = GRACE_MS;
    if (nowMs < acceptedAtMs + this.#graceMs) return false;
    [this.#graceMs, this.#evictedAtMs] = [Math.max(0.9 * this.#graceMs, MIN_GRACE_MS), nowMs];
    this.pool.report(this.#new.size);
    oldest.evict();
    return true;
  }

  admit(address: Deno.NetAddr, close: () => void): Admitted {
    let owner: string | null = null;
    let release: Release | null = null;
    let isOpen = true;
    let chargedBytes = 0;
    const link: Admitted = {
      address,
      idleSinceMs: this.now(),
      drain: close,
      assign: (user) => {
        if (user === owner || !isOpen) return isOpen;
        release?.();
        release = this.pool.take(user, link);
        owner = release && user;
        // A refused connection still counts as a new one, because its client may not read the refusal and keep it open.
        if (release === null) this.#new.set(link, this.#new.get(link) ?? this.now());
        else this.#new.delete(link);
        return release !== null;
      },
      charge: (bytes) => {
        if (!isOpen) return;
        chargedBytes += bytes;
        this.#usedBytes += bytes;
      },
      evict: () => {
        link.charge(-chargedBytes);
        isOpen = false;
        release?.();
        this.#new.delete(link);
        close();
      },
    };
    this.#new.set(link, this.now());
    return link;
  }
}

/** Counts free descriptors by taking them for a moment: Deno tells the limit only to a process with all permissions. */
export function countFreeDescriptors(host: string, atMost: number): number {
  using taken = new DisposableStack();
  const hostname = serverPlatform.spareHost!(host);
  let count = 0;
  try {
    for (; hostname !== undefined && count < atMost; count++) taken.use(Deno.listen({ hostname, port: 0 }));
  } catch (error) {
    if (isOutOfDescriptors(error)) return count;
  }
  return atMost;
}

/** Returns the open-file limit of the process; `Infinity` if it is unknown. */
export function openFileLimit(): number {
  const limits = platform.os === "linux" ? serverPlatform.readKernelFiles([`/proc/${Deno.pid}/limits`]) : "";
  return Number(/^Max open files +(\d+)/m.exec(limits)?.[1] ?? Infinity);
}
