// The messages in flight, with their contents.
import type { Entry } from "../../../store/entry.ts";
import type { PeerMessage } from "../../../protocol/messages.ts";
import { formatProposalId, type ProposalId } from "../../../paxos/instance/proposal_id.ts";
import type { TrueChain } from "../../../sim/checkers/true_chain.ts";
import type { Datagram } from "../../../sim/world/datagram.ts";
import type { Letter } from "../../../sim/shrink/schedule.ts";
import type { World } from "../../../sim/world/world.ts";
import { drinkOf, valueOf } from "./node_views.ts";
import type { Flight } from "./moment.ts";

type Topic = Pick<Flight, "drink" | "topic" | "isLease" | "isRenewal">;

const NO_TOPIC: Topic = topicOfValue(null);

function topicOfValue(drink: string | null): Topic {
  return { drink, topic: drink, isLease: false, isRenewal: false };
}

/** Tracks the simulator's datagrams and annotates each with the value that it concerns. */
export class Flights {
  /** The messages in flight, the oldest first. */
  all: readonly Flight[] = [];
  /** The value of each proposal, because a vote contains only the ID. */
  #topics = new Map<string, Topic>();

  constructor(readonly world: World, readonly chain: TrueChain) {}

  /** Picks up the datagrams sent by the event with ID `sentBy`. */
  update(sentBy: number): void {
    const known = new Map(this.all.map((flight) => [flight.id, flight]));
    const datagrams = [...this.world.inFlight.values()];
    const fresh = datagrams.filter(({ id }) => !known.has(id)).map((datagram) => ({
      datagram,
      message: read(datagram),
    }));
    // Look at accepts first. A node may send a prepare and an accept in one step, and only the accept contains the
    // value.
    for (const { datagram, message } of fresh) if (message?.type === "accept") this.#topicOf(datagram.from, message);
    for (const { datagram, message } of fresh) {
      const { id, from, to, type, text } = datagram;
      const about = message === null ? NO_TOPIC : this.#topicOf(from, message);
      const flight = { id, from, to, type, text, ...about, sentBy, sentMs: this.world.nowMs, message };
      known.set(id, { ...flight, isRelevant: this.#isRelevant(flight) });
    }
    if (fresh.length > 0 || datagrams.length !== this.all.length) this.all = datagrams.map(({ id }) => known.get(id)!);
  }

  /** Finds the message: one from the same event, or otherwise the latest of its type. */
  find({ from, to, type, sentBy }: Letter): Flight | null {
    const alike = this.all.filter((flight) => flight.from === from && flight.to === to && flight.type === type);
    return alike.find((flight) => flight.sentBy === sentBy) ?? alike.at(-1) ?? null;
  }

  /** Returns what the message is about. A promise is about the same as its prepare. */
  #topicOf(from: string, message: PeerMessage): Topic {
    if (message.type === "snapshot") return topicOfValue(valueOf(message));
    if (message.type === "sync" && message.decidedId) {
      return this.#topics.get(keyOf(message.instanceNumber - 1, message.decidedId)) ?? NO_TOPIC;
    }
    if (!("proposalId" in message)) return NO_TOPIC;
    const { instanceNumber, proposalId } = message;
    const key = keyOf(instanceNumber, proposalId);
    const note = (entry: Entry | null) => {
      const drink = drinkOf(entry, this.#valueBefore(from, instanceNumber));
      const admitted = entry?.members?.[0];
      const other = admitted ? `let ${admitted.name} vote` : entry?.lease ? `lease ${entry.lease.node}` : null;
      const isLease = drink === null && !admitted && other !== null;
      const isRenewal = isLease && this.world.hosts.get(from)?.node?.isMaster === true;
      this.#topics.set(key, { drink, topic: drink ?? other, isLease, isRenewal });
    };
    if (message.type === "accept") note(message.value);
    else if (message.type === "prepare" && !this.#topics.has(key)) {
      const paxos = this.world.hosts.get(from)?.node?.paxos;
      note(paxos?.proposer.proposedValue ?? paxos?.acceptor.acceptedValue ?? null);
    }
    return this.#topics.get(key) ?? NO_TOPIC;
  }

  /** Whether a message matters to the student. Of a node's admission, only the join request and the accept do. */
  #isRelevant({ from, to, message, drink, topic, isLease }: Omit<Flight, "isRelevant">): boolean {
    if (message?.type === "join") return true;
    if (message?.type === "accept") return topic !== null && !isLease;
    if (message?.type !== "sync" || message.decidedId) return drink !== null;
    const [sender, receiver] = [from, to].map((name) => this.world.hosts.get(name)?.node);
    return (sender?.membership.voter.hasVote ?? false) && sender!.instanceNumber < (receiver?.instanceNumber ?? 0);
  }

  #valueBefore(name: string, instanceNumber: number): string | null {
    const node = this.world.hosts.get(name)?.node;
    const snapshot = node?.instanceNumber === instanceNumber ? node.state.save() : this.chain.before(instanceNumber);
    return snapshot === undefined ? null : valueOf({ snapshot });
  }
}

function keyOf(instanceNumber: number, proposalId: ProposalId): string {
  return `${instanceNumber} ${formatProposalId(proposalId)}`;
}

function read({ content }: Datagram): PeerMessage | null {
  return content.kind === "peer" ? content.message : null;
}
