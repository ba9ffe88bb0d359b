import { type Chosen, PaxosInstance } from "../paxos/instance.ts";
import type { AcceptorState } from "../paxos/acceptor.ts";
import type { AcceptMessage, PaxosMessage } from "../paxos/messages.ts";
import { compareProposalIds, type ProposalId, sameProposalId } from "../paxos/proposal_id.ts";
import { Components } from "./components.ts";
import type { Entry } from "../state/entry.ts";
import { deliver, reasonToDrop, route, serve } from "./inbound.ts";
import { instanceAfter } from "./instance_skip.ts";
import { invariant } from "./invariant.ts";
import * as lifecycle from "./lifecycle.ts";
import type { ChainMessage, PeerMessage, SnapshotMessage } from "./messages.ts";
import type { NodeState } from "./node_state.ts";
import type { Effect, Input } from "./ports.ts";

/**
 * A sequence of Paxos instances, one open at a time. It passes messages to the roles of the current instance, advances when a value is
 * chosen, and saves and restores what must survive a crash.
 *
 * It is passive: it never starts phase 1, retransmits or asks for missed instances. Strategies do that by overriding its `Hooks`.
 */
export class Chain extends Components {
  /** The current instance, counted from 0. */
  instanceNumber = 0;
  /** The proposal that decided the previous instance, if this node knows it. */
  decidedId: ProposalId | null = null;
  /** The proposer, acceptor and learner of the current instance. */
  paxos: PaxosInstance<Entry> = this.createInstance();
  #isOfferScheduled = false;

  /** Processes one input without waiting. Call `takeEffects` afterwards. */
  step(input: Input): void {
    if (input.kind === "start") this.start();
    if (input.kind === "timer") this.timerFired(input.name);
    if (input.kind === "request") serve(this, input.from, input.request);
    if (input.kind === "message") deliver(this, input.from, input.message);
    this.#deliverToSelf();
  }

  /** Batches the pending updates into one proposal, then returns all effects since the last call. */
  takeEffects(): Effect[] {
    while (this.#isOfferScheduled) {
      this.#isOfferScheduled = false;
      this.offer();
      this.#deliverToSelf();
    }
    return this.out.take();
  }

  /** Called once at startup, after `restore`. */
  start(): void {
    lifecycle.startComponents(this);
  }

  /** Called when the named timer expires. */
  timerFired(name: string): void {
    lifecycle.dispatchTimer(this, name);
  }

  /** Handles a message from a peer or from this node. */
  receive(from: string, message: PeerMessage): void {
    const reason = reasonToDrop(this, from, message);
    if (reason !== null) return this.out.drop(`${message.type}: ${reason}`);
    if ("decidedId" in message && message.decidedId) {
      this.#learnFromPeer(message.instanceNumber, message.decidedId);
      this.recollections.heardDecision(from, message, message.decidedId);
    }
    if (!("proposalId" in message)) return route(this, from, message);
    if (message.type === "promise" || message.type === "accepted") this.recollections.heardVote(from, message);
    if (!this.isCurrent(from, message)) return;
    switch (message.type) {
      case "prepare":
      case "accept":
        return this.vote(from, message);
      case "promise":
        if (this.state.members.find(from)) this.#sendAccept(this.paxos.receivePromise(from, message));
        return;
      case "nack":
        if (this.paxos.receiveNack(message)) this.proposalRefused();
        return;
      case "accepted": {
        const chosen = this.state.members.find(from) ? this.paxos.receiveAccepted(from, message) : null;
        if (chosen !== null) return this.#decided(chosen);
        // A quorum accepted a proposal whose value never arrived here, so fetch the result from a voter.
        if (this.paxos.learner.chosenId !== null) this.peerIsAhead(from);
      }
    }
  }

  /** Returns whether the message is about the current instance. The roles only work on that one. */
  isCurrent(from: string, { type, instanceNumber }: ChainMessage): boolean {
    // A message from this node to itself may arrive after the decision. That says nothing about peers.
    if (from === this.name || instanceNumber === this.instanceNumber) return instanceNumber === this.instanceNumber;
    if (instanceNumber > this.instanceNumber) this.peerIsAhead(from);
    // A proposer that still works on an old instance needs to know. A late answer can be ignored.
    else if (type === "prepare" || type === "accept") this.peerIsBehind(from);
    return false;
  }

  // Proposing and voting.

  /** Schedules a proposal for the end of the current batch of inputs. */
  offerSoon(): void {
    this.#isOfferScheduled = true;
  }

