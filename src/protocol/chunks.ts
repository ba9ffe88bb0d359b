// The messages of flow control. They never reach the node.
import type { Typed } from "../paxos/chain/messages.ts";

/**
 * What a stream carries: a large update, an accept or a promise, a slice of the store, or any other message.
 *
 * @internal
 */
export type StreamKind = "update" | "proposal" | "slice" | "message";

/**
 * A stream, or a part of one. Offsets and lengths count UTF-16 units.
 *
 * @internal
 */
export interface Chunk extends Typed<"chunk"> {
  readonly id: string;
  readonly kind: StreamKind;
  readonly length: number;
  readonly offset: number;
  /** Empty in a probe, which only asks for an acknowledgment. */
  readonly text: string;
  /** The reading of the sender's monotonic clock. */
  readonly sentAtMs: number;
  /** Whether it must travel over TCP. Otherwise it fits in a datagram. */
  readonly tcp: boolean;
}

/**
 * Acknowledges a chunk, and all of its stream before `upTo`.
 *
 * @internal
 */
export interface Ack extends Typed<"ack">, Pick<Chunk, "id" | "offset" | "sentAtMs" | "tcp"> {
  readonly upTo: number;
}

/**
 * Asks for a large update that the sender lacks.
 *
 * @internal
 */
export interface Wants extends Typed<"wants"> {
  readonly id: string;
}

/** @internal */
export type FlowMessage = Chunk | Ack | Wants;

export function isFlowMessage(message: Typed): message is FlowMessage {
  const { type } = message;
  return type === "chunk" || type === "ack" || type === "wants";
}
