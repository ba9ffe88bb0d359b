import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import { describeEntry, type Entry } from "../../node/state/entry.ts";
import type { PeerMessage } from "../../node/protocol/messages.ts";
import type { NodeState } from "../../node/replica/node_state.ts";
import type { Effect } from "../../node/replica/ports.ts";
import { getOrInsert } from "../world/get_or_insert.ts";
import type { Violation } from "../world/events.ts";
import type { Checker, Witness } from "./checker.ts";
import { type Decision, textOf, type TrueChain } from "./true_chain.ts";

interface Ballot {
  readonly proposal: string;
  readonly proposer: string;
  entry: Entry | null;
  readonly acceptors: Set<string>;
}

/**
 * Agreement: no instance ever decides two values.
 *
 * It counts the votes of the acceptors, so it knows a decision before any node does. What the nodes announce must match.
 */
export class AgreementChecker implements Checker {
  #ballots = new Map<number, Map<string, Ballot>>();

  constructor(readonly chain: TrueChain) {}

  sent(name: string, message: PeerMessage): Violation | null {
    if (message.type !== "accept" && message.type !== "accepted") return null;
    const ballot = this.#ballot(message.instanceNumber, message.proposalId);
    if (message.type === "accept") ballot.entry ??= message.value;
    else ballot.acceptors.add(name);
    return this.#count(message.instanceNumber, ballot);
  }

  /** Adds a decision that was saved but not announced, and counts a vote that was saved but not sent. */
  survived(name: string, state: NodeState): Violation | null {
    this.chain.learned(state.instanceNumber, state.snapshot);
    return this.saved(name, state);
  }

  /** Counts a saved vote, since a proposer need not send its own. */
  saved(name: string, { instanceNumber, acceptor: { acceptedId, acceptedValue } }: NodeState): Violation | null {
    if (acceptedId === null) return null;
    const ballot = this.#ballot(instanceNumber, acceptedId);
    ballot.entry ??= acceptedValue;
    ballot.acceptors.add(name);
    return this.#count(instanceNumber, ballot);
  }

  announced({ name }: Witness, effect: Effect): Violation | null {
    if (effect.kind !== "chosen") return null;
    const { instanceNumber, entry } = effect;
    // A proposer that votes last decides in the same step. It saves the decision, and its vote is neither saved nor sent.
    if (!effect.beforeSave && !this.chain.decisions.has(instanceNumber)) {
      const ballots = [...this.#ballots.get(instanceNumber)?.values() ?? []];
      ballots.findLast(({ proposer }) => proposer === name)?.acceptors.add(name);
    }
    // Count all ballots again, because the members of this instance may have become known only now.
    for (const ballot of this.#ballots.get(instanceNumber)?.values() ?? []) {
      const violation = this.#count(instanceNumber, ballot);
      if (violation !== null) return violation;
    }
    // A cluster of one sends nothing before it decides.
    if (this.chain.before(instanceNumber)?.members.members.length === 1 && !this.chain.decisions.has(instanceNumber)) {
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
    return getOrInsert(ballots, proposal, () => ({ proposal, proposer: id.node, entry: null, acceptors: new Set() }));
  }

  #count(instanceNumber: number, { proposal, entry, acceptors }: Ballot): Violation | null {
    const members = this.chain.before(instanceNumber)?.members.members;
    if (members === undefined || entry === null) return null;
    const voters = members.filter(({ name }) => acceptors.has(name));
    if (2 * voters.length <= members.length) return null;
    const before = this.chain.decisions.get(instanceNumber);
    const decision = { entry, proposal, acceptors: voters.map(({ name }) => name) };
    if (before === undefined) this.chain.decisions.set(instanceNumber, decision);
    if (before === undefined || textOf(before.entry) === textOf(entry)) return null;
    const message = `instance ${instanceNumber} is decided twice: ${describe(before)}, and ${describe(decision)}`;
    return { kind: "agreement", message };
  }
}

function describe({ entry, proposal, acceptors }: Decision): string {
  return `${acceptors.join(", ")} accepted ${JSON.stringify(describeEntry(entry))} under ${proposal}`;
}
