import type { AcceptorState } from "../instance/acceptor.ts";
import { type Chosen, PaxosInstance } from "../instance/instance.ts";
import type { AcceptMessage, PaxosMessage } from "../instance/messages.ts";
import { compareProposalIds, type ProposalId, sameProposalId } from "../instance/proposal_id.ts";
import { invariant } from "./invariant.ts";
import type { BaseMessage, BasePosition, BaseSnapshotMessage, InstanceMessage, Typed } from "./messages.ts";
import { BaseOutbox, type BaseTimer } from "./outbox.ts";
import type { BaseEffect, BaseInput, BaseOptions, DurableState } from "./ports.ts";
import { Questions } from "./questions.ts";

/** The state that a chain replicates. Entries have type `V`, and snapshots type `S`. */
export interface ReplicatedState<V, S> {
  /** Applies the entry that an instance chose, and returns its results. It must be deterministic. */
  apply(entry: V, instanceNumber: number): unknown;
  /** Returns a snapshot, as plain data that is never modified afterwards. */
  save(): S;
  /** Restores what `save` returned, here or on another node. */
  restore(snapshot: S): void;
}

/**
 * A sequence of Paxos instances, one open at a time. It passes messages to the roles of the current instance, advances
 * when an entry is chosen, and saves and restores what must survive a crash.
 *
 * It is passive: it never starts phase 1, retransmits or asks for missed instances. Strategies do that by overriding
 * its hooks.
 */
export class BaseChain<V = unknown, S = unknown> extends Questions<V> {
  /** Collects the effects that the inputs have produced, until `takeEffects` returns them. */
  readonly out: BaseOutbox = new BaseOutbox(this.name);
  /** The current instance, counted from 0. */
  instanceNumber = 0;
  /** The proposal that decided the previous instance, if this node knows it. */
  decidedId: ProposalId | null = null;
  /** The proposer, acceptor and learner of the current instance. */
  paxos: PaxosInstance<V>;
  #isOfferScheduled = false;

  /**
   * `state` is the replicated state before instance 0. Passing `paxos` avoids a call of `createInstance` before a
   * subclass is constructed.
   */
  constructor(options: BaseOptions, readonly state: ReplicatedState<V, S>, paxos?: PaxosInstance<V>) {
    super(options);
    this.paxos = paxos ?? this.createInstance();
  }

  // Inputs.

  /** Processes one input without waiting. Call `takeEffects` afterwards. Requests are left to a subclass. */
  step(input: BaseInput): void {
    if (input.kind === "start") this.start();
    if (input.kind === "timer") this.timerFired(input.name);
    if (input.kind === "message") this.receive(input.from, input.message);
    this.deliverToSelf();
  }

  /** Ends a batch of inputs: makes the proposal that they have scheduled, then returns all their effects. */
  takeEffects(): BaseEffect[] {
    while (this.#isOfferScheduled) {
      this.#isOfferScheduled = false;
      this.offer();
      this.deliverToSelf();
    }
    return this.out.take();
  }

  /** Called once at startup, after `restore`. */
  start(): void {
    this.#setSyncTimer();
  }

  /** Called when the named timer expires. */
  timerFired(name: string): void {
    if (name !== "sync" satisfies BaseTimer) return;
    this.syncIntervalElapsed();
    this.#setSyncTimer();
  }

