import type { AcceptMessage } from "../../paxos/messages.ts";
import type { Chain } from "../../node/chain.ts";
import type { Entry, Holder } from "../../node/entry.ts";
import type { PeerMessage } from "../../node/messages.ts";
import type { Constructor } from "../constructor.ts";
import type { Leasing } from "./master_lease.ts";

/** The timer with which a server tells its node that it will stop soon. */
export const LEAVE = "leave";

/** What a node has said to a master that stops. */
interface Ticket {
  readonly number: number;
  readonly atMs: number;
  /** How far the latest possible time was ahead of the clock. */
  readonly aheadMs: number;
}

/**
 * A master that stops hands its lease over first, so that nobody has to wait until it ends.
 *
 * It asks its peers for a ticket: a random number whose time the peer remembers. Then it proposes a lease for the first peer that answers,
 * and shows that peer its ticket in the accept. So the proposal is younger than the ticket, and so is all that others learn of it. The new
 * master counts from the time of the ticket, and its lease ends first, like any other. Without a ticket that it remembers, it has to get a
 * lease of its own.
 */
export function LeadershipTransfer<B extends Constructor<Chain & Leasing>>(Base: B): B {
  return class LeadershipTransfer extends Base {
    #ticket: Ticket | null = null;
    /** The last instance in which this node has seen its ticket. */
    #succeedsAt: number | null = null;
    #successor: (Holder & { readonly ticket: number }) | null = null;

    override timerFired(name: string): void {
      super.timerFired(name);
      if (name !== LEAVE || !this.isMaster) return;
      const { introductions, out } = this;
      // Nodes of the first release do not know the question.
      for (const peer of this.peers.filter((peer) => introductions.of(peer) !== null)) {
        out.send(peer, { type: "position_request", poll: 0, wantsTicket: true });
      }
    }

    override receive(from: string, message: PeerMessage): void {
      if (message.type === "position_request" && message.wantsTicket) {
        const { poll } = message;
        return this.out.send(from, { type: "position", poll, ...this.polls.position, ticket: this.drawTicket() });
      }
      super.receive(from, message);
      if (message.type === "position" && message.ticket !== undefined) {
        const { ticket, voter } = message;
        if (!this.isMaster || this.#successor !== null || !this.state.members.isVoter(from, voter)) return;
        this.#successor = { node: from, memory: voter!, ticket };
        this.offerSoon();
      }
      if (message.type === "accept" && message.ticket !== undefined) this.#useTicket(message, message.ticket);
    }

    override nextEntry(): Entry | null {
      const entry = super.nextEntry();
      if (this.#successor === null || !this.isMaster) return entry;
      const { node, memory } = this.#successor;
      return { ...entry, lease: { node, memory } };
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
      super.learn(entry);
      if (entry.lease === undefined) return;
      this.#successor = null;
      // This node stops, so the others must learn it now.
      if (isHandedOver) this.timerFired("tell");
      // A successor has no promises yet. With them, its first write takes one round trip.
      if (succeeds && this.isMaster) this.decisionWanted();
    }

    /** Returns a new ticket, or the last one again if it is still of use. */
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
      const isOwn = value.lease?.memory === this.seat.memory && instanceNumber === this.instanceNumber;
      // The time of a ticket says nothing if the machine was suspended since.
      if (!isOwn || ticket?.number !== number || Math.abs(this.#aheadMs - ticket.aheadMs) >= 1) return;
      this.lease.originate(instanceNumber, ticket.atMs);
      this.#succeedsAt = instanceNumber;
    }
  };
}
