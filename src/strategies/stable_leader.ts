import type { AcceptMessage } from "../paxos/messages.ts";
import { compareProposalIds } from "../paxos/proposal_id.ts";
import type { Chain } from "../node/chain.ts";
import type { Entry, Update } from "../state/entry.ts";
import { reasonToDrop } from "../node/inbound.ts";
import type { PeerMessage, SnapshotMessage } from "../node/messages.ts";
import type { Constructor } from "./constructor.ts";
import { DistinguishedLearner } from "./distinguished_learner.ts";
import type { Resolving } from "./resolution.ts";
import { SingleRoundTrip, StableProposer } from "./single_round_trip.ts";

/** What `StableLeader` adds to a node. */
export interface Leading {
  /** Returns whether updates arrive faster than anyone types them. */
  isUnderLoad(): boolean;
  /** Returns the peer to which this node forwards updates; `null` if it proposes them itself. */
  forwardsTo(): string | null;
}

/** A cluster is under load once this many entries with updates were chosen within `LOAD_WINDOW_MS`, plus their round trips. */
const LOAD_ENTRIES = 4;
const LOAD_WINDOW_MS = 400;
/** A forwarded update that is still pending after this many instances was probably lost. */
const RESEND_INSTANCES = 4;

/**
 * Multi-Paxos without a lease. Under load, the latest proposer skips phase 1, and the other nodes forward their updates
 * to it instead of dueling. An idle cluster runs both phases for every proposal.
 *
 * Leadership is only a hint. A node keeps the updates that it has forwarded, and proposes them itself as soon as the leader is slower than
 * usual. Sessions remove the duplicates.
 *
 * Source: Lamport, *Paxos Made Simple*, sections 2.4 and 3.
 */
