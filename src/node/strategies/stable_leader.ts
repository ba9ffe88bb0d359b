// A leader without an election. Proposers that compete preempt each other, so a node that sees a peer propose forwards
// its updates to that peer. The peer's promises then stay valid, and it can skip phase 1.
//
// A node is in one of three states:
//
// - Proposing: `forwardsTo()` is `null`, and the node proposes its updates itself. This is the state of the leader, and
//   of every node in an idle cluster without `keepsLeader`.
// - Following: `forwardsTo()` names a peer, and the node expects nothing from it.
// - Waiting: it expects a decision from that peer. `#waitsSinceMs` is set, and the `forward` timer runs.
//
// Transitions:
//
// - Proposing to following: a peer's prepare or accept has the highest ID so far, or is for a later instance, or a
//   peer with other code prepares. That sets `#leader`, but `forwardsTo` decides each time whether to forward.
// - Following to waiting: the node forwards something, or would otherwise start phase 1.
// - Waiting to following: one of its updates is chosen, an instance is decided while it has nothing pending, or the
//   timer expires while no decision is needed.
// - Waiting to proposing: the timer expires while a decision is still needed. Without load, the node then forwards
//   nothing until one of its updates is chosen, or it has none left.
// - Following or waiting to proposing: the node sends an accept of its own, or `forwardsTo` stops naming the peer for
//   another reason. The timer may then still run.
//
// Invariants:
//
// - Safety does not depend on who leads. Nodes may disagree about that, and none of this state is saved.
// - A node never follows itself.
// - Forwarding leaves an update in its sender's queue, so a lost message or a dead leader only delays it.
// - An update is forwarded only by a node that got it from a client, and relayed at most once, so it cannot circle.
// - `#forwardedAt` and `#changeForwardedAt` refer to the current `#leader`. A new one is sent everything again.
import { setBounded } from "../../common/bounded_map.ts";
import { invariant } from "../../paxos/chain/invariant.ts";
import type { AcceptMessage, PaxosMessage } from "../../paxos/instance/messages.ts";
import { compareProposalIds } from "../../paxos/instance/proposal_id.ts";
import type { ReplicatedValue } from "../replicated_value.ts";
import type { Outbox, TimerName } from "../outbox.ts";
import type { Entry } from "../../store/entry.ts";
import { isInvocation, type Update } from "../../store/operations.ts";
import type {
  ChainMessage,
  ForwardedChange,
  ForwardMessage,
  PeerMessage,
  SnapshotMessage,
} from "../../protocol/messages.ts";
import type { Constructor } from "../../paxos/strategies/constructor.ts";
import { DistinguishedLearner } from "./distinguished_learner.ts";
import { changeIn, RelayRequests } from "./relay_requests.ts";
import { GroupCommit } from "./group_commit.ts";
import type { Resolving } from "../../paxos/strategies/resolution.ts";
import { SingleRoundTrip, StableProposer } from "../../paxos/strategies/single_round_trip.ts";
import { Load } from "./load.ts";

/** What `StableLeader` adds to a node. */
export interface Leading {
  /** Returns whether updates arrive faster than anyone types them. */
  isUnderLoad(): boolean;
  /** Returns the peer to which this node forwards updates; `null` if it proposes them itself. */
  forwardsTo(): string | null;
}

/** A forwarded update that is still pending after this many instances was probably lost. */
const RESEND_INSTANCES = 4;
/**
 * How long a follower waits for the leader's decision before it finishes the instance itself, in retransmission
 * timeouts.
 */
const TAKEOVER_RESENDS = 8;
/** The longest wait for a forwarded update, in the same unit, besides the time for `OWN_SAVES`. */
const FORWARD_RESENDS = 5;
/** The wait for a takeover is randomly longer by up to this fraction, so that the followers do not start together. */
const TAKEOVER_JITTER = 1 / 4;
/** The shortest wait for a forwarded update, as a multiple of `backoffMinMs`. */
const FORWARD_BACKOFFS = 2;
/** What a busy leader adds to that wait, in round trips and multiples of the longest recent wait. */
const BUSY_WAIT = { roundTrips: 4, usualWaits: 3 };
/** What an idle leader adds to it. Such a leader sends its accept at once, or after the save that it is in. */
const IDLE_WAIT = { roundTrips: 2, saves: 2 };
/** The follower's saves add to it too: it hears nothing meanwhile, and may vote twice before its update is chosen. */
const OWN_SAVES = 2;
/** Each wait shrinks the longest recent one by this factor, so an outlier is halved after about 35 waits. */
const USUAL_WAIT_DECAY = 0.98;

