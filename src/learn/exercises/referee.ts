import {
  compareProposalIds,
  formatProposalId,
  type ProposalId,
  sameProposalId,
} from "../../paxos/instance/proposal_id.ts";
import type { Miscount } from "./counter.ts";
import type { Entry, ExerciseChain } from "./exercise_chain.ts";
import type { Message, Problem, RunEvent } from "./run.ts";
import { describeEntry, describeNodes, describeVote } from "./wording.ts";

interface Proposal {
  readonly id: ProposalId;
  readonly value: Entry;
  readonly voters: Set<string>;
}

/**
 * Checks safety from the messages that the nodes send, so it does not trust what they remember. A wrong step does not
 * end the run, because the two chosen values that it may lead to explain why the rule exists.
 */
export class Referee {
  violation: Problem | null = null;
  wrongStep: Problem | null = null;
  /** The proposal that first had a quorum, by instance. */
  readonly chosen: Map<number, Proposal> = new Map();
  /** By instance and ID. */
  readonly #proposals = new Map<string, Proposal>();
  /** The last vote, by instance and acceptor. */
  readonly #votes = new Map<string, Proposal>();
  /** The highest ID that each acceptor has promised or accepted. */
  readonly #highest = new Map<string, ProposalId>();
  /** The acceptors that have ever promised each ID. */
  readonly #promisers = new Map<string, Set<string>>();
  /**
   * The node object that prepared each ID. A restart creates a new object, so this reveals an ID from before a restart.
   */
  readonly #preparers = new Map<string, ExerciseChain>();

