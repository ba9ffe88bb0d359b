import { type ProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Chosen, PaxosInstance } from "../../paxos/instance/instance.ts";
import type { Decision, PromiseRecord } from "../../protocol/status_reports.ts";
import { describeEntry, type Entry } from "../../store/entry.ts";
import { describeApplied } from "../../store/entry_text.ts";
import type { UpdateResult } from "../../store/sessions.ts";

/** The parts of a node that `Decisions` uses. */
export interface DecidingNode {
  /** The node's name. */
  readonly name: string;
  /** The current instance. */
  readonly instanceNumber: number;
  /** The proposer, acceptor and learner of the current instance. */
  readonly paxos: PaxosInstance<Entry>;
  /** The members that decide the current instance. */
  readonly state: { readonly members: { readonly names: readonly string[] } };
  /** Whether the current proposal uses promises from an earlier instance. */
  readonly promisedEarlier: boolean;
}

/** How many decisions a node remembers. */
export const MAX_DECISIONS = 1024;

/** The length at which a description is cut, in characters. */
const MAX_TEXT = 200;
/** Maximum number of updates in a `text`. */
const MAX_UPDATES = 20;

/** The votes behind a decision, and the members of its instance. */
interface Votes extends Omit<Decision, "instanceNumber" | "text" | "description"> {
  readonly members: readonly string[];
}

/** How many of the last decisions to search for equal votes. */
const LOOK_BACK = 4;

/** Remembers how the last instances were decided, for `paxos explain`. */
export class Decisions {
  /** A ring buffer indexed by instance number. */
  readonly #kept: {
    readonly instanceNumber: number;
    readonly text: string;
    description: string | null;
    readonly votes: Votes;
  }[] = [];
  /** The promises behind the accepts that this node has sent in the current instance, by proposal number. */
  #ownPromises = new Map<number, Pick<Decision, "promises" | "promisedEarlier">>();

  /** `node` is the node that sees the decisions. */
  constructor(readonly node: DecidingNode) {}

  /** Returns how the instance was decided; `null` if this node has not seen it or has forgotten. */
  recall(instanceNumber: number): Decision | null {
    const kept = this.#find(instanceNumber);
    if (kept === undefined) return null;
    const { text, description, votes: { proposalId, acceptedBy, promises, promisedEarlier } } = kept;
    const texts = description === null ? { text } : { text, description };
    return { instanceNumber, proposalId, ...texts, acceptedBy: acceptedBy.toSorted(), promises, promisedEarlier };
  }

  /** Returns the members that decided the instance; `null` if this node does not remember it. */
  membersOf(instanceNumber: number): readonly string[] | null {
    return this.#find(instanceNumber)?.votes.members ?? null;
  }

  #find(instanceNumber: number) {
    const kept = this.#kept[instanceNumber % MAX_DECISIONS];
    return kept?.instanceNumber === instanceNumber ? kept : undefined;
  }

  /**
   * Records the promises behind an outgoing accept, which may still be chosen after the proposer has moved to a higher
   * ID.
   */
  proposed({ number }: ProposalId): void {
    const { paxos: { proposer }, promisedEarlier } = this.node;
    const promises: PromiseRecord[] = [];
    proposer.promises.forEach(({ acceptedId }, acceptor) => promises.push({ acceptor, acceptedId }));
    this.#ownPromises.set(number, { promises, promisedEarlier });
  }

  /** Records how the current instance was decided. Call it before the next instance begins. */
  record({ proposalId, value }: Chosen<Entry>): void {
    const { name, instanceNumber, paxos: { acceptor, learner }, state: { members } } = this.node;
    const hasVoted = sameProposalId(acceptor.acceptedId, proposalId);
    const own = proposalId.node === name ? this.#ownPromises.get(proposalId.number) : undefined;
    const acceptedBy = learner.acceptedBy(proposalId);
    // Its own vote may have gone to the proposer only.
    if (hasVoted && !acceptedBy.includes(name)) acceptedBy.push(name);
    const votes = this.#deduplicate({
      proposalId,
      acceptedBy,
      promises: own?.promises ?? null,
      promisedEarlier: own?.promisedEarlier ?? false,
      members: members.names,
    });
    const text = describe(value);
    this.#kept[instanceNumber % MAX_DECISIONS] = { instanceNumber, text, description: null, votes };
    if (this.#ownPromises.size > 0) this.#ownPromises = new Map();
  }

  /**
   * Adds to the record of the current instance the conditions of its updates, and which of them had no effect.
   *
   * @internal
   */
  applied(entry: Entry, results: readonly UpdateResult[]): void {
    const kept = this.#find(this.node.instanceNumber);
    if (kept === undefined) return;
    const description = describeApplied(entry, results, MAX_TEXT);
    if (description !== kept.text) kept.description = description;
  }

  /**
   * Reuses an equal recent record. Under a master most are equal, and copies would lengthen garbage collection pauses.
   */
  #deduplicate(votes: Votes): Votes {
    for (let back = 1; back <= LOOK_BACK; back++) {
      const earlier = this.#find(this.node.instanceNumber - back)?.votes;
      if (earlier !== undefined && areEqual(earlier, votes)) return earlier;
    }
    return votes;
  }
}

function areEqual(a: Votes, b: Votes): boolean {
  // Promises that were given earlier for the same ID are the same.
  const haveEqualPromises = a.promises === b.promises || (a.promisedEarlier && b.promisedEarlier);
  return haveEqualPromises && a.members === b.members && sameProposalId(a.proposalId, b.proposalId) &&
    a.acceptedBy.length === b.acceptedBy.length && a.acceptedBy.every((name) => b.acceptedBy.includes(name));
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
  // A slice would keep the whole text in memory, and `join` copies it.
  return [text.slice(0, MAX_TEXT).toWellFormed(), "..."].join("");
}
