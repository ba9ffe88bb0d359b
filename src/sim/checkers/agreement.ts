import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import { describeEntry } from "../../store/entry_text.ts";
import type { Entry } from "../../store/entry.ts";
import type { Member } from "../../store/members.ts";
import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { Effect } from "../../node/ports.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import { type Decision, textOf, type TrueChain } from "./true_chain.ts";

/**
 * Stands for the storage ID of a host that has reported no save. Its votes count, because a custom host may never
 * report one.
 */
const UNKNOWN = "";

/** Stands for the proposal of instance 0, which has none. */
const BOOTSTRAP = "the bootstrap";

interface Ballot {
  readonly proposal: string;
  readonly proposer: string;
  entry: Entry | null;
  /** The storage IDs that have voted under each name. */
  readonly acceptors: Map<string, readonly string[]>;
}

/**
 * Agreement: no instance ever decides two values.
 *
 * It counts the votes of the acceptors, so it knows a decision before any node does. What the nodes announce must
 * match. A vote counts towards the first decision only if the member list allows the storage ID that cast it.
 */
export class AgreementChecker implements Checker {
  #ballots = new Map<number, Map<string, Ballot>>();
  /**
   * The storage IDs in each name's last two saves. Messages name none, but a node saves right before it reveals a new
   * vote. It may have cast that vote under the previous ID, and then learned that its state file was rolled back.
   */
  #storageIds = new Map<string, readonly [latest: string, previous: string]>();

  constructor(readonly chain: TrueChain) {}

  sent(name: string, message: PeerMessage): Violation | null {
    if (message.type !== "accept" && message.type !== "accepted") return null;
    const ballot = this.#ballot(message.instanceNumber, message.proposalId);
    if (message.type === "accept") ballot.entry ??= message.value;
    else this.#addVote(ballot, name);
    return this.#count(message.instanceNumber, ballot);
  }

  /** Adds a decision that was saved but not announced, and counts a vote that was saved but not sent. */
  survived(name: string, state: NodeState): Violation | null {
    this.chain.learned(state.instanceNumber, state.snapshot);
    return this.saved(name, state);
  }

  /** Counts a saved vote, since a proposer need not send its own. */
  saved(name: string, { memory, instanceNumber, acceptor }: NodeState): Violation | null {
    const { acceptedId, acceptedValue } = acceptor;
    this.#storageIds.set(name, [memory, this.#storageIds.get(name)?.[0] ?? memory]);
    if (acceptedId === null) return null;
    const ballot = this.#ballot(instanceNumber, acceptedId);
    ballot.entry ??= acceptedValue;
    this.#addVote(ballot, name);
    return this.#count(instanceNumber, ballot);
  }

  lost(name: string): void {
    this.#storageIds.delete(name);
  }

  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, entry } = effect;
    // Nobody votes in instance 0. The first node that applies its entry decides it.
    if (instanceNumber === 0 && entry.clusterId !== undefined && !this.chain.decisions.has(0)) {
      this.chain.decisions.set(0, { entry, proposal: BOOTSTRAP, acceptors: [name] });
    }
    // A proposer that votes last decides in the same step. It saves the decision, and its vote is neither saved nor
    // sent.
    if (!effect.beforeSave && !this.chain.decisions.has(instanceNumber)) {
      const ballots = [...this.#ballots.get(instanceNumber)?.values() ?? []];
      const own = ballots.findLast(({ proposer }) => proposer === name);
      if (own !== undefined) this.#addVote(own, name);
    }
    // Count all ballots again, because the members of this instance may have become known only now.
    for (const ballot of this.#ballots.get(instanceNumber)?.values() ?? []) {
      const violation = this.#count(instanceNumber, ballot);
      if (violation !== null) return violation;
    }
    // A cluster of one sends nothing before it decides.
    const members = this.chain.before(instanceNumber)?.members.members;
    const sole = members?.length === 1 ? members[0] : undefined;
    if (sole?.name === name && mayVote(sole, this.#idsOf(name)) && !this.chain.decisions.has(instanceNumber)) {
      this.chain.decisions.set(instanceNumber, { entry, proposal: "its own proposal", acceptors: [name] });
    }
    const decision = this.chain.decisions.get(instanceNumber);
    if (decision !== undefined && textOf(decision.entry) === textOf(entry)) return null;
    const truth = decision === undefined ? "nothing is decided there" : describe(decision);
    const chose = JSON.stringify(describeEntry(entry));
    const message = `node ${name} says that instance ${instanceNumber} chose ${chose}, but ${truth}`;
    return { kind: "agreement", message };
  }

  #ballot(instanceNumber: number, id: ProposalId): Ballot {
    const ballots = getOrInsert(this.#ballots, instanceNumber, () => new Map<string, Ballot>());
    const proposal = formatProposalId(id);
    return getOrInsert(ballots, proposal, () => ({ proposal, proposer: id.node, entry: null, acceptors: new Map() }));
  }

  #addVote({ acceptors }: Ballot, name: string): void {
    acceptors.set(name, [...acceptors.get(name) ?? [], ...this.#idsOf(name)]);
  }

  #idsOf(name: string): readonly string[] {
    return this.#storageIds.get(name) ?? [UNKNOWN];
  }

  #count(instanceNumber: number, { proposal, entry, acceptors }: Ballot): Violation | null {
    const members = this.chain.before(instanceNumber)?.members.members;
    if (members === undefined || entry === null) return null;
    const before = this.chain.decisions.get(instanceNumber);
    // Learners count votes by name, so even a vote from the wrong disk can make them learn a second value.
    const voters = members.filter((member) =>
      before === undefined ? mayVote(member, acceptors.get(member.name) ?? []) : acceptors.has(member.name)
    );
    if (2 * voters.length <= members.length) return null;
    const decision = { entry, proposal, acceptors: voters.map(({ name }) => name) };
    if (before === undefined) this.chain.decisions.set(instanceNumber, decision);
    if (before === undefined || textOf(before.entry) === textOf(entry)) return null;
    const message = `instance ${instanceNumber} is decided twice: ${describe(before)}, and ${describe(decision)}`;
    return { kind: "agreement", message };
  }
}

/** Whether one of the storage IDs may vote in the member's seat. */
function mayVote({ memory }: Member, storageIds: readonly string[]): boolean {
  return memory !== null && storageIds.some((id) => id === memory || id === UNKNOWN);
}

function describe({ entry, proposal, acceptors }: Decision): string {
  if (proposal === BOOTSTRAP) return `${acceptors.join(", ")} has created that cluster with another entry`;
  return `${acceptors.join(", ")} accepted ${JSON.stringify(describeEntry(entry))} under ${proposal}`;
}
