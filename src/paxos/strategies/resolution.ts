import type { AcceptMessage, PaxosMessage } from "../instance/messages.ts";
import { sameProposalId } from "../instance/proposal_id.ts";
import type { BaseChain } from "../chain/chain.ts";
import type { BaseOutbox, BaseTimer } from "../chain/outbox.ts";
import type { Constructor } from "./constructor.ts";

/** What `Resolution` adds to a node. */
export interface Resolving {
  /** Proposes under a new ID to get the current instance decided. */
  drive(): void;
}

/**
 * Drives instances to a decision. It retransmits unanswered messages, backs off randomly after a nack, and takes over
 * from a silent proposer. It sends no prepares while no quorum is reachable.
 */
export function Resolution<B extends Constructor<BaseChain>>(Base: B): B & Constructor<Resolving> {
  return class Resolution extends Base implements Resolving {
    declare readonly out: BaseOutbox<BaseTimer>;
    #phase: "idle" | "driving" | "backing off" = "idle";
    #backoffWindowMs = 0;
    #retransmitMs = 0;
    /** When the latest prepare or accept was first sent. */
    #askedAtMs = -Infinity;
    /** The accept that was rejected before the last backoff. */
    #refused: AcceptMessage<unknown> | null = null;

    override start(): void {
      super.start();
      this.#backoffWindowMs = this.settings.backoffMinMs;
      if (this.paxos.acceptor.acceptedId !== null) this.#setTakeoverTimer();
    }

    /** While driving or backing off there is nothing to do: the next attempt proposes the latest entry. */
    override decisionWanted(): void {
      super.decisionWanted();
      if (this.#phase === "idle") this.drive();
    }

    /** A rejected and abandoned accept must not block later entries. */
    override offer(): void {
      super.offer();
      const isBlocked = this.#refused !== null && this.#refused === this.paxos.proposer.accept;
      if (isBlocked && this.nextEntry() !== null) this.decisionWanted();
    }

    drive(): void {
      const { proposer } = this.paxos;
      if (proposer.exhausted || !this.mayVoteFor(this.name)) return;
      if (!this.reachesQuorum) return this.#waitForQuorum();
      this.#phase = "driving";
      this.out.cancelTimer("backoff");
      const prepare = proposer.prepare();
      proposer.propose(this.nextEntry());
      this.broadcast(prepare);
      this.#startRetransmission();
    }

    override acceptLeaves(message: AcceptMessage<unknown>): void {
      super.acceptLeaves(message);
      if (!this.promisedEarlier) this.measureRoundTrip(this.#askedAtMs);
      this.#phase = "driving";
      this.#startRetransmission();
    }

    override proposalRefused(): void {
      super.proposalRefused();
      // A further nack for the same proposal must not restart the backoff.
      if (this.#phase !== "driving") return;
      this.#phase = "backing off";
      this.out.cancelTimer("retransmit");
      // The competing proposer needs up to two round trips to finish. A prepare before then would preempt it.
      const { roundTripMs } = this;
      this.#backoffWindowMs = Math.max(this.#backoffWindowMs, roundTripMs);
      this.out.setTimer("backoff", 2 * roundTripMs + this.env.random() * this.#backoffWindowMs);
      this.#backoffWindowMs = Math.min(this.#backoffWindowMs * 2, this.settings.backoffMaxMs);
    }

    override peerDrives(isNew: boolean): void {
      super.peerDrives(isNew);
      if (this.paxos.acceptor.acceptedId !== null) this.#setTakeoverTimer();
    }

    override advance(instanceNumber: number): void {
      const { proposer: { accept }, learner: { chosenId } } = this.paxos;
      if (accept !== null && sameProposalId(chosenId, accept.proposalId)) {
        this.measureRoundTrip(this.#askedAtMs);
      }
      super.advance(instanceNumber);
      this.#phase = "idle";
      this.#backoffWindowMs = this.settings.backoffMinMs;
      for (const name of ["retransmit", "backoff", "takeover"] as const) this.out.cancelTimer(name);
    }

    override timerFired(name: BaseTimer): void {
      super.timerFired(name);
      if (name === "retransmit") this.#retransmit();
      if (name === "takeover" && this.isDecisionNeeded) this.drive();
      if (name !== "backoff" || this.#phase !== "backing off") return;
      this.#phase = "idle";
      this.#refused = this.paxos.proposer.accept;
      if (this.isDecisionNeeded) this.drive();
    }

    override quorumAnswers(): void {
      super.quorumAnswers();
      if (this.#phase === "idle" && this.isDecisionNeeded) this.drive();
    }

    #waitForQuorum(): void {
      this.#phase = "idle";
      for (const name of ["retransmit", "backoff"] as const) this.out.cancelTimer(name);
    }

    #startRetransmission(): void {
      this.#askedAtMs = this.env.now();
      this.expectReplies(this.peers);
      this.#retransmitMs = this.resendMs;
      this.#setRetransmitTimer();
    }

    #retransmit(): void {
      const { proposer: { accept, promises, proposalId, leading }, learner } = this.paxos;
      if (proposalId === null || this.#phase !== "driving") return;
      const answeredBy = accept === null ? [...promises.keys()] : learner.acceptedBy(proposalId);
      this.expectReplies(this.peers.filter((name) => !answeredBy.includes(name)));
      // Retransmitting an accept preempts nobody, because its ID is not new.
      if (accept === null && !this.reachesQuorum) return this.#waitForQuorum();
      if (accept !== null) this.#sendAgain(accept, answeredBy);
      else if (!leading) this.#sendAgain({ type: "prepare", proposalId }, answeredBy);
      // A quorum has promised, but there is nothing to propose.
      else this.#phase = "idle";
      this.#retransmitMs = this.nextResendMs(this.#retransmitMs);
      if (this.#phase === "driving") this.#setRetransmitTimer();
    }

    #sendAgain(message: PaxosMessage<unknown>, answeredBy: readonly string[]): void {
      const addressed = this.addressed(message);
      for (const name of this.voters) {
        if (!answeredBy.includes(name)) this.out.send(name, addressed);
      }
    }

    /** The jitter keeps two proposers from retrying in lockstep. */
    #setRetransmitTimer(): void {
      this.out.setTimer("retransmit", this.#retransmitMs * (1 + this.env.random() / 2));
    }

    /** The jitter keeps the waiting nodes from all taking over at once. */
    #setTakeoverTimer(): void {
      this.out.setTimer("takeover", this.settings.takeoverMs * (1 + this.env.random() / 4));
    }
  };
}