  /** Proposes the pending entry, unless an accept is in flight: a proposal ID must never carry two values. */
  offer(): void {
    if (this.paxos.proposer.accept !== null) return;
    const entry = this.nextEntry();
    this.#sendAccept(this.paxos.proposeValue(entry));
    if (entry !== null) this.decisionWanted();
  }

  #sendAccept(message: AcceptMessage<Entry> | null): void {
    if (message === null) return;
    this.decisions.proposed(message.proposalId);
    this.acceptLeaves(message);
    // The ID was saved before the prepare left, and stands for only one value. So the others may accept while this node saves.
    this.broadcast(message, true);
  }

  /** Runs the acceptor on a prepare or an accept, and sends its reply. */
  vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
    if (message.proposalId.node !== from) return this.out.drop("a proposal under the ID of another node");
    this.paxos.proposer.observe(message.proposalId);
    if (!this.mayVoteFor(from)) return this.out.drop(`${message.type}: this node may not vote for its sender now`);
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

  /** A peer reports that `proposalId` was chosen in the instance before `next`. If this node accepted it, it knows the value. */
  #learnFromPeer(next: number, proposalId: ProposalId): void {
    const { instanceNumber, paxos: { acceptor } } = this;
    if (next !== instanceNumber + 1 || !sameProposalId(proposalId, acceptor.acceptedId)) return;
    const chosen = this.paxos.receiveDecision(proposalId);
    if (chosen !== null) this.#decided(chosen);
  }

  #decided(chosen: Chosen<Entry>): void {
    this.decisions.record(chosen);
    this.learn(chosen.value);
  }

  /** Applies the decision of the current instance, and moves on. */
  learn(entry: Entry): void {
    const { instanceNumber } = this;
    const results = this.state.apply(entry, instanceNumber);
    lifecycle.auditStateMachine(this, instanceNumber);
    // In a cluster of one, no other node knows the decision.
    this.out.put({ kind: "chosen", instanceNumber, entry, results, ...(!this.out.hasVoted && { beforeSave: true }) });
    this.advance(instanceAfter(entry, instanceNumber));
    if (this.instanceNumber === instanceNumber + 1) this.clients.applied(results);
    else this.clients.skipped();
    lifecycle.resumeWaitingWork(this);
  }

  /** Installs a peer's snapshot if it is ahead of this node. */
  catchUp(from: string, { instanceNumber, snapshot }: SnapshotMessage): void {
    if (instanceNumber <= this.instanceNumber) return;
    const { clusterId } = this.state;
    this.state.restore(snapshot);
    this.out.put({ kind: "caught_up", instanceNumber, from });
    this.advance(instanceNumber);
    if (snapshot.clusterId !== clusterId) lifecycle.enterCluster(this);
    this.clients.skipped();
    lifecycle.resumeWaitingWork(this);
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

  /** Creates an instance for the current members. Its acceptor starts with this state. */
  createInstance(acceptor?: AcceptorState<Entry>): PaxosInstance<Entry> {
    const instance = new PaxosInstance<Entry>(this.name, this.state.members.quorumSize);
    if (acceptor !== undefined) instance.restoreAcceptor(acceptor);
    return instance;
  }

  // Sending.

  /** Adds the instance number to a message. An instance's first message also carries the previous decision, for peers that missed it. */
  addressed(message: PaxosMessage<Entry>): ChainMessage {
    const { instanceNumber, decidedId } = this;
    const isFirst = message.type === "prepare" || (message.type === "accept" && this.promisedEarlier);
    const place = isFirst && decidedId !== null ? { instanceNumber, decidedId } : { instanceNumber };
    return Object.assign({}, message, place);
  }

  /** Sends a message about the current instance to all members, including this node. */
  broadcast(message: PaxosMessage<Entry>, beforeSave = false): void {
    const addressed = this.addressed(message);
    for (const name of this.state.members.names) this.out.send(name, addressed, beforeSave);
  }

  #deliverToSelf(): void {
    for (let message = this.out.takeOwn(); message !== undefined; message = this.out.takeOwn()) {
      this.receive(this.name, message);
    }
  }

  // Saving and restoring.

  /** Returns everything that must survive a crash. */
  save(): NodeState {
    const { instanceNumber, state, paxos: { acceptor } } = this;
    return lifecycle.saveComponents(this, { instanceNumber, snapshot: state.save(), acceptor: acceptor.save() });
  }

  /** Restores what `save` returned. Call it before the node starts. */
  restore(saved: NodeState): void {
    const state = lifecycle.reconcileBootstrap(this, saved);
    this.seat.restore(state);
    this.instanceNumber = state.instanceNumber;
    this.state.restore(state.snapshot);
    this.paxos = this.createInstance(state.acceptor);
    this.recollections.restore(state.peers ?? []);
    this.copies.restore(state);
  }
}
