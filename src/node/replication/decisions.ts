import { type ProposalId, sameProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Chosen } from "../../paxos/instance/instance.ts";
import type { Decision, PromiseRecord } from "../../protocol/status_reports.ts";
import { describeApplied, describeEntry } from "../../store/entry_text.ts";
import type { Entry } from "../../store/entry.ts";
import type { OperationResult } from "../../store/operations.ts";
import type { Context } from "../context.ts";
import { entryJson } from "../../protocol/wire/datagram.ts";

/** How many decisions a node remembers. */
export const MAX_DECISIONS = 1024;

/** The length at which a description is cut, in characters. */
const MAX_TEXT = 200;
/** Maximum number of updates in a `text`. */
const MAX_UPDATES = 20;

/** The largest entry that is kept until somebody asks for its texts, as JSON. A larger one is described at once. */
const MAX_KEPT_LENGTH = 2000;

type Texts = Pick<Decision, "text" | "description">;
type Promises = Pick<Decision, "promises" | "promisedEarlier">;

const NO_PROMISES: Promises = { promises: null, promisedEarlier: false };

interface Kept {
  readonly instanceNumber: number;
  readonly members: readonly string[];
  readonly proposalId: ProposalId;
  readonly acceptedBy: readonly string[];
  readonly promises: Promises;
  content: Texts | { readonly entry: Entry; readonly results: readonly OperationResult[] };
}

/** Remembers how the last instances were decided, for `paxos explain`. */
export class Decisions {
  /** A ring buffer indexed by instance number. */
  readonly #kept: Kept[] = [];
  /** The promises behind the accepts that this node has sent in the current instance, with their proposal numbers. */
  #ownPromises: (Promises & { readonly number: number })[] = [];

  constructor(readonly node: Context) {}

  /** Returns how the instance was decided; `null` if this node has not seen it or has forgotten. */
  recall(instanceNumber: number): Decision | null {
    const kept = this.#find(instanceNumber);
    if (kept === undefined) return null;
    const { proposalId, acceptedBy, content, promises: { promises, promisedEarlier } } = kept;
    const texts = "entry" in content ? textsOf(content.entry, content.results) : content;
    return { instanceNumber, proposalId, ...texts, acceptedBy: acceptedBy.toSorted(), promises, promisedEarlier };
  }

  /** Returns the members that decided the instance; `null` if this node does not remember it. */
  membersOf(instanceNumber: number): readonly string[] | null {
    return this.#find(instanceNumber)?.members ?? null;
  }

  #find(instanceNumber: number): Kept | undefined {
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
    for (const [acceptor, { acceptedId }] of proposer.promises) promises.push({ acceptor, acceptedId });
    this.#ownPromises.push({ number, promises, promisedEarlier });
  }

  /** Records how the current instance was decided. Call it before the next instance begins. */
  record({ proposalId, value: entry }: Chosen<Entry>): void {
    const { name, instanceNumber, paxos: { acceptor, learner }, state: { members: { names: members } } } = this.node;
    const acceptedBy = learner.acceptedBy(proposalId);
    // Its own vote may have gone to the proposer only.
    if (sameProposalId(acceptor.acceptedId, proposalId) && !acceptedBy.includes(name)) acceptedBy.push(name);
    const own = proposalId.node === name && this.#ownPromises.findLast(({ number }) => number === proposalId.number);
    const promises = own || NO_PROMISES;
    const content = { entry, results: [] };
    this.#kept[instanceNumber % MAX_DECISIONS] = { instanceNumber, members, proposalId, acceptedBy, promises, content };
    this.#ownPromises = [];
  }

  /** Adds the results to the record of the current instance. They show which updates had no effect. */
  applied(entry: Entry, results: readonly OperationResult[]): void {
    const kept = this.#find(this.node.instanceNumber);
    if (kept === undefined) return;
    kept.content = entryJson(entry).length > MAX_KEPT_LENGTH ? textsOf(entry, results) : { entry, results };
  }
}

function textsOf(entry: Entry, results: readonly OperationResult[]): Texts {
  const text = describe(entry);
  const description = describeApplied(entry, results, MAX_TEXT);
  return description === text ? { text } : { text, description };
}

/** Describes the entry without building a long text first. */
function describe(entry: Entry): string {
  const { operations = [] } = entry;
  let count = 0;
  for (let length = 0; count < Math.min(operations.length, MAX_UPDATES) && length <= MAX_TEXT; count++) {
    const operation = operations[count]!;
    const item = operation.kind === "commit" ? operation.call : operation;
    length += ("text" in item ? item.text : "value" in item ? item.value : null)?.length ?? 0;
  }
  const isWhole = count === operations.length;
  const text = describeEntry(isWhole ? entry : { ...entry, operations: operations.slice(0, count) });
  if (text.length <= MAX_TEXT && isWhole) return text;
  // A slice would keep the whole text in memory, and `join` copies it.
  return [text.slice(0, MAX_TEXT).toWellFormed(), "..."].join("");
}
