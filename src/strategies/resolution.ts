import type { AcceptMessage, PaxosMessage } from "../paxos/messages.ts";
import { sameProposalId } from "../paxos/proposal_id.ts";
import type { Entry } from "../state/entry.ts";
import type { Chain } from "../node/chain.ts";
import type { Constructor } from "./constructor.ts";

/** What `Resolution` adds to a node. */
export interface Resolving {
  /** Proposes under a new ID to get the current instance decided. */
  drive(): void;
}

/**
 * Drives instances to a decision. It retransmits unanswered messages, backs off randomly after a nack, and takes over from a silent
 * proposer. It sends no prepares while no majority is reachable.
 */
export function Resolution<B extends Constructor<Chain>>(Base: B): B & Constructor<Resolving> {
  return class Resolution extends Base implements Resolving {
    #phase: "idle" | "driving" | "backing off" = "idle";
    #backoffWindowMs = 0;
    #retransmitMs = 0;
    /** When the latest prepare or accept was first sent. */
    #askedAtMs = -Infinity;
    /** The accept that led to the last backoff. */
    #refused: AcceptMessage<Entry> | null = null;

    override start(): void {
      super.start();
      this.#backoffWindowMs = this.settings.backoffMinMs;
      if (this.paxos.acceptor.acceptedId !== null) this.#setTakeoverTimer();
    }

    /** While driving or backing off there is nothing to do: the next attempt includes all pending updates. */
    override decisionWanted(): void {
      super.decisionWanted();
      if (this.#phase === "idle") this.drive();
    }

    /** A rejected and abandoned accept must not block later updates. */
    override offer(): void {
      super.offer();
      const isBlocked = this.#refused !== null && this.#refused === this.paxos.proposer.accept;
      if (isBlocked && this.nextEntry() !== null) this.decisionWanted();
    }

    drive(): void {
      const { proposer } = this.paxos;
      if (proposer.exhausted || !this.mayVoteFor(this.name)) return;
      if (!this.reach.hasQuorum) return this.#waitForQuorum();
      this.#phase = "driving";
      this.out.cancelTimer("backoff");
      const prepare = proposer.prepare();
      proposer.propose(this.nextEntry());
      this.broadcast(prepare);
      this.#startRetransmission();
    }

    override acceptLeaves(message: AcceptMessage<Entry>): void {
      super.acceptLeaves(message);
      if (!this.promisedEarlier) this.introductions.roundTrips.quorumAnswered(this.#askedAtMs);
      this.#phase = "driving";
      this.#startRetransmission();
    }

    override proposalRefused(): void {
      super.proposalRefused();
      // Another refusal of the same proposal adds nothing.
      if (this.#phase !== "driving") return;
      this.#phase = "backing off";
      this.out.cancelTimer("retransmit");
      // The other proposer needs up to two round trips. An earlier prepare would stop it.
      const { quorumMs } = this.introductions.roundTrips;
      this.#backoffWindowMs = Math.max(this.#backoffWindowMs, quorumMs);
      this.out.setTimer("backoff", 2 * quorumMs + this.env.random() * this.#backoffWindowMs);
      this.#backoffWindowMs = Math.min(this.#backoffWindowMs * 2, this.settings.backoffMaxMs);
    }

    override peerDrives(isNew: boolean): void {
      super.peerDrives(isNew);
      if (this.paxos.acceptor.acceptedId !== null) this.#setTakeoverTimer();
    }

    override advance(instanceNumber: number): void {
      const { proposer: { accept }, learner: { chosenId } } = this.paxos;
      if (accept !== null && sameProposalId(chosenId, accept.proposalId)) {
        this.introductions.roundTrips.quorumAnswered(this.#askedAtMs);
      }
      super.advance(instanceNumber);
      this.#phase = "idle";
      this.#backoffWindowMs = this.settings.backoffMinMs;
      for (const name of ["retransmit", "backoff", "takeover"]) this.out.cancelTimer(name);
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name === "retransmit") this.#retransmit();
      if (name === "takeover" && this.#isNeeded()) this.drive();
      if (name !== "backoff" || this.#phase !== "backing off") return;
      this.#phase = "idle";
      this.#refused = this.paxos.proposer.accept;
      if (this.#isNeeded()) this.drive();
    }

    override quorumAnswers(): void {
      super.quorumAnswers();
      if (this.#phase === "idle" && this.#isNeeded()) this.drive();
    }

    #waitForQuorum(): void {
      this.#phase = "idle";
      for (const name of ["retransmit", "backoff"]) this.out.cancelTimer(name);
    }

    /** Whether an accepted value, a pending entry or a client is waiting for this instance. */
    #isNeeded(): boolean {
      return this.paxos.acceptor.acceptedId !== null || this.nextEntry() !== null || this.clients.wantDecision;
    }

    #startRetransmission(): void {
      this.#askedAtMs = this.env.now();
      this.reach.asked(this.peers);
      this.#retransmitMs = this.introductions.roundTrips.resendMs;
      this.#setRetransmitTimer();
    }

    #retransmit(): void {
      const { proposer: { accept, promises, proposalId, leading }, learner } = this.paxos;
      if (proposalId === null || this.#phase !== "driving") return;
      const answeredBy = accept === null ? [...promises.keys()] : learner.acceptedBy(proposalId);
      this.reach.asked(this.peers.filter((name) => !answeredBy.includes(name)));
      // Retransmitting an accept preempts nobody, because its ID is not new.
      if (accept === null && !this.reach.hasQuorum) return this.#waitForQuorum();
      if (accept !== null) this.#sendAgain(accept, answeredBy);
      else if (!leading) this.#sendAgain({ type: "prepare", proposalId }, answeredBy);
      // A quorum has promised, but there is nothing to propose.
      else this.#phase = "idle";
      this.#retransmitMs = this.introductions.roundTrips.nextPauseMs(this.#retransmitMs);
      if (this.#phase === "driving") this.#setRetransmitTimer();
    }

    #sendAgain(message: PaxosMessage<Entry>, answeredBy: readonly string[]): void {
      const addressed = this.addressed(message);
      for (const name of this.state.members.names) {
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
