import { type ProposalId, sameProposalId } from "../paxos/proposal_id.ts";
import type { Chosen, PaxosInstance } from "../paxos/instance.ts";
import { describeEntry, type Entry } from "./entry.ts";

/** What is needed of a node to explain its decisions. */
export interface DecidingNode {
  /** Its name. */
  readonly name: string;
  /** The current instance. */
  readonly instanceNumber: number;
  /** The roles of the current instance. */
  readonly paxos: PaxosInstance<Entry>;
  /** The members that decide the current instance. */
  readonly state: { readonly members: { readonly names: readonly string[] } };
  /** Whether the current proposal uses promises from an earlier instance. */
  readonly promisedEarlier: boolean;
}

/** A promise, as far as it matters for the value. */
export interface PromiseRecord {
  /** The acceptor that promised. */
  readonly acceptor: string;
  /** The highest proposal it had accepted in this instance before. */
  readonly acceptedId: ProposalId | null;
}

/** How an instance was decided, as seen by one node. */
export interface Decision {
  /** The instance. */
  readonly instanceNumber: number;
  /** The proposal that was chosen. */
  readonly proposalId: ProposalId;
  /** A description of the entry. Long ones are cut off. */
  readonly text: string;
  /** The acceptors whose votes this node had seen when it learned the decision. Perhaps only the proposer has seen a quorum. */
  readonly acceptedBy: readonly string[];
  /** The promises behind the proposal; `null` on nodes that did not make it. */
  readonly promises: readonly PromiseRecord[] | null;
  /** Whether the promises come from an earlier instance. A master asks only once. */
  readonly promisedEarlier: boolean;
}

/** How many decisions a node remembers. */
export const MAX_DECISIONS = 1024;

/** The longest description kept, in characters, and the number of updates in it. */
const [MAX_TEXT, MAX_UPDATES] = [200, 20];

/** Remembers how the last instances were decided, for `paxos explain`. */
export class Decisions {
  /** A ring, by the number of the instance. */
  readonly #kept: { readonly decision: Decision; readonly members: readonly string[] }[] = [];
  /** The promises behind the accepts that this node has sent in the current instance, by proposal number. */
  #own = new Map<number, Pick<Decision, "promises" | "promisedEarlier">>();

  /** `node` is the node that sees the decisions. */
  constructor(readonly node: DecidingNode) {}

  /** Returns how the instance was decided; `null` if this node has not seen it or has forgotten. */
  recall(instanceNumber: number): Decision | null {
    return this.#find(instanceNumber)?.decision ?? null;
  }

  /** Returns the members that decided the instance; `null` if this node does not remember it. */
  membersOf(instanceNumber: number): readonly string[] | null {
    return this.#find(instanceNumber)?.members ?? null;
  }

  #find(instanceNumber: number) {
    const kept = this.#kept[instanceNumber % MAX_DECISIONS];
    return kept?.decision.instanceNumber === instanceNumber ? kept : undefined;
  }

  /** Call this when an accept leaves. It may win even if the node has moved on to another ID by then. */
  proposed({ number }: ProposalId): void {
    const { paxos: { proposer }, promisedEarlier } = this.node;
    const promises = [...proposer.promises].map(([acceptor, { acceptedId }]) => ({ acceptor, acceptedId }));
    this.#own.set(number, { promises, promisedEarlier });
  }

  /** Records how the current instance was decided. Call it before the next instance begins. */
  record({ proposalId, value }: Chosen<Entry>): void {
    const { name, instanceNumber, paxos: { acceptor, learner }, state: { members } } = this.node;
    const hasVoted = sameProposalId(acceptor.acceptedId, proposalId);
    const own = proposalId.node === name ? this.#own.get(proposalId.number) : undefined;
    const acceptedBy = [...learner.acceptedBy(proposalId)];
    // Its own vote may have gone to the proposer only.
    if (hasVoted && !acceptedBy.includes(name)) acceptedBy.push(name);
    const decision = {
      instanceNumber,
      proposalId,
      text: describe(value),
      acceptedBy: acceptedBy.sort(),
      promises: own?.promises ?? null,
      promisedEarlier: own?.promisedEarlier ?? false,
    };
    this.#kept[instanceNumber % MAX_DECISIONS] = { decision, members: members.names };
    if (this.#own.size > 0) this.#own = new Map();
  }
}

/** Describes the entry without building a long text first. */
function describe(entry: Entry): string {
  const { updates = [] } = entry;
  let count = 0;
  for (let length = 0; count < Math.min(updates.length, MAX_UPDATES) && length <= MAX_TEXT; count++) {
    length += updates[count]!.value?.length ?? 0;
  }
  const text = describeEntry(count === updates.length ? entry : { ...entry, updates: updates.slice(0, count) });
  if (text.length <= MAX_TEXT && count === updates.length) return text;
  // A slice would keep the whole text in memory, so copy it.
  return JSON.parse(JSON.stringify(`${text.slice(0, MAX_TEXT).toWellFormed()}...`));
}
