import { compareProposalIds, MAX_PROPOSAL_NUMBER, type ProposalId, sameProposalId } from "./proposal_id.ts";
import type { AcceptMessage, NackMessage, PrepareMessage, PromiseMessage } from "./messages.ts";

/** A proposer's state as plain data. */
export interface ProposerState<V = string> {
  /** The highest proposal number that it has seen. */
  readonly highestNumber: number;
  /** The current ID, if there is one. */
  readonly proposalId: ProposalId | null;
  /** The proposer's own value. */
  readonly proposedValue: V | null;
  /** The promises for the current ID, each with its acceptor. */
  readonly promises: readonly (readonly [acceptor: string, promise: PromiseMessage<V>])[];
  /** The accept under the current ID, if there is one. */
  readonly accept: AcceptMessage<V> | null;
}

/**
 * Collects promises for an ID, then asks the acceptors to accept a safe value.
 *
 * Source: Lamport, *Paxos Made Simple*, section 2.2 (P2c).
 */
export class Proposer<V = string> {
  /** The current ID, if there is one. */
  proposalId: ProposalId | null = null;
  /** The value to propose if no promise reports an accepted value. */
  proposedValue: V | null = null;
  /** The accept message for the current ID. It is created once, and resent unchanged. */
  accept: AcceptMessage<V> | null = null;
  /** The highest proposal number seen so far. */
  highestNumber = 0;
  /** The promises for the current ID, by acceptor. */
  promises: Map<string, PromiseMessage<V>> = new Map();

  /** `name` is the name of the node, and `quorumSize` the number of promises needed, including its own. */
  constructor(readonly name: string, readonly quorumSize: number) {}

  /** Whether the highest possible proposal number is in use, so that this proposer cannot prepare again. */
  get exhausted(): boolean {
    return this.highestNumber >= MAX_PROPOSAL_NUMBER;
  }

  /** Whether a quorum has promised the current ID. */
  get leading(): boolean {
    return this.promises.size >= this.quorumSize;
  }

  /**
   * Whether a quorum has promised and none of its members had accepted anything. Then nothing is chosen below this ID.
   */
  get free(): boolean {
    return this.leading && [...this.promises.values()].every((promise) => promise.acceptedId === null);
  }

  /** Sets the proposer's own value. Returns the accept if a quorum has already promised. */
  propose(value: V | null): AcceptMessage<V> | null {
    // An ID carries only one value. Once the accept exists, this value is used only after another prepare.
    this.proposedValue = value;
    return this.acceptOnce();
  }

  /**
   * Starts again under a new ID, above every number seen so far.
   *
   * The local acceptor must persist its promise before the prepare is sent, so a restarted proposer never reuses an ID.
   */
  prepare(): PrepareMessage {
    if (this.exhausted) throw new RangeError(`there is no proposal number above ${this.highestNumber}`);
    this.highestNumber++;
    this.proposalId = { number: this.highestNumber, node: this.name };
    this.promises.clear();
    this.accept = null;
    return { type: "prepare", proposalId: this.proposalId };
  }

  /** Records an ID that is in use, so that the next prepare exceeds it. */
  observe(id: ProposalId | null): void {
    if (id !== null && id.number > this.highestNumber) this.highestNumber = id.number;
  }

  /** Counts a promise for the current ID, once per acceptor. Returns the accept when a quorum has promised. */
  receivePromise(from: string, message: PromiseMessage<V>): AcceptMessage<V> | null {
    if (!sameProposalId(message.proposalId, this.proposalId) || this.promises.has(from)) return null;
    // The value is fixed by now, so a late promise cannot influence it.
    if (this.accept !== null) return null;
    this.promises.set(from, message);
    return this.acceptOnce();
  }

  /** Handles a nack. Returns whether it rejects the current ID, in which case a retry needs a higher one. */
  receiveNack(message: NackMessage): boolean {
    this.observe(message.promisedId);
    return sameProposalId(message.proposalId, this.proposalId);
  }

  /**
   * Creates the accept once there is a quorum of promises and a safe value. Returns `null` before that, and in later
   * calls.
   */
  protected acceptOnce(): AcceptMessage<V> | null {
    if (this.proposalId === null || this.accept !== null || !this.leading) return null;
    const value = this.safeValue();
    if (value === null) return null;
    return this.accept = { type: "accept", proposalId: this.proposalId, value };
  }

  /** The value that is safe to propose, now that a quorum has promised. */
  protected safeValue(): V | null {
    // If a value was chosen under a lower ID, a quorum accepted it, and shares an acceptor with this quorum. That
    // acceptor accepted before it promised, because it would have refused afterwards. So its promise reports a value.
    // The value with the highest reported ID is the chosen one, because every proposer in between followed the same
    // rule. If nobody reports a value, nothing is chosen below this ID, and any value is safe.
    let highest: PromiseMessage<V> | null = null;
    for (const promise of this.promises.values()) {
      if (compareProposalIds(promise.acceptedId, highest?.acceptedId ?? null) > 0) highest = promise;
    }
    return highest === null ? this.proposedValue : highest.acceptedValue;
  }

  /** Returns the proposer's state as plain data. */
  save(): ProposerState<V> {
    const { highestNumber, proposalId, proposedValue, accept } = this;
    return { highestNumber, proposalId, proposedValue, promises: [...this.promises], accept };
  }

  /** Restores what `save` returned. */
  restore(state: ProposerState<V>): void {
    Object.assign(this, { ...state, promises: new Map(state.promises) });
  }
}
