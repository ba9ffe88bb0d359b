import type { AcceptMessage } from "../instance/messages.ts";
import type { BaseOptions } from "./ports.ts";

/**
 * The events that a chain reports to its strategies: subclasses that decide when to propose, retry or catch up. The
 * defaults do nothing. An override calls `super`, so that the strategies that it extends can act too.
 */
export class BaseHooks<V> {
  /** A node does nothing until it gets the input `start`. */
  constructor(readonly options: BaseOptions) {}

  /** Called when the current instance needs to be decided. */
  decisionWanted(): void {}

  /** Called just before this node broadcasts an accept. */
  acceptLeaves(_message: AcceptMessage<V>): void {}

  /** Called when an acceptor rejects this node's proposal with a nack. */
  proposalRefused(): void {}

  /**
   * Called after replying to a peer's prepare or accept, which shows that the peer drives the instance towards a
   * decision. `isNew` is false if its ID was no higher than the previous promise, as in a retransmission.
   */
  peerDrives(_isNew: boolean): void {}

  /** Called when a peer is at a later instance, or has a chosen entry that this node lacks. */
  peerIsAhead(_name: string): void {}

  /** Called when a peer is at an earlier instance. */
  peerIsBehind(_name: string): void {}

  /** Called when a quorum replies again after it was unreachable. */
  quorumAnswers(): void {}

  /** Called about once per `syncIntervalMs`, for periodic work. */
  syncIntervalElapsed(): void {}
}
