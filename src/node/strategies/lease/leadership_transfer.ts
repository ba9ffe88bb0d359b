import type { AcceptMessage } from "../../../paxos/instance/messages.ts";
import type { ReplicatedValue } from "../../replicated_value.ts";
import type { TimerName } from "../../outbox.ts";
import type { Entry, Holder } from "../../../store/entry.ts";
import type { PeerMessage } from "../../../protocol/messages.ts";
import type { Constructor } from "../../../paxos/strategies/constructor.ts";
import type { Leasing } from "./master_lease.ts";

/** The timer with which a server tells its node that it will stop soon. */
export const LEAVE = "leave";

const TICKET_REQUEST = { type: "ticket_request" } as const;

/** A nonce issued to a departing master, with its issue time. */
interface Ticket {
  readonly number: number;
  readonly atMs: number;
  /** `nowAtLatest() - now()` at the issue time, to detect a later suspend. */
  readonly aheadMs: number;
}

/**
 * Hands the lease over before the master shuts down, so that nobody waits for it to expire. A master with a slow disk
 * does so too, and one whose peer can run more of the state machine (`Routing.compareAsMaster`).
 *
 * The master asks its peers for a ticket: a nonce whose issue time the peer records. It proposes a lease for the first
 * peer to reply, and echoes the ticket in the accept. The successor measures its lease from the issue time, which
 * precedes the proposal, so the lease still expires on the master first. A successor that does not recognize the ticket
 * must acquire a lease of its own.
 */
export function LeadershipTransfer<B extends Constructor<ReplicatedValue & Leasing>>(Base: B): B {
  return class LeadershipTransfer extends Base {
    #ticket: Ticket | null = null;
    /** The last instance in which this node has seen its ticket. */
    #succeedsAt: number | null = null;
    #successor: (Holder & { readonly ticket: number }) | null = null;
    /** When this node last asked the better masters for a ticket. */
    #yielded = { atMs: -Infinity, instanceNumber: 0 };
    /** Until then, this node is shutting down, and a successor with other code must not hand the lease back. */
    #leavesUntilMs = -Infinity;

    override timerFired(name: TimerName): void {
      super.timerFired(name);
      const { membership: { heartbeats, heartbeats: { saveTimes } }, execution: { runtime } } = this;
      if (name === LEAVE) this.#leavesUntilMs = this.env.now() + this.lease.windowMs;
      if (name === "sync") this.#yieldToBetter();
      const leaves = name === LEAVE || (name === "sync" && saveTimes.isSlow(this.name));
      if (!leaves || !this.isMaster) return;
      const peers = this.peers.filter((peer) => heartbeats.of(peer) !== null && !saveTimes.isSlow(peer));
      const able = peers.filter((peer) => runtime === null || runtime.routing.compareAsMaster(peer) >= 0);
      for (const peer of name === LEAVE && able.length === 0 ? peers : able) this.out.send(peer, TICKET_REQUEST);
    }

    #yieldToBetter(): void {
      const { env, instanceNumber, execution: { runtime } } = this;
      if (!runtime?.routing.isMixed || !this.isMaster || env.now() - this.#yielded.atMs < this.resendMs) return;
      const better = this.peers.filter((peer) => runtime.routing.compareAsMaster(peer) > 0);
      if (better.length > 0) this.#yielded = { atMs: env.now(), instanceNumber };
      for (const peer of better) this.out.send(peer, TICKET_REQUEST);
    }

    override receive(from: string, message: PeerMessage): void {
      if (message.type === "ticket_request") {
        if (this.env.now() < this.#leavesUntilMs && this.execution.runtime?.routing.isMixed) return;
        return this.out.send(from, { type: "position", ...this.membership.polls.position, ticket: this.drawTicket() });
      }
      super.receive(from, message);
      if (message.type === "position" && message.ticket !== undefined) {
        const { ticket, voter } = message;
        if (!this.isMaster || this.#successor !== null || !this.state.members.isVoter(from, voter)) return;
        // A peer that is still catching up after its deploy would hold the lease without being able to use it.
        if (message.instanceNumber < this.#yielded.instanceNumber - 1) return;
        this.#successor = { node: from, memory: voter!, ticket };
        this.offerSoon();
      }
      if (message.type === "accept" && message.ticket !== undefined) this.#useTicket(message, message.ticket);
    }

    override nextEntry(): Entry | null {
      const entry = super.nextEntry();
      if (this.#successor === null || !this.isMaster) return entry;
      const { node, memory } = this.#successor;
      return { ...entry, lease: { node, memory, windowMs: this.lease.windowMs } };
    }

    override acceptLeaves(message: AcceptMessage<Entry>): void {
      super.acceptLeaves(message);
      const successor = this.#successor;
      // A value that had to be adopted may be older than the ticket.
      if (successor === null || message.value.lease?.memory !== successor.memory || !this.paxos.proposer.free) return;
      this.out.send(successor.node, { ...this.addressed(message), ticket: successor.ticket } as PeerMessage, true);
    }

    override learn(entry: Entry): void {
      const succeeds = this.#succeedsAt === this.instanceNumber;
      const isHandedOver = this.#successor !== null && entry.lease?.memory === this.#successor.memory;
      // A renewal that was already under way must not end the transfer.
      const isRenewal = this.isMaster && entry.lease?.memory === this.membership.voter.storageId;
      super.learn(entry);
      this.#yieldToBetter();
      if (entry.lease === undefined || isRenewal) return;
      this.#successor = null;
      // Announce the decision now, because this node may be about to stop.
      if (isHandedOver) this.announceDecision();
      // Run phase 1 now, so that the successor's first write takes one round trip.
      if (succeeds && this.isMaster) this.decisionWanted();
    }

    /** Issues a ticket, reusing the previous one if it is recent. */
    protected drawTicket(): number {
      const { env, settings: { leaseWindowMs } } = this;
      const atMs = env.now();
      if (this.#ticket === null || atMs - this.#ticket.atMs > leaseWindowMs / 4) {
        this.#ticket = { number: Math.floor(env.random() * 2 ** 52), atMs, aheadMs: this.#aheadMs };
      }
      return this.#ticket.number;
    }

    get #aheadMs(): number {
      return (this.env.nowAtLatest?.() ?? this.env.now()) - this.env.now();
    }

    #useTicket({ instanceNumber, value }: { instanceNumber: number; value: Entry }, number: number): void {
      const ticket = this.#ticket;
      const isOwn = value.lease?.memory === this.membership.voter.storageId && instanceNumber === this.instanceNumber;
      // The issue time is unreliable if the host has been suspended since.
      if (!isOwn || ticket?.number !== number || Math.abs(this.#aheadMs - ticket.aheadMs) >= 1) return;
      this.lease.originate(instanceNumber, ticket.atMs);
      this.#succeedsAt = instanceNumber;
    }
  };
}
