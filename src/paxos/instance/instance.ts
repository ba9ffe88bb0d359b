import type { AcceptedMessage, AcceptMessage, NackMessage, PrepareMessage, PromiseMessage } from "./messages.ts";
import { Acceptor, type AcceptorState } from "./acceptor.ts";
import { Learner, type LearnerState } from "./learner.ts";
import { compareProposalIds, type ProposalId } from "./proposal_id.ts";
import { Proposer, type ProposerState } from "./proposer.ts";

/** The decision of an instance. */
export interface Chosen<V = string> {
  /** The ID under which a quorum accepted. */
  readonly proposalId: ProposalId;
  /** The chosen value. */
  readonly value: V;
}

/** The state of all three roles, as plain data. */
export interface InstanceState<V = string> {
  /** The proposer. */
  readonly proposer: ProposerState<V>;
  /** The acceptor, the only role that must survive a crash. */
  readonly acceptor: AcceptorState<V>;
  /** The learner. */
  readonly learner: LearnerState;
}

/**
 * One decision, made by the proposer, acceptor and learner of this node.
 *
 * Call a method for each message that arrives, and send the message that it returns. Messages for every node must also
 * go to this instance, because its own acceptor and learner count too.
 *
 * ```ts
 * import { PaxosInstance } from "@paxos/paxos/core";
 *
 * const [a, b] = [new PaxosInstance("A", 2), new PaxosInstance("B", 2)];
 * a.proposeValue("hello");
 * const prepare = a.prepare();
 * a.receivePromise("A", a.receivePrepare(prepare) as never);
 * const accept = a.receivePromise("B", b.receivePrepare(prepare) as never)!;
 * a.receiveAccepted("A", a.receiveAccept(accept) as never);
 * const chosen = a.receiveAccepted("B", b.receiveAccept(accept) as never);
 * console.log(chosen?.value); // hello
 * ```
 */
export class PaxosInstance<V = string> {
  /** `name` identifies this node. Pass a proposer, acceptor or learner to replace the default one. */
  constructor(
    readonly name: string,
    readonly quorumSize: number,
    readonly proposer: Proposer<V> = new Proposer(name, quorumSize),
    readonly acceptor: Acceptor<V> = new Acceptor(),
    readonly learner: Learner = new Learner(quorumSize),
  ) {}

  /** Sets the value to propose if no promise reports an accepted value. */
  proposeValue(value: V | null): AcceptMessage<V> | null {
    return this.proposer.propose(value);
  }

  /** Asks for promises under a new ID. */
  prepare(): PrepareMessage {
    return this.proposer.prepare();
  }

  /** Answers a prepare. */
  receivePrepare(message: PrepareMessage): PromiseMessage<V> | NackMessage {
    this.proposer.observe(message.proposalId);
    return this.acceptor.receivePrepare(message);
  }

  /** Counts a promise. Returns the accept if a quorum has promised. */
  receivePromise(from: string, message: PromiseMessage<V>): AcceptMessage<V> | null {
    return this.proposer.receivePromise(from, message);
  }

  /** Handles a nack. Returns whether it rejects the current proposal. */
  receiveNack(message: NackMessage): boolean {
    return this.proposer.receiveNack(message);
  }

  /** Answers an accept. */
  receiveAccept(message: AcceptMessage<V>): AcceptedMessage | NackMessage {
    this.proposer.observe(message.proposalId);
    return this.acceptor.receiveAccept(message);
  }

  /** Counts a vote. Returns the decision if a quorum has voted for one proposal and this node knows its value. */
  receiveAccepted(from: string, message: AcceptedMessage): Chosen<V> | null {
    this.proposer.observe(message.proposalId);
    this.learner.receiveAccepted(from, message);
    return this.chosen;
  }

  /**
   * Learns the chosen ID from another node, without counting a vote. Returns the decision if its value is known here.
   */
  receiveDecision(proposalId: ProposalId): Chosen<V> | null {
    this.learner.chosenId ??= proposalId;
    return this.chosen;
  }

  /** The decision, if this node knows it with its value. */
  get chosen(): Chosen<V> | null {
    const { chosenId: proposalId } = this.learner;
    const { acceptedId, acceptedValue } = this.acceptor;
    // A vote does not contain the value. This node knows it if it has accepted that proposal or a later one, because
    // both have the same value.
    if (proposalId === null || acceptedValue === null || compareProposalIds(acceptedId, proposalId) < 0) return null;
    return { proposalId, value: acceptedValue };
  }

  /** Returns the state of all three roles, as plain data. */
  save(): InstanceState<V> {
    return { proposer: this.proposer.save(), acceptor: this.acceptor.save(), learner: this.learner.save() };
  }

  /** Restores what `save` returned. */
  restore(state: InstanceState<V>): void {
    this.proposer.restore(state.proposer);
    this.acceptor.restore(state.acceptor);
    this.learner.restore(state.learner);
  }

  /** Starts the acceptor from a saved state, as after a crash. The proposer continues above every number in it. */
  restoreAcceptor(state: AcceptorState<V>): void {
    this.acceptor.restore(state);
    this.proposer.observe(state.promisedId);
    this.proposer.observe(state.acceptedId);
  }
}
