import type { PeerMessage } from "../../protocol/messages.ts";
import { type Datagram, sizeOf } from "./datagram.ts";

/** A larger message needs TCP between hosts. */
const MAX_UDP_BYTES = 1200;
/** A full queue drops one in this many datagrams. */
const DROP_EVERY = 4;

/** The uplinks of the hosts. Each sends one message at a time, and has a queue of limited length. */
export class Bandwidth {
  /** Whether a firewall drops TCP, and fragments too. */
  blocksTcp = false;
  /** The bytes that were sent, by sender and receiver. */
  readonly sent: Map<string, number> = new Map();
  readonly #freeAtMs = new Map<string, number>();
  #overflows = 0;

  constructor(public bytesPerMs: number, private readonly queueMs: number = 200) {}

  /**
   * Like `delayMs`, for a datagram. Clients are on another network, so their requests and responses are not delayed.
   */
  delayOf({ from, to, content }: Datagram, nowMs: number): number | null {
    return content.kind === "peer" ? this.delayMs(from, to, content.message, nowMs) : 0;
  }

  /** Returns when a message has left its host, from now; `null` if it is lost. */
  delayMs(from: string, to: string, message: PeerMessage, nowMs: number): number | null {
    const bytes = sizeOf(message);
    const isTcp = bytes > MAX_UDP_BYTES || (message.type === "chunk" && message.tcp);
    const backlogMs = Math.max((this.#freeAtMs.get(from) ?? 0) - nowMs, 0);
    if (isTcp ? this.blocksTcp : backlogMs > this.queueMs && ++this.#overflows % DROP_EVERY === 0) return null;
    const takesMs = bytes / this.bytesPerMs;
    this.#freeAtMs.set(from, nowMs + backlogMs + takesMs);
    this.sent.set(`${from} to ${to}`, (this.sent.get(`${from} to ${to}`) ?? 0) + bytes);
    // What does not fit in the queue waits in TCP's send buffer, where datagrams overtake it.
    return takesMs + (isTcp ? backlogMs : Math.min(backlogMs, this.queueMs));
  }
}
