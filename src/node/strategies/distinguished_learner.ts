import type { PaxosMessage } from "../../paxos/instance/messages.ts";
import { sameProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Entry } from "../../store/entry.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import type { TimerName } from "../outbox.ts";
import type { ChainMessage, PeerMessage, SnapshotMessage } from "../../protocol/messages.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";

export const ANNOUNCE = "announce";

/** How long the proposer waits to piggyback a decision on its next proposal before it sends a separate message. */
const ANNOUNCE_MS = 10;

const MAX_EARLY_ACCEPTS = 64;

/**
 * Only the proposer counts the votes for its proposal. Its next proposal tells the others what was decided. So a
 * decision among three nodes takes four messages instead of eight. An accept may name further `learners`, which then
 * know the decision as early as the proposer.
 *
 * With `onlyWithoutPrepare`, this applies only to proposals that have skipped phase 1.
 *
 * Source: Lamport, *Paxos Made Simple*, section 2.3.
 */
export function DistinguishedLearner<B extends Constructor<ReplicatedValue>>(Base: B, onlyWithoutPrepare = false): B {
  return class DistinguishedLearner extends Base {
    #repliesToProposer = !onlyWithoutPrepare;
    #learners: readonly string[] = [];
    /** The last instance in which votes may have come to this node only. */
    #countsAt = -1;
    #isUnannounced = false;
    /** Whether the announcement is made early, because somebody waits for it. */
    #isUrgent = false;
    /** The latest accepts for instances that this node has not reached. */
    #early: (readonly [from: string, accept: ChainMessage])[] = [];

    override vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
      const accept = message.type === "accept" ? message : null;
      this.#repliesToProposer = !onlyWithoutPrepare || accept?.skipsPrepare === true;
      this.#learners = accept?.learners ?? [];
      super.vote(from, message);
    }

    /** A vote may overtake the next accept, which brings this node up to date sooner than a snapshot. */
    override isCurrent(from: string, message: ChainMessage): boolean {
      const isEarly = message.type === "accepted" && message.instanceNumber === this.instanceNumber + 1 &&
        sameProposalId(message.proposalId, this.paxos.acceptor.acceptedId);
      return !isEarly && super.isCurrent(from, message);
    }

    override addressed(message: PaxosMessage<Entry>): ChainMessage {
      const addressed = super.addressed(message);
      return message.type === "accept" && this.promisedEarlier
        ? Object.assign(addressed, { skipsPrepare: true })
        : addressed;
    }

    override broadcast(message: PaxosMessage<Entry>, beforeSave?: boolean): void {
      if (message.type === "accept" && (!onlyWithoutPrepare || this.promisedEarlier)) {
        this.#countsAt = this.instanceNumber;
      }
      if (message.type !== "accepted" || !this.#repliesToProposer) return super.broadcast(message, beforeSave);
      const proposer = message.proposalId.node;
      const vote = this.addressed(message);
      this.out.send(proposer, vote);
      for (const name of this.#learners) {
        // Among three nodes, the proposer's vote and the learner's own are enough.
        if (this.quorumSize > 2 || this.name === proposer || this.name === name) this.out.send(name, vote);
      }
    }

    override learn(entry: Entry): void {
      const hasCounted = this.#countsAt === this.instanceNumber;
      this.#isUnannounced = hasCounted || this.#learners.includes(this.name);
      this.#learners = [];
      super.learn(entry);
      if (hasCounted) this.out.setTimer(ANNOUNCE, ANNOUNCE_MS);
    }

    override receive(from: string, message: PeerMessage): void {
      // Otherwise a peer that serves a read would find itself behind, and fetch a snapshot.
      // A peer that still proposes in the last instance should learn its entry too, which may reserve the state
      // machine.
      const isLate = (message.type === "prepare" || message.type === "accept") &&
        message.instanceNumber === this.instanceNumber - 1;
      if ((message.type === "position_request" || isLate) && this.#isUnannounced) this.announceDecision();
      super.receive(from, message);
      if (message.type !== "accept" || message.instanceNumber <= this.instanceNumber) return;
      if (this.#early.push([from, message]) > MAX_EARLY_ACCEPTS) this.#early.shift();
    }

    /**
     * A busy proposer has moved on before its snapshot arrives. Without the accepts in between, this node would never
     * vote again.
     */
    override catchUp(from: string, message: SnapshotMessage): void {
      const { clusterId } = this.state;
      super.catchUp(from, message);
      // A node without a cluster ID could not tell whose accepts it kept.
      if (clusterId !== this.state.clusterId) this.#early = [];
      for (const [proposer, accept] of this.#early.splice(0)) {
        if (accept.instanceNumber >= this.instanceNumber) this.receive(proposer, accept);
      }
    }

    /** Expires the timer early. That reaches every strategy, so `super` is not called. */
    override announceDecision(): void {
      this.#isUrgent = true;
      this.timerFired(ANNOUNCE);
      this.#isUrgent = false;
    }

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      const { instanceNumber, decidedId } = this;
      if (name !== ANNOUNCE || decidedId === null) return;
      // An accept in flight already carries the decision.
      if (this.paxos.proposer.accept !== null) return;
      this.#isUnannounced = false;
      this.out.cancelTimer(ANNOUNCE);
      // Like an answer to a client, this needs no save unless the quorum may include an unsaved vote.
      const message = { type: "sync", instanceNumber, decidedId } as const;
      for (const peer of this.peers) this.out.send(peer, message, this.#isUrgent && !this.out.hasVoted);
    }
  };
}