  /** The jitter keeps nodes that started together from sending in lockstep. */
  #setSyncTimer(): void {
    this.out.setTimer("sync" satisfies BaseTimer, this.settings.syncIntervalMs * (0.75 + this.env.random() / 2));
  }

  /** Handles a message from a peer or from this node. It ignores types that it does not know. */
  receive(from: string, given: Typed): void {
    const message = given as BaseMessage<V, S>;
    if ("decidedId" in message) this.learnFromPeer(from, message);
    if ("proposalId" in message && !this.isCurrent(from, message)) return;
    switch (message.type) {
      case "prepare":
      case "accept":
        return this.vote(from, message);
      case "promise":
        if (this.voters.includes(from)) this.broadcastAcceptIfAny(this.paxos.receivePromise(from, message));
        return;
      case "nack":
        if (this.paxos.receiveNack(message)) this.proposalRefused();
        return;
      case "accepted": {
        const chosen = this.voters.includes(from) ? this.paxos.receiveAccepted(from, message) : null;
        if (chosen !== null) return this.learnFromRoles(chosen);
        // A quorum accepted a proposal whose value never arrived here, so fetch the result from a voter.
        if (this.paxos.learner.chosenId !== null) this.peerIsAhead(from);
        return;
      }
      case "sync":
        return this.comparePositions(from, message.instanceNumber);
      case "snapshot":
        return this.catchUp(from, message);
    }
  }

  /** Compares a peer's instance number with this node's, and tells the strategies if the peer is behind or ahead. */
  comparePositions(name: string, instanceNumber: number): void {
    if (instanceNumber < this.instanceNumber) this.peerIsBehind(name);
    if (instanceNumber > this.instanceNumber) this.peerIsAhead(name);
  }

  /** Returns whether the message is about the current instance. The proposer, acceptor and learner handle no other. */
  isCurrent(from: string, { type, instanceNumber }: InstanceMessage<V>): boolean {
    // A message from this node to itself may arrive after the decision. That says nothing about peers.
    if (from === this.name || instanceNumber === this.instanceNumber) return instanceNumber === this.instanceNumber;
    if (instanceNumber > this.instanceNumber) this.peerIsAhead(from);
    // A proposer that still works on an old instance must be told that it is behind. A late reply can be ignored.
    else if (type === "prepare" || type === "accept") this.peerIsBehind(from);
    return false;
  }

  // Proposing and voting.

  /** Whether anything waits for the current instance to be decided. */
  get isDecisionNeeded(): boolean {
    return this.paxos.acceptor.acceptedId !== null || this.nextEntry() !== null;
  }

  /** Schedules a proposal for the end of the current batch of inputs, so that they can share one entry. */
  offerSoon(): void {
    this.#isOfferScheduled = true;
  }

  /** Proposes the pending entry, unless an accept is in flight: a proposal ID must never carry two values. */
  offer(): void {
    if (this.paxos.proposer.accept !== null) return;
    const entry = this.nextEntry();
    this.broadcastAcceptIfAny(this.paxos.proposeValue(entry));
    if (entry !== null) this.decisionWanted();
  }

  /** Broadcasts the accept, if the proposer has made one. */
  protected broadcastAcceptIfAny(message: AcceptMessage<V> | null): void {
    if (message === null) return;
    this.acceptLeaves(message);
    // The ID was saved before the prepare was sent, and never carries another value. So the accept need not wait for
    // this node's save.
    this.broadcast(message, true);
  }

  /** Runs the acceptor on a prepare or an accept, and sends its reply. */
  vote(from: string, message: InstanceMessage<V> & { type: "prepare" | "accept" }): void {
    if (message.proposalId.node !== from) return this.out.drop("a proposal under the ID of another node");
    this.paxos.proposer.observe(message.proposalId);
    if (!this.mayVoteFor(from)) {
      return this.out.drop(`${message.type}: this node may not vote for its sender now`, true);
    }
    this.out.hasVoted = true;
    const { acceptor, acceptor: { promisedId } } = this.paxos;
    const isNew = compareProposalIds(message.proposalId, promisedId) > 0;
    const answer = message.type === "prepare" ? this.paxos.receivePrepare(message) : this.paxos.receiveAccept(message);
    if (answer.type === "promise") {
      invariant(compareProposalIds(answer.proposalId, promisedId) >= 0, "a prepare never lowers the promise");
      invariant(sameProposalId(acceptor.promisedId, answer.proposalId), "a promise is recorded before it is sent");
    } else if (answer.type === "accepted") {
      invariant(sameProposalId(acceptor.acceptedId, answer.proposalId), "a vote is recorded before it is sent");
    }
    if (answer.type === "accepted") this.broadcast(answer);
    else this.out.send(from, { ...answer, instanceNumber: this.instanceNumber });
    if (from !== this.name) this.peerDrives(isNew);
  }

  // Learning.

  /**
   * A peer may report which proposal decided its previous instance. If this node accepted that proposal, it knows the
   * entry.
   */
  protected learnFromPeer(_from: string, { instanceNumber, decidedId }: BasePosition): void {
    if (!decidedId || instanceNumber !== this.instanceNumber + 1) return;
    const chosen = sameProposalId(decidedId, this.paxos.acceptor.acceptedId)
      ? this.paxos.receiveDecision(decidedId)
      : null;
    if (chosen !== null) this.learnFromRoles(chosen);
  }

  /** Called when this node's learner has found the decision of the current instance, and its value is known. */
  protected learnFromRoles({ value }: Chosen<V>): void {
    this.learn(value);
  }

  /** Applies the decision of the current instance, and moves on. */
  learn(entry: V): void {
    const { instanceNumber } = this;
    const { results, next } = this.applyChosenEntry(entry);
    // If this node has just voted, the quorum may include that unsaved vote, so the event must wait for the save.
    this.out.put({ kind: "chosen", instanceNumber, entry, results, ...(!this.out.hasVoted && { beforeSave: true }) });
    this.advance(next);
  }

  /** Applies a chosen entry. Returns its results, and the instance that follows: a subclass may skip numbers. */
  protected applyChosenEntry(entry: V): { results: unknown; next: number } {
    return { results: this.state.apply(entry, this.instanceNumber), next: this.instanceNumber + 1 };
  }

  /** Installs a peer's snapshot if it is ahead of this node. */
  catchUp(from: string, { instanceNumber, snapshot }: BaseSnapshotMessage<S>): void {
    if (instanceNumber <= this.instanceNumber) return;
    this.state.restore(snapshot);
    this.out.put({ kind: "caught_up", instanceNumber, from });
    this.advance(instanceNumber);
  }

  /** Begins another instance. Accepted proposals belong to the old one, but promises remain valid. */
  advance(instanceNumber: number): void {
    invariant(instanceNumber >= this.instanceNumber, "the instance number never decreases");
    const { acceptor: { promisedId }, proposer: { highestNumber }, learner: { chosenId } } = this.paxos;
    this.decidedId = instanceNumber === this.instanceNumber + 1 ? chosenId : null;
    this.instanceNumber = instanceNumber;
    this.paxos = this.createInstance({ promisedId, acceptedId: null, acceptedValue: null });
    invariant(compareProposalIds(this.paxos.acceptor.promisedId, promisedId) >= 0, "a promise outlives its instance");
    // Proposal numbers must not be reused in later instances.
    this.paxos.proposer.highestNumber = highestNumber;
  }

  /** Creates an instance for the current voters. Its acceptor starts with this state. */
  createInstance(acceptor?: AcceptorState<V>): PaxosInstance<V> {
    const instance = new PaxosInstance<V>(this.name, this.quorumSize);
    if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
    return instance;
  }

  // Sending.

  /**
   * Adds the instance number to a message. An instance's first message also carries the previous decision, for peers
   * that missed it.
   */
  addressed(message: PaxosMessage<V>): InstanceMessage<V> {
    const { instanceNumber, decidedId } = this;
    const isFirst = message.type === "prepare" || (message.type === "accept" && this.promisedEarlier);
    const place = isFirst && decidedId !== null ? { instanceNumber, decidedId } : { instanceNumber };
    return Object.assign({}, message, place);
  }

  /** Sends a message about the current instance to all voters, including this node. */
  broadcast(message: PaxosMessage<V>, beforeSave = false): void {
    const addressed = this.addressed(message);
    for (const name of this.voters) this.out.send(name, addressed, beforeSave);
  }

  /** Sends the replicated state to a peer. */
  sendSnapshot(to: string): void {
    this.out.send(to, { type: "snapshot", instanceNumber: this.instanceNumber, snapshot: this.state.save() });
  }

  /** Handles the messages that this node has sent to itself. */
  protected deliverToSelf(): void {
    for (let message = this.out.takeOwn(); message !== undefined; message = this.out.takeOwn()) {
      this.receive(this.name, message);
    }
  }

  // Saving and restoring.

  /** Returns everything that must survive a crash. */
  save(): DurableState<V, S> {
    return { instanceNumber: this.instanceNumber, snapshot: this.state.save(), acceptor: this.paxos.acceptor.save() };
  }

  /** Restores what `save` returned. Call it before the node starts. */
  restore({ instanceNumber, snapshot, acceptor }: DurableState<V, S>): void {
    this.instanceNumber = instanceNumber;
    this.state.restore(snapshot);
    this.paxos = this.createInstance(acceptor);
  }
}
