import type { Connection } from "../../system/net/connection.ts";
import { mayBeDuplicate } from "./transmitter.ts";
import type { Pending } from "./link.ts";

/** A line that has not grown for this long has stalled. It is also the time that TCP gets to reach its speed. */
const STALL_MS = 1000;
/** 2 Mbit/s. At a lower rate a large value would miss the default timeout, and another node may have a better link. */
const MIN_BYTES_PER_MS = 250;
/** A duplicate that arrives within this time costs less than a new connection. */
const SHORT_MS = 100;

interface Download {
  readonly beganMs: number;
  /** When it counts as stalled, unless more arrives. */
  readonly untilMs: number;
}

/**
 * Tracks the large answers that are on their way, so that only one node sends each. An incomplete line does not show
 * which request it answers, so it counts for all reads on its connection.
 */
export class Downloads {
  readonly #active = new Map<Connection, Download>();

  constructor(private readonly pending: { values(): Iterable<Pending> }) {}

  progressed(connection: Connection, bytes: number): void {
    const nowMs = performance.now();
    const beganMs = this.#active.get(connection)?.beganMs ?? nowMs;
    this.#active.set(connection, { beganMs, untilMs: Math.min(nowMs, beganMs + bytes / MIN_BYTES_PER_MS) + STALL_MS });
    if (this.#active.size === 1 || nowMs - beganMs < SHORT_MS) return;
    // Close this connection if all its requests are being answered elsewhere. All nodes answer a watch, and only
    // closing stops one.
    for (const pending of this.pending.values()) {
      if (pending.connection === connection && !this.isAnsweredElsewhere(pending, beganMs)) return;
    }
    connection.close();
  }

  /** Call this when the line is complete, or the connection is closed. */
  ended(connection: Connection): void {
    this.#active.delete(connection);
  }

  /** Returns whether the answer to a read or a decided update may be on its way, and has begun by this time. */
  isArriving(pending: Pending, byMs = Infinity): boolean {
    const download = pending.connection === null ? undefined : this.#active.get(pending.connection);
    return download !== undefined && !mayBeDuplicate(pending) && download.beganMs <= byMs &&
      performance.now() < download.untilMs;
  }

  /** Like `isArriving`, for the other nodes that the call has asked. */
  isAnsweredElsewhere(pending: Pending, byMs = Infinity): boolean {
    return this.#active.size > 0 && pending.copies.some((copy) => copy !== pending && this.isArriving(copy, byMs));
  }
}