/**
 * Multi-Paxos without a lease. Under load, the latest proposer skips phase 1, and the other nodes forward their updates
 * to it instead of dueling. An idle cluster does the same with `keepsLeader`, and otherwise runs both phases for every
 * proposal.
 *
 * Leadership is only a hint. A node keeps the updates that it has forwarded, and proposes them itself as soon as the
 * leader is slower than usual. Sessions remove the duplicates.
 *
 * Source: Lamport, *Paxos Made Simple*, sections 2.4 and 3.
 */
export function StableLeader<B extends Constructor<ReplicatedValue & Resolving>>(Base: B): B & Constructor<Leading> {
  return class StableLeader extends GroupCommit(DistinguishedLearner(SingleRoundTrip(Base), true)) implements Leading {
    declare readonly out: Outbox<TimerName>;
    /** The peer that has proposed most recently; `null` if that is this node, or if the peer took too long. */
    #leader: string | null = null;
    /** The instance in which each update was last forwarded to that peer. */
    #forwardedAt = new WeakMap<Update, number>();
    /** The instance in which an operator's change was last forwarded; `null` if none waits. */
    #changeForwardedAt: number | null = null;
    /** When the current wait for the leader began; `null` if there is none. */
    #waitsSinceMs: number | null = null;
    /** The instance in which it began. */
    #waitsSinceInstance = 0;
    /** Whether a wait for the leader has timed out, and no update of this node has been chosen since. */
    #hasTimedOut = false;
    /** The longest recent wait for the leader. It depends on disks and load, so no constant fits. */
    #usualWaitMs = 0;
    /** Who waits for the latest decision: the clients of the peers that forward, or perhaps watchers on any peer. */
    #awaitedBy: "nobody" | "forwarders" | "all" = "nobody";
    /** The peers that have forwarded updates since this node's last accept. */
    #forwarders = new Set<string>();
    /** The peers that this accept names as learners. */
    #learners: readonly string[] = [];
    /** For each peer that has forwarded updates, when it will have stopped waiting. */
    readonly #waitsUntilMs = new Map<string, number>();
    readonly #load = new Load(this);
    readonly #relay = new RelayRequests(this);

    isUnderLoad(): boolean {
      return this.#load.isHigh;
    }

    get #mayHaveLeader(): boolean {
      return (this.settings.keepsLeader || this.isUnderLoad()) && this.mayVoteFor(this.name);
    }

    forwardsTo(): string | null {
      const leader = this.#leader;
      if (leader === null || !this.#mayHaveLeader) return null;
      if (!this.voters.includes(leader) || this.membership.heartbeats.saveTimes.isSlow(leader)) return null;
      if (this.execution.runtime?.routing.hasWorkBeyond(leader)) return null;
      if (this.isUnderLoad()) return leader;
      // Without load there is no duel to avoid, so forwarding must be faster than both phases.
      return this.membership.heartbeats.roundTrips.isNear(leader) && !this.#hasTimedOut && !this.#hasCommands
        ? leader
        : null;
    }

    /** A command that loops would stop the leader, and then this node as it takes over. */
    get #hasCommands(): boolean {
      return this.replication.proposals.all.some(({ update }) => isInvocation(update));
    }

    /**
     * Without load, the peers may have gone unnoticed. An entry that only this node has accepted would be chosen when
     * they return, however late that is. So phase 1 must show that they are there, unless the entry has only updates
     * and their heartbeats arrive.
     */
    get #maySkipPrepare(): boolean {
      if (!this.#mayHaveLeader) return false;
      if (this.isUnderLoad() || this.paxos.proposer.accept !== null) return true;
      const entry = this.nextEntry();
      if (entry === null) return true;
      const { state: { members }, membership: { heartbeats } } = this;
      return (entry.members ?? entry.skipTo ?? entry.expired) === undefined &&
        members.hasQuorum((name) => name === this.name || members.isVoter(name, heartbeats.of(name)?.memory ?? null));
    }

    #follow(leader: string | null): void {
      if (leader === this.#leader) return;
      invariant(leader !== this.name, "a node never forwards updates to itself");
      this.#leader = leader;
      this.#forwardedAt = new WeakMap();
      this.#changeForwardedAt = null;
      if (leader !== null) this.offerSoon();
    }

    override acceptLeaves(message: AcceptMessage<Entry>): void {
      super.acceptLeaves(message);
      this.#follow(null);
      // A master's local reads would miss what another learner has learned first (L6).
      this.#learners = this.settings.followersCountVotes && !this.isMaster ? [...this.#forwarders] : [];
      this.#forwarders.clear();
    }

    override addressed(message: PaxosMessage<Entry>): ChainMessage {
      const addressed = super.addressed(message);
      const learners = this.#learners;
      return message.type === "accept" && learners.length > 0 ? Object.assign(addressed, { learners }) : addressed;
    }

    override offer(): void {
      const leader = this.forwardsTo();
      const { proposer } = this.paxos;
      const isSettled = leader !== null && this.#forward(leader);
      // A proposal that is under way must get the latest entry, even if that is none.
      if (!isSettled || proposer.proposalId !== null) {
        if (proposer instanceof StableProposer && proposer.continued && !this.#maySkipPrepare) {
          proposer.overtaken = true;
        }
        super.offer();
      }
      if (this.#awaitedBy === "all") this.announceDecision();
      else if (this.#awaitedBy === "forwarders") this.#announceToForwarders();
      this.#awaitedBy = "nobody";
    }

    /** The other peers can wait for the next accept, and a message now would end the burst of one that may lag. */
    #announceToForwarders(): void {
      const { decidedId, env, instanceNumber, out } = this;
      if (decidedId === null || this.paxos.proposer.accept !== null) return;
      const message = { type: "sync", instanceNumber, decidedId } as const;
      for (const [peer, untilMs] of this.#waitsUntilMs) {
        // A learner has counted the votes itself.
        if (env.now() <= untilMs && !this.#learners.includes(peer)) out.send(peer, message, !out.hasVoted);
      }
    }

    override drive(): void {
      const entry = this.nextEntry();
      // An applicant asks the leader too, unless it cannot reach it.
      const isOwn = (entry?.members ?? entry?.skipTo) !== undefined && this.#changeToForward(entry) === null;
      if (this.forwardsTo() !== null && !isOwn) return this.#wait();
      if (entry !== null) this.#relay.prepares(this.#mayHaveLeader);
      super.drive();
    }

    /**
     * Returns the removal or skip in an entry, for forwarding. Under load, a distant node's own prepares would always
     * come too late.
     */
    #changeToForward(entry: Entry | null): ForwardedChange | null {
      return this.isUnderLoad() ? changeIn(this, entry) : null;
    }

    /** Forwards what is due. Returns whether that leaves this node nothing to propose or to wait for. */
    #forward(leader: string): boolean {
      const { instanceNumber, replication: { proposals } } = this;
      proposals.dropForwarded();
      const entry = this.nextEntry();
      if (entry === null && this.#changeForwardedAt === null) return true;
      const isDue = (sentAt: number | null = null) => sentAt === null || instanceNumber - sentAt >= RESEND_INSTANCES;
      const updates = entry?.updates?.filter((update) => isDue(this.#forwardedAt.get(update))) ?? [];
      const waiting = this.#changeToForward(entry);
      const change = isDue(this.#changeForwardedAt) ? waiting : null;
      if (waiting === null && this.#changeForwardedAt !== null) {
        this.#changeForwardedAt = null;
        this.#stopWaiting();
      }
      if (updates.length === 0 && change === null) return false;
      for (const update of updates) this.#forwardedAt.set(update, instanceNumber);
      if (change !== null) this.#changeForwardedAt = instanceNumber;
      // The message reveals no vote, and no peer records its instance as this node's progress.
      const needsNoSave = !this.out.hasVoted && this.decidedId !== null;
      this.out.send(leader, { type: "forward", instanceNumber, updates, ...change }, needsNoSave);
      this.#wait();
      return waiting !== null || (entry?.members ?? entry?.skipTo) === undefined;
    }

    #wait(): void {
      if (this.#waitsSinceMs !== null) return;
      this.#waitsSinceMs = this.env.now();
      this.#waitsSinceInstance = this.instanceNumber;
      this.#setForwardTimer();
    }

    #setForwardTimer(): void {
      const { out, roundTripMs, resendMs, settings: { backoffMinMs }, membership: { heartbeats } } = this;
      const leaderMs = this.isUnderLoad()
        ? BUSY_WAIT.roundTrips * roundTripMs + BUSY_WAIT.usualWaits * this.#usualWaitMs
        : IDLE_WAIT.roundTrips * roundTripMs + IDLE_WAIT.saves * (heartbeats.of(this.#leader!)?.saveMs ?? 0);
      const ownMs = OWN_SAVES * (heartbeats.saveTimes.ownMs ?? 0);
      const maxMs = FORWARD_RESENDS * resendMs + this.#load.largeEntryMs;
      out.setTimer("forward", Math.min(FORWARD_BACKOFFS * backoffMinMs + leaderMs, maxMs) + ownMs);
    }

    #stopWaiting(): void {
      if (this.#waitsSinceMs === null) return;
      this.#usualWaitMs = Math.max(this.env.now() - this.#waitsSinceMs, USUAL_WAIT_DECAY * this.#usualWaitMs);
      this.#waitsSinceMs = null;
      this.out.cancelTimer("forward");
    }

    override receive(from: string, message: PeerMessage): void {
      if (from === this.name) return super.receive(from, message);
      if (message.type === "forward") return this.#receiveForwarded(from, message);
      super.receive(from, message);
      const { proposer, acceptor } = this.paxos;
      // A slow peer's nack is always late. Only a new prepare wins its vote back.
      if (message.type === "nack") proposer.observe(message.promisedId);
      if (message.type !== "prepare" && message.type !== "accept") return;
      const isHighest = compareProposalIds(message.proposalId, acceptor.promisedId) >= 0;
      // A peer that is ahead is succeeding whatever its ID, and this node's prepares would always come too late.
      const isAhead = message.instanceNumber > this.instanceNumber;
      // A peer with other code may have work that only it can do. Under load, its prepares can all come too late.
      const mayNeedLead = message.type === "prepare" && this.#leader === null &&
        this.execution.runtime?.routing.differsFrom(from);
      if (isAhead || mayNeedLead || (isHighest && message.instanceNumber === this.instanceNumber)) this.#follow(from);
    }

    /**
     * Only the leader counts the votes for an accept without a prepare. If it crashes, a write that it has acknowledged
     * is not learned.
     */
    override vote(from: string, message: ChainMessage & { type: "prepare" | "accept" }): void {
      super.vote(from, message);
      if (from === this.name || message.type !== "accept" || !message.skipsPrepare) return;
      // The leader is alive, so the short wait begins again, until the entry that should have the update.
      const isDue = this.#waitsSinceMs !== null && this.instanceNumber <= this.#waitsSinceInstance + 1;
      if (isDue && from === this.#leader && !this.isUnderLoad()) this.#setForwardTimer();
      const waitMs = Math.min(TAKEOVER_RESENDS * this.resendMs, this.settings.takeoverMs);
      if (this.paxos.acceptor.acceptedId !== null) {
        this.out.setTimer("takeover", waitMs * (1 + this.env.random() * TAKEOVER_JITTER));
      }
    }

    #receiveForwarded(from: string, { relay, ...message }: ForwardMessage): void {
      const { updates, removal, skipTo } = message;
      if (relay && this.#leader !== null) {
        if (this.#leader !== from) this.out.send(this.#leader, { ...message, instanceNumber: this.instanceNumber });
        return;
      }
      const untilMs = this.env.now() + this.settings.takeoverMs;
      setBounded(this.#waitsUntilMs, from, this.env.now() + FORWARD_RESENDS * this.resendMs);
      if (this.voters.includes(from)) this.#forwarders.add(from);
      // The sender's instance number is usually stale, which is no reason to send it a snapshot.
      for (const update of updates) {
        const isNew = this.state.sessions.resultOf(update, this.instanceNumber) === null;
        if (isNew && !this.execution.runtime?.routing.peerForCommand(update, this)) {
          this.replication.proposals.addForwarded(update, untilMs);
        }
      }
      if (skipTo !== undefined) this.replication.instanceSkip.request(skipTo, untilMs);
      const change = removal && { kind: "remove", name: removal.name, instead: removal.instead } as const;
      const { membership: { memberChanges } } = this;
      if (change && !(removal.force ? memberChanges.isForced(change) : memberChanges.isWaiting(change))) {
        memberChanges.add(change, untilMs, removal.force);
      }
      this.offerSoon();
    }

    override learn(entry: Entry): void {
      const { promisedEarlier, replication: { proposals, proposals: { size, forwarded } } } = this;
      if (entry.operations !== undefined) this.#load.countEntry();
      super.learn(entry);
      // Without load, no next accept will carry the decision to the watchers.
      if (promisedEarlier && !this.isUnderLoad()) this.#awaitedBy = "all";
      else if (proposals.forwarded < forwarded && this.#awaitedBy === "nobody") this.#awaitedBy = "forwarders";
      if (proposals.size < size || size === 0) this.#hasTimedOut = false;
      this.#relay.advanced(size);
      // Decisions that contain nothing of this node's are no progress: its messages may not reach the leader.
      if (proposals.size < size || (size === 0 && this.#changeForwardedAt === null)) this.#stopWaiting();
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      const { size } = this.replication.proposals;
      // A node that cannot keep up sees the load only in snapshots.
      if (message.instanceNumber > this.instanceNumber) this.#load.countEntry();
      super.catchUp(from, message);
      if (this.replication.proposals.size < size) this.#stopWaiting();
      this.#relay.advanced(size);
    }

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      if (name === "sync" && !this.isUnderLoad()) {
        if (this.env.now() > Math.max(...this.#waitsUntilMs.values())) this.replication.proposals.dropForwarded();
        this.#usualWaitMs = 0;
      }
      if (name !== "forward") return;
      this.#stopWaiting();
      if (!this.isDecisionNeeded) return;
      this.#hasTimedOut = true;
      this.#follow(null);
      this.decisionWanted();
    }
  };
}