export function StableLeader<B extends Constructor<Chain & Resolving>>(Base: B): B & Constructor<Leading> {
  return class StableLeader extends DistinguishedLearner(SingleRoundTrip(Base), true) implements Leading {
    #chosenAtMs: number[] = new Array(LOAD_ENTRIES).fill(-Infinity);
    /** The peer that has proposed most recently; `null` if that is this node, or if the peer took too long. */
    #leader: string | null = null;
    /** The instance in which each update was last forwarded to that peer. */
    #forwardedAt = new WeakMap<Update, number>();
    #waitsSinceMs: number | null = null;
    /** The longest recent wait for the leader. It depends on disks and load, so no constant fits. */
    #usualWaitMs = 0;
    /** Whether a peer's client waits for the latest decision. */
    #wasAwaited = false;

    isUnderLoad(): boolean {
      const windowMs = (this.settings.loadWindowMs ?? LOAD_WINDOW_MS) +
        3 * LOAD_ENTRIES * this.heartbeats.roundTrips.quorumMs;
      // A leader that skips phase 1 would starve nodes that cannot forward.
      return this.state.rules.forwardsUpdates && this.env.now() - this.#chosenAtMs[0]! < windowMs;
    }

    forwardsTo(): string | null {
      return this.#leader !== null && this.isUnderLoad() && this.mayVoteFor(this.name) ? this.#leader : null;
    }

    #follow(leader: string | null): void {
      if (leader === this.#leader) return;
      this.#leader = leader;
      this.#forwardedAt = new WeakMap();
      if (leader !== null) this.offerSoon();
    }

    override acceptLeaves(message: AcceptMessage<Entry>): void {
      super.acceptLeaves(message);
      this.#follow(null);
    }

    override offer(): void {
      const leader = this.forwardsTo();
      if (leader !== null) this.#forward(leader);
      const { proposer } = this.paxos;
      const mayContinue = this.isUnderLoad() && this.mayVoteFor(this.name);
      if (!mayContinue && proposer instanceof StableProposer && proposer.continued) proposer.overtaken = true;
      super.offer();
      // If no accept has left to carry the decision, announce it now.
      if (this.#wasAwaited) this.announceDecision();
      this.#wasAwaited = false;
    }

    override drive(): void {
      const { members, skipTo } = this.nextEntry() ?? {};
      // An operator's changes are rare, and are not forwarded.
      if (this.forwardsTo() === null || members !== undefined || skipTo !== undefined) return super.drive();
      this.#wait();
    }

    #forward(leader: string): void {
      const { instanceNumber, proposals } = this;
      proposals.dropForwarded();
      const updates = this.nextEntry()?.updates
        ?.filter((update) => instanceNumber - (this.#forwardedAt.get(update) ?? -Infinity) >= RESEND_INSTANCES) ?? [];
      if (updates.length === 0) return;
      for (const update of updates) this.#forwardedAt.set(update, instanceNumber);
      // With `decidedId`, the message passes between verified members of one cluster only.
      this.out.send(leader, { type: "sync", instanceNumber, decidedId: null, updates });
      this.#wait();
    }

    #wait(): void {
      if (this.#waitsSinceMs !== null) return;
      const { env, out, settings: { backoffMinMs }, heartbeats: { roundTrips: { quorumMs, resendMs } } } = this;
      this.#waitsSinceMs = env.now();
      out.setTimer("forward", Math.min(2 * backoffMinMs + 4 * quorumMs + 3 * this.#usualWaitMs, 5 * resendMs));
    }

    #stopWaiting(): void {
      if (this.#waitsSinceMs === null) return;
      this.#usualWaitMs = Math.max(this.env.now() - this.#waitsSinceMs, 0.98 * this.#usualWaitMs);
      this.#waitsSinceMs = null;
      this.out.cancelTimer("forward");
    }

    override receive(from: string, message: PeerMessage): void {
      if (from === this.name || reasonToDrop(this, from, message) !== null) return super.receive(from, message);
      if (message.type === "sync" && message.updates !== undefined) return this.#receiveForwarded(message.updates);
      super.receive(from, message);
      const { proposer, acceptor } = this.paxos;
      // A slow peer's nack is always late. Only a new prepare wins its vote back.
      if (message.type === "nack") proposer.observe(message.promisedId);
      if (message.type !== "prepare" && message.type !== "accept") return;
      const isHighest = compareProposalIds(message.proposalId, acceptor.promisedId) >= 0;
      // A peer that is ahead is succeeding whatever its ID, and this node's prepares would always come too late.
      if (
        message.instanceNumber > this.instanceNumber || (isHighest && message.instanceNumber === this.instanceNumber)
      ) {
        this.#follow(from);
      }
    }

    #receiveForwarded(updates: readonly Update[]): void {
      // The sender's instance number is usually stale, which is no reason to send it a snapshot.
      for (const update of updates) {
        const isNew = this.state.sessions.resultOf(update, this.instanceNumber) === null;
        if (isNew) this.proposals.addForwarded(update, this.env.now() + this.settings.takeoverMs);
      }
      this.offerSoon();
    }

    override learn(entry: Entry): void {
      const { proposals, proposals: { size, forwarded } } = this;
      if (entry.updates !== undefined) this.#countEntry();
      super.learn(entry);
      this.#wasAwaited ||= proposals.forwarded < forwarded;
      // Decisions that contain nothing of this node's are no progress: its messages may not reach the leader.
      if (proposals.size < size || size === 0) this.#stopWaiting();
    }

    override catchUp(from: string, message: SnapshotMessage): void {
      const { size } = this.proposals;
      // A node that cannot keep up sees the load only in snapshots.
      if (message.instanceNumber > this.instanceNumber) this.#countEntry();
      super.catchUp(from, message);
      if (this.proposals.size < size) this.#stopWaiting();
    }

    #countEntry(): void {
      this.#chosenAtMs.shift();
      this.#chosenAtMs.push(this.env.now());
    }

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name === "sync" && !this.isUnderLoad()) {
        this.proposals.dropForwarded();
        this.#usualWaitMs = 0;
      }
      if (name !== "forward") return;
      this.#stopWaiting();
      const { acceptor } = this.paxos;
      if (this.nextEntry() === null && acceptor.acceptedId === null && !this.clients.wantDecision) return;
      this.#follow(null);
      this.decisionWanted();
    }
  };
}
