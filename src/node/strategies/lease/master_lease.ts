// The election and renewal of a master. An election is an ordinary instance whose entry has a `lease`, so Paxos picks
// the winner. `Lease` keeps the deadlines, and this strategy acts on them.
//
// A node is in one of three states:
//
// - Follower: it may not vote for itself, as while another node holds the lease or the lease is unknown. It redirects
//   clients to the master, if it knows one.
// - Candidate: it may vote for itself, but is not master. Each time the `election` timer expires, it proposes a lease
//   for itself. A rival's new proposal postpones the timer.
// - Master: it proposes updates, and renews the lease when that is due.
//
// Transitions:
//
// - Follower to candidate: the lease, or the wait for an unknown one, ends.
// - Candidate to master: the lease that it has proposed is chosen. If it had to adopt an old lease for itself in phase
//   1, it stays a candidate and proposes a new one at once.
// - Candidate or master to follower: another node's lease is chosen, or this node loses its vote.
// - Master to candidate: its time runs out before a renewal succeeds.
// - Follower to master: the master hands over its lease (`LeadershipTransfer`).
//
// Invariants:
//
// - `isMaster` reads the clocks on every call, so a late timer cannot prolong a lease. `#wasMaster` and `#lastHolder`
//   serve only to report changes.
// - Only a master puts updates into a new entry. A candidate may still have to finish an entry that has some.
// - `tendLease` runs after every decision and snapshot, and keeps the `lease` timer set for the next deadline.
import type { AcceptMessage } from "../../../paxos/instance/messages.ts";
import { sameProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { Entry, Holder } from "../../../store/entry.ts";
import type { SnapshotMessage } from "../../../protocol/messages.ts";
import type { LeaseEvent } from "../../ports.ts";
import type { ReplicatedValue } from "../../replicated_value.ts";
import type { Outbox, TimerName } from "../../outbox.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import { DistinguishedLearner } from "../distinguished_learner.ts";
import { GroupCommit } from "../group_commit.ts";
import type { Lease } from "./lease.ts";
import { LeaseExtension } from "./lease_extension.ts";
import { LeaseTracking } from "./lease_tracking.ts";
import { SingleRoundTrip } from "../../../paxos/strategies/single_round_trip.ts";

/** What `MasterLease` adds to a node. */
export interface Leasing {
  /** What this node knows about the lease. */
  readonly lease: Lease;
  /** Checks the lease, and acts on changes. */
  tendLease(): void;
}

/** Candidates delay randomly to avoid duels, by at most this fraction of the lease. */
const ELECTION_SPREAD = 1 / 4;
/** The limit of that delay for a long lease. */
const MAX_ELECTION_SPREAD_MS = 100;
/** The fraction of the lease that a candidate gets to win, before this node tries again. Jitter may double it. */
const CANDIDACY_SHARE = 1 / 2;
/** The limit of that time for a long lease, before jitter. */
const MAX_CANDIDACY_MS = 500;
/** The minimum wait for another candidate, in round trips: two for the election and one to learn the result. */
const CANDIDACY_ROUND_TRIPS = 3;
/** An entry that is proposed anyway carries a renewal that is due within this many round trips. */
const EARLY_RENEWAL_ROUND_TRIPS = 3;
/** The time that may pass between the readings of the two clocks. A smaller change does not count as a suspend. */
const CLOCK_TOLERANCE_MS = 1;

/**
 * Elects one master at a time. Only the master proposes updates, in a single round trip.
 *
 * An instance grants the lease. While a lease is known, nodes vote only for its holder. When it has ended, any node can
 * propose one for itself. The chain is safe even if clocks are wrong. Only reads and the question who is master need
 * clocks that are accurate to 2.5 %.
 */
export function MasterLease<B extends Constructor<ReplicatedValue>>(Base: B): B & Constructor<Leasing> {
  const Tracking = LeaseExtension(LeaseTracking(DistinguishedLearner(SingleRoundTrip(Base))));
  return class MasterLease extends GroupCommit(Tracking, ({ lease, env }) => lease.isRenewalDue(env.now()))
    implements Leasing {
    declare readonly out: Outbox<TimerName>;
    #wasMaster = false;
    #lastHolder: Holder | null = null;
    #isCandidate = false;
    /** The deadline for which the `lease` timer is set; `null` if it is not running. */
    #timerAtMs: number | null = null;
    /** The last observed `nowAtLatest() - now()`. An increase indicates a suspend. */
    #aheadMs = 0;

    /** A master that admits its own replacement learns of it first, and steps down immediately. */
    override get isMaster(): boolean {
      this.#detectSuspend();
      return this.membership.voter.hasVote && this.lease.isMaster(this.env.now());
    }

    /** Ages the lease after a suspend. A forward clock step looks the same, and costs at most one lease. */
    #detectSuspend(): void {
      const nowMs = this.env.now();
      const aheadMs = (this.env.nowAtLatest?.() ?? nowMs) - nowMs;
      const sleptMs = aheadMs - this.#aheadMs;
      if (Math.abs(sleptMs) < CLOCK_TOLERANCE_MS) return;
      this.#aheadMs = aheadMs;
      if (sleptMs > 0) this.lease.age(sleptMs);
    }

    // Proposing.

    override offer(): void {
      if (this.isMaster) super.offer();
      else this.tendLease();
    }

    /**
     * The master adds a renewal to its entries when it is due. Other nodes propose only a lease for themselves, and no
     * updates.
     */
    override nextEntry(): Entry | null {
      const entry = super.nextEntry();
      // Piggyback the renewal on an update slightly early, because an instance of its own would delay the next update.
      const earlyMs = entry === null ? 0 : EARLY_RENEWAL_ROUND_TRIPS * this.membership.heartbeats.roundTrips.quorumMs;
      if (this.isMaster && !this.lease.isRenewalDue(this.env.now() + earlyMs)) return entry;
      const { updates, ...rest } = entry ?? {};
      const lease = { node: this.name, memory: this.membership.voter.storageId, windowMs: this.lease.windowMs };
      return { ...rest, lease, ...(this.isMaster && updates && { updates }) };
    }

    override acceptLeaves(message: AcceptMessage<Entry>): void {
      super.acceptLeaves(message);
      const isOwn = message.value.lease?.memory === this.membership.voter.storageId;
      this.#detectSuspend();
      if (isOwn && this.paxos.proposer.free) this.lease.originate(this.instanceNumber, this.env.now());
    }

    // Learning.

    override learn(entry: Entry): void {
      const nowMs = this.env.now();
      const hasDriven = this.paxos.proposer.accept !== null;
      if (entry.lease !== undefined) {
        const change = this.lease.holder(nowMs)?.memory === entry.lease.memory ? "renewed" : "granted";
        if (this.#hasLostElection) this.lease.withdraw();
        this.lease.learn(entry.lease, this.instanceNumber, nowMs);
        this.#announce(change, entry.lease.node, this.lease.remainingMs(nowMs));
      }
      super.learn(entry);
      this.tendLease();
      // A candidate that had to finish another proposal tries again at once. If it adopted an old lease for itself, it
      // is not master, but the others vote only for it. So nobody else can resolve this.
      const isHolder = this.lease.holder(nowMs)?.memory === this.membership.voter.storageId;
      if ((hasDriven || isHolder) && !this.isMaster) this.decisionWanted();
    }

    /** Whether this node is a candidate and the chosen proposal is not one whose value it picked itself. */
    get #hasLostElection(): boolean {
      const { proposer: { proposalId, free }, learner: { chosenId } } = this.paxos;
      return proposalId !== null && !this.isMaster && !(free && sameProposalId(proposalId, chosenId));
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      super.catchUp(from, message);
      this.tendLease();
    }

    // Uncertainty about the lease.

    override start(): void {
      const nowMs = this.env.now();
      super.start();
      const waitMs = this.lease.waitMs(nowMs);
      if (waitMs > 0) this.#announce("waits", null, waitMs);
      // The chain has set the timer.
      this.#timerAtMs = this.lease.nextChangeMs(nowMs);
      this.tendLease();
    }

    override leaseStatus(): ReturnType<ReplicatedValue["leaseStatus"]> {
      const nowMs = this.env.now();
      const master = this.isMaster ? this.name : this.otherMaster;
      const leaseRemainingMs = master === null ? null : this.lease.remainingMs(nowMs);
      return { ...super.leaseStatus(), master, leaseRemainingMs, mode: "master" };
    }

    // Time.

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      if (name === "election" && this.mayVoteFor(this.name) && !this.isMaster) {
        this.decisionWanted();
        this.#deferElection();
      }
      if (name !== "lease") return;
      this.#timerAtMs = null;
      this.tendLease();
    }

    tendLease(): void {
      const nowMs = this.env.now();
      const { isMaster } = this;
      if (this.#wasMaster && !isMaster) this.#announce("lost", this.name, 0);
      this.#wasMaster = isMaster;
      const holder = this.lease.holder(nowMs);
      if (this.#lastHolder !== null && holder === null && this.#lastHolder.node !== this.name) {
        this.#announce("expired", this.#lastHolder.node, 0);
      }
      this.#lastHolder = holder;
      if (isMaster && this.lease.isRenewalDue(nowMs)) this.offerSoon();
      this.execution.redirectAll();
      this.#setCandidate(!isMaster && this.mayVoteFor(this.name));
      const nextMs = this.lease.nextChangeMs(nowMs);
      if (nextMs === null || nextMs === this.#timerAtMs) return;
      this.#timerAtMs = nextMs;
      // Add a millisecond, so that a timer that fires slightly early still sees the deadline as passed.
      this.out.setTimer("lease", nextMs - nowMs + 1);
    }

    /** Wait only if the proposal is new. A repeated one may come from a node that receives nothing. */
    override peerDrives(isNew: boolean): void {
      super.peerDrives(isNew);
      if (isNew) this.#deferElection();
    }

    /** Becomes a candidate after a random time, or stops being one. */
    #setCandidate(isCandidate: boolean): void {
      if (isCandidate === this.#isCandidate) return;
      this.#isCandidate = isCandidate;
      if (!isCandidate) return this.out.cancelTimer("election");
      const spreadMs = Math.min(this.lease.windowMs * ELECTION_SPREAD, MAX_ELECTION_SPREAD_MS);
      this.out.setTimer("election", this.env.random() * spreadMs);
    }

    /** Gives the current candidate time to win before this node tries again. */
    #deferElection(): void {
      if (!this.#isCandidate) return;
      const delayMs = Math.max(
        Math.min(this.lease.windowMs * CANDIDACY_SHARE, MAX_CANDIDACY_MS),
        CANDIDACY_ROUND_TRIPS * this.membership.heartbeats.roundTrips.quorumMs,
      );
      this.out.setTimer("election", delayMs * (1 + this.env.random()));
    }

    #announce(change: LeaseEvent["change"], holder: string | null, forMs: number): void {
      this.out.put({ kind: "lease", change, holder, forMs });
    }
  };
}