  /** Call this for each message that a node sends, also to itself. */
  sent(node: ExerciseChain, message: Message, event: RunEvent): void {
    const blame = (text: string | null) => {
      if (text !== null) this.wrongStep ??= { text, causes: [event.index], untilMs: event.atMs, isHarmless: true };
    };
    if (message.type === "prepare") this.#preparers.set(formatProposalId(message.proposalId), node);
    if (message.type === "promise") blame(this.#promised(node.name, message));
    if (message.type === "accept") blame(this.#proposed(node, message, event));
    if (message.type !== "accepted") return;
    const proposal = this.#proposals.get(`${message.instanceNumber} ${formatProposalId(message.proposalId)}`);
    blame(this.#voted(node.name, message, proposal));
    if (proposal === undefined || proposal.voters.has(node.name)) return;
    if (proposal.voters.add(node.name).size === node.quorumSize) this.#choose(message.instanceNumber, proposal, event);
  }

  /** Call this when a node has moved to another instance. */
  advanced({ name, instanceNumber, state }: ExerciseChain, event: RunEvent): void {
    const held = state.save().at(-1) ?? null;
    const chosen = this.chosen.get(instanceNumber - 1);
    if (chosen !== undefined && isSame(held, chosen.value)) return;
    this.violate(
      `${name} moved past instance ${instanceNumber - 1} with ${held === null ? "no entry" : describeEntry(held)}, ` +
        `but that instance has chosen ${chosen === undefined ? "nothing" : describeEntry(chosen.value)}.`,
      event,
    );
  }

  /** Blames the replies that the node of the last event has counted. */
  miscounted({ message, type }: Miscount, events: readonly RunEvent[]): void {
    const last = events.at(-1)!;
    const counted = events.filter((event) =>
      event.kind === "message" && !event.isLost && event.node === last.node && event.message.type === type &&
      event.message.instanceNumber === last.instanceNumber
    );
    this.violate(`${message}.`, last, { causes: [...counted, last].map(({ index }) => index) });
  }

  /** Records the first violation, with the wrong step that preceded it. */
  violate(text: string, event: RunEvent, more: Partial<Problem> = {}): void {
    const { wrongStep } = this;
    this.violation ??= {
      text: wrongStep === null ? text : `${wrongStep.text} ${text}`,
      causes: [...wrongStep?.causes ?? [], event.index],
      ...more,
    };
  }

  #promised(name: string, promise: Message & { type: "promise" }): string | null {
    const id = formatProposalId(promise.proposalId);
    this.#promisers.set(id, (this.#promisers.get(id) ?? new Set<string>()).add(name));
    this.#raiseHighestId(name, promise.proposalId);
    const vote = this.#votes.get(`${promise.instanceNumber} ${name}`);
    const truth = { acceptedId: vote?.id ?? null, acceptedValue: vote?.value ?? null };
    const isTrue = sameProposalId(promise.acceptedId, truth.acceptedId) &&
      isSame(promise.acceptedValue, truth.acceptedValue);
    if (isTrue) return null;
    return `${name}'s promise of ${id} reported ${describeVote(promise)}, but the truth was ${describeVote(truth)}.`;
  }

  #proposed(node: ExerciseChain, accept: Message & { type: "accept" }, event: RunEvent): string | null {
    const { name, paxos, quorumSize } = node;
    const { proposalId, value, instanceNumber } = accept;
    const id = formatProposalId(proposalId);
    const said = `${name} proposed ${describeEntry(value)} under ${id}`;
    const earlier = this.#proposals.get(`${instanceNumber} ${id}`);
    if (earlier !== undefined && isSame(earlier.value, value)) return null;
    this.#proposals.set(`${instanceNumber} ${id}`, { id: proposalId, value, voters: new Set() });
    if (earlier !== undefined) return `${said}, which already stood for ${describeEntry(earlier.value)}.`;
    if ((this.#promisers.get(id)?.size ?? 0) < quorumSize) return `${said}, an ID that no quorum had promised.`;
    // Report an ID from before a restart directly. The simulated disk saves at once, so no run could show the harm of
    // reusing it.
    if (proposalId.node === name && this.#preparers.get(id) !== node) {
      return `${said}, an ID from before its restart. An accept leaves before its sender has saved it, ` +
        `so ${name} cannot know whether that ID already stands for another value.`;
    }
    const [highest] = [...paxos.proposer.promises.values()].sort((a, b) =>
      compareProposalIds(b.acceptedId, a.acceptedId)
    );
    if (!highest?.acceptedId) return null;
    if (!isSame(highest.acceptedValue, value)) {
      return `${said}, although a promise had reported ${describeVote(highest)}.`;
    }
    // End the run with a violation. Otherwise the same value would be chosen in one instance after another, up to the
    // event limit.
    if (this.wrongStep === null && !this.#proposals.has(`${instanceNumber} ${formatProposalId(highest.acceptedId)}`)) {
      const text = `${said} in instance ${instanceNumber}, because a promise reported ${describeVote(highest)}. ` +
        "Nobody cast that vote in this instance.";
      this.violate(text, event, { hint: "What a promise reported belongs to the instance in which it was given." });
    }
    return null;
  }

  #voted(name: string, vote: Message & { type: "accepted" }, proposal: Proposal | undefined): string | null {
    const id = formatProposalId(vote.proposalId);
    if (proposal === undefined) return `${name} accepted ${id}, under which nothing was proposed.`;
    this.#votes.set(`${vote.instanceNumber} ${name}`, proposal);
    const highest = this.#raiseHighestId(name, vote.proposalId);
    if (sameProposalId(highest, vote.proposalId)) return null;
    return `${name} accepted ${id} after it had promised or accepted the higher ${formatProposalId(highest)}.`;
  }

  #choose(instanceNumber: number, proposal: Proposal, event: RunEvent): void {
    const first = this.chosen.get(instanceNumber);
    if (first !== undefined && isSame(first.value, proposal.value)) return;
    event.notes.push({ text: `${describeEntry(proposal.value)} is now chosen` });
    if (first === undefined) return void this.chosen.set(instanceNumber, proposal);
    const text = `Instance ${instanceNumber} chose two values: ${tally(first)}, and ${tally(proposal)}.`;
    this.violate(text, event, { hasTwoValues: true });
  }

  #raiseHighestId(name: string, id: ProposalId): ProposalId {
    if (compareProposalIds(id, this.#highest.get(name) ?? null) > 0) this.#highest.set(name, id);
    return this.#highest.get(name)!;
  }
}

function tally({ id, value, voters }: Proposal): string {
  return `${describeNodes(voters)} accepted ${describeEntry(value)} under ${formatProposalId(id)}`;
}

function isSame(a: Entry | null, b: Entry | null): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
