// The rules for every state. Each function returns the violation.
import type { Snapshot } from "../node/state/chain_state.ts";
import { describeEntry, type Entry } from "../node/entry.ts";
import type { Member } from "../node/membership/members.ts";
import type { PeerMessage } from "../node/messages.ts";
import { compareProposalIds, formatProposalId, type ProposalId } from "../paxos/proposal_id.ts";
import type { Bug } from "../sim/bugs/bug.ts";
import type { Violation } from "../sim/world/events.ts";
import { type Ballot, type Facts, isSame } from "./facts.ts";
import type { Bounds } from "./model.ts";
import { valueOf } from "./names.ts";

/** Returns the violation, unless a planted bug is known for a worse one, which the search should find. */
export function unlessTolerated(violation: Violation | null, bug: Bug | null): Violation | null {
  return violation !== null && bug !== null && !bug.kinds.includes(violation.kind) ? null : violation;
}

/** Agreement: no instance ever decides two values. */
export function twoValues([first, ...others]: readonly Ballot[]): Violation | null {
  const other = others.find(({ entry }) => entry !== first!.entry);
  if (other === undefined) return null;
  const message = `instance ${first!.instanceNumber} is decided twice: ${describe(first!)}, and ${describe(other)}`;
  return { kind: "agreement", message };
}

/** Exactly once: no update is chosen by two instances. Each value is proposed for one instance only. */
export function chosenTwice(
  { instanceNumber, entry }: Ballot,
  decisions: ReadonlyMap<number, Ballot>,
): Violation | null {
  const { updates }: Entry = JSON.parse(entry);
  const before = decisions.values().find((one) => one.entry === entry && one.instanceNumber !== instanceNumber);
  if (updates === undefined || before === undefined) return null;
  const message = `instances ${before.instanceNumber} and ${instanceNumber} have both chosen ${say(entry)}`;
  return { kind: "exactly-once", message };
}

/** A seat never goes back to a lost disk, because nobody could vote there. The memories of a node are numbered. */
export function deadMember(before: readonly Member[], after: readonly Member[]): Violation | null {
  const isDead = ({ name, memory }: Member) =>
    before.some((one) => one.name === name && one.memory !== null && memory !== null && one.memory > memory);
  const dead = after.find(isDead);
  if (dead === undefined) return null;
  return { kind: "liveness", message: `node ${dead.name} has its seat for ${dead.memory}, a disk that was lost` };
}

/** Validity: only a value that was proposed for an instance is chosen there. */
export function strangeValue({ instanceNumber, entry }: Ballot, { numbers }: Bounds): Violation | null {
  const { lease, updates }: Entry = JSON.parse(entry);
  const isWanted = updates === undefined
    ? lease !== undefined && lease.node in numbers
    : updates.every(({ value, session: [, memory] }) => value === valueOf(memory, instanceNumber));
  if (isWanted) return null;
  return {
    kind: "validity",
    message: `instance ${instanceNumber} chose ${say(entry)}, which nobody has wanted for it`,
  };
}

/** A proposal has one value everywhere. */
export function twoProposals(nodes: readonly Facts[]): Violation | null {
  const accepts = nodes.flatMap(({ accepts }) => accepts);
  for (const [index, { instanceNumber, id, entry }] of accepts.entries()) {
    const other = accepts.slice(0, index).find((one) => isSame(one, accepts[index]!) && one.entry !== entry);
    if (other === undefined) continue;
    const message = `proposal ${id} of instance ${instanceNumber} stands for two values, ${say(other.entry)} and ${
      say(entry)
    }`;
    return { kind: "proposals", message };
  }
  return null;
}

/** The chain: the state of a node follows from the decisions, and no node goes back. */
export function offChain(facts: Facts, chain: ReadonlyMap<number, string>): Violation | null {
  const { name, instanceNumber, snapshot, said, crashes } = facts;
  const broken = (message: string): Violation => ({ kind: "chain", message: `node ${name} ${message}` });
  if (instanceNumber < said) return broken(`has spoken of instance ${said} and is at ${instanceNumber}`);
  const expected = chain.get(instanceNumber);
  // A node with an empty disk starts before the chain.
  if (instanceNumber < Math.min(...chain.keys())) return null;
  // It may have voted, saved the decision, and crashed before it could tell anybody.
  if (expected === undefined) {
    return crashes > 0 ? null : broken(`is at instance ${instanceNumber}, beyond what is decided`);
  }
  if (snapshot === expected) return null;
  const [has, amounts] = [snapshot, expected].map((text) => JSON.stringify((JSON.parse(text) as Snapshot).machine));
  const what = has === amounts ? "other members or results of commands" : has;
  return broken(`has ${what} before instance ${instanceNumber}, but the chain amounts to ${amounts}`);
}

/** There is only one master at a time. */
export function twoMasters(nodes: readonly Facts[]): Violation | null {
  const [first, second] = nodes.filter(({ isMaster }) => isMaster);
  if (first === undefined || second === undefined) return null;
  return { kind: "mastership", message: `nodes ${first.name} and ${second.name} are master at one moment` };
}

/** A node only learns what is decided. */
export function judgeLearned(
  name: string,
  { instanceNumber, entry }: { readonly instanceNumber: number; readonly entry: Entry },
  decisions: ReadonlyMap<number, Ballot>,
): Violation | null {
  const decision = decisions.get(instanceNumber);
  const text = JSON.stringify(entry);
  if (decision?.entry === text) return null;
  const truth = decision === undefined ? "nothing is decided there" : describe(decision);
  return {
    kind: "agreement",
    message: `node ${name} says that instance ${instanceNumber} chose ${say(text)}, but ${truth}`,
  };
}

function describe({ acceptors, entry, id }: Ballot): string {
  return `${acceptors.join(", ")} accepted ${say(entry)} under ${id}`;
}

function say(entry: string): string {
  return JSON.stringify(describeEntry(JSON.parse(entry)));
}
/** An acceptor never breaks a promise, across crashes and instances. */
export function brokenPromise(
  name: string,
  before: readonly PeerMessage[],
  now: readonly PeerMessage[],
): Violation | null {
  let highest: ProposalId | null = highestAnswered(before);
  for (const message of now) {
    if (message.type !== "promise" && message.type !== "accepted") continue;
    if (compareProposalIds(message.proposalId, highest) < 0) {
      const [lower, then] = [formatProposalId(message.proposalId), formatProposalId(highest)];
      const verb = message.type === "promise" ? "promises" : "accepts";
      return {
        kind: "promises",
        message: `acceptor ${name} has answered to ${then} and now ${verb} ${lower}, which is lower`,
      };
    }
    highest = message.proposalId;
  }
  return null;
}

/** Returns the highest ID that these messages answer as an acceptor; `null` if there is none. */
function highestAnswered(messages: readonly PeerMessage[]): ProposalId | null {
  let highest: ProposalId | null = null;
  for (const message of messages) {
    const answers = message.type === "promise" || message.type === "accepted";
    if (answers && compareProposalIds(message.proposalId, highest) > 0) highest = message.proposalId;
  }
  return highest;
}
