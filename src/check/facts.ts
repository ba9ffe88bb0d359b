// What a machine has revealed so far. The properties depend only on this.
import type { PeerMessage } from "../node/messages.ts";
import type { NodeState } from "../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../paxos/proposal_id.ts";
import type { Violation } from "../sim/world/events.ts";
import type { MachineState } from "./machine_state.ts";

/** A proposal in an instance. */
export interface Attempt {
  readonly instanceNumber: number;
  /** The proposal ID, in words. */
  readonly id: string;
  readonly proposer: string;
}

/** A sent accept. */
export interface Proposal extends Attempt {
  /** The proposed entry, as JSON. */
  readonly entry: string;
}

/** A proposal and its acceptors. */
export interface Ballot extends Proposal {
  /** The nodes that have accepted it. */
  readonly acceptors: readonly string[];
}

/** The history of a machine. */
export interface Past {
  readonly crashes: number;
  /** The number of lost disks. */
  readonly losses: number;
  /** Its votes for its own proposals, which it need not send. */
  readonly ownVotes: readonly Attempt[];
}

/** What a machine has revealed. */
export interface Facts extends Past {
  /** Its node. */
  readonly name: string;
  /** Its current instance. */
  readonly instanceNumber: number;
  /** The result of the chain before it, according to the node, as JSON. */
  readonly snapshot: string;
  /** The highest instance that its messages mention, except for accepts; 0 after a lost disk. */
  readonly said: number;
  /** Whether its seat is open, as far as it knows. */
  readonly hasOpenSeat: boolean;
  /** Whether it believes that it is master. */
  readonly isMaster: boolean;
  readonly prepared: readonly Attempt[];
  readonly accepts: readonly Proposal[];
  readonly votes: readonly Attempt[];
}

/** The result for one combination of revealed facts. */
export interface Verdict {
  /** All accepted proposals. */
  readonly ballots: readonly Ballot[];
  /** The proposals accepted by a majority, by instance. */
  readonly decisions: ReadonlyMap<number, Ballot>;
  /** The violation; `null` if there is none. */
  readonly violation: Violation | null;
}

/** Returns what a machine in this state has revealed by these messages. */
export function factsOf(
  name: string,
  { node: { instanceNumber, snapshot }, lease }: MachineState,
  messages: readonly PeerMessage[],
  past: Past,
): Facts {
  // An accept may leave before the save. It only shows that the earlier instances are decided.
  const said = messages.map((one) => "instanceNumber" in one && one.type !== "accept" ? one.instanceNumber : 0);
  return {
    name,
    instanceNumber,
    snapshot: JSON.stringify(snapshot),
    said: past.losses > 0 ? 0 : Math.max(0, ...said),
    hasOpenSeat: snapshot.members.members.some((member) => member.name === name && member.memory === null),
    ...past,
    isMaster: lease !== null && lease.masterUntilMs > 0,
    prepared: unique(messages.filter(({ type }) => type === "prepare").map(attemptOf)),
    accepts: unique(
      messages.filter((one) => one.type === "accept").map((one) => ({
        ...attemptOf(one),
        entry: JSON.stringify(one.value),
      })),
    ),
    votes: unique([...messages.filter(({ type }) => type === "accepted").map(attemptOf), ...past.ownVotes]),
  };
}

/** Returns whether both belong to the same proposal. */
export function isSame(a: Attempt, b: Attempt): boolean {
  return a.instanceNumber === b.instanceNumber && a.id === b.id;
}

/** Adds the vote on the disk to earlier ones, if it is for a proposal of the node itself. Leaves out what it has sent. */
export function ownVotes(
  name: string,
  disk: string,
  earlier: readonly Attempt[],
  messages: readonly PeerMessage[],
): readonly Attempt[] {
  const { instanceNumber, acceptor: { acceptedId } } = JSON.parse(disk) as NodeState;
  const saved = { instanceNumber, id: formatProposalId(acceptedId), proposer: name };
  const votes = acceptedId?.node === name ? unique([...earlier, saved]) : earlier;
  const sent = messages.filter(({ type }) => type === "accepted").map(attemptOf);
  return votes.filter((vote) => !sent.some((one) => isSame(one, vote)));
}

function attemptOf(message: PeerMessage): Attempt {
  const { instanceNumber, proposalId } = message as Extract<PeerMessage, { proposalId: ProposalId }>;
  return { instanceNumber, id: formatProposalId(proposalId), proposer: proposalId.node };
}

/** A message to all nodes is the same for each of them. */
function unique<T>(list: readonly T[]): T[] {
  const texts = new Map(list.map((one) => [JSON.stringify(one), one]));
  return [...texts.keys()].sort().map((text) => texts.get(text)!);
}
