// The fields of flow control. They travel in `sync` messages, which never reach the node.

/**
 * What a stream carries: a large update, an accept or a promise, a slice of the store, or any other message.
 *
 * @internal
 */
export type StreamKind = "update" | "proposal" | "slice" | "message";

/**
 * A part of a stream. Offsets and lengths count UTF-16 units.
 *
 * @internal
 */
export interface Chunk {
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
export interface Ack extends Pick<Chunk, "id" | "offset" | "sentAtMs" | "tcp"> {
  readonly upTo: number;
}

/**
 * One of these is set.
 *
 * @internal
 */
export interface Flow {
  readonly chunk?: Chunk;
  readonly ack?: Ack;
  /** A message that has IDs in place of its large updates. It is validated once they are filled in. */
  readonly abridged?: unknown;
  /** The ID of an update that the sender lacks. */
  readonly wants?: string;
}
