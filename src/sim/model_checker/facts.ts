// A host's observable history. Invariants are checked against these facts only, so verdicts can be cached.
import type { PeerMessage } from "../../protocol/messages.ts";
import type { NodeState } from "../../node/node_state.ts";
import { formatProposalId, type ProposalId } from "../../paxos/instance/proposal_id.ts";
import type { Violation } from "../world/events.ts";
import type { HostState } from "./host_state.ts";

/** A proposal in an instance. */
export interface Attempt {
  readonly clusterId: string | undefined;
  readonly instanceNumber: number;
  /** The formatted proposal ID. */
  readonly id: string;
  readonly proposer: string;
}

/** A proposal with its value, taken from an accept message. */
export interface Proposal extends Attempt {
  /** The proposed entry, as JSON. */
  readonly entry: string;
}

export interface Ballot extends Proposal {
  readonly acceptors: readonly string[];
}

/** The part of a host's history that its sent messages do not show. */
export interface HostHistory {
  readonly crashes: number;
  /** The number of lost disks. */
  readonly losses: number;
  /** The node's votes for its own proposals, which it may save without sending. */
  readonly ownVotes: readonly Attempt[];
  /** The entries of instance 0 that the node has applied, as JSON. Nobody votes for those. */
  readonly created: readonly string[];
}

/** Everything the invariants need to know about one host. */
export interface Facts extends HostHistory {
  readonly name: string;
  readonly clusterId: string | undefined;
  readonly instanceNumber: number;
  /** The node's chain state before its current instance, as JSON. */
  readonly snapshot: string;
  /** The highest instance in any sent message other than an accept; 0 after a disk loss. */
  readonly highestSentInstance: number;
  /** Whether the node believes that it is master. */
  readonly isMaster: boolean;
  readonly prepared: readonly Attempt[];
  readonly accepts: readonly Proposal[];
  readonly votes: readonly Attempt[];
}

/** The result of checking the invariants against the facts of all hosts. */
export interface Verdict {
  /** All accepted proposals. */
  readonly ballots: readonly Ballot[];
  /** For each instance of each cluster, the first proposal that a majority has accepted. */
  readonly decisions: readonly Ballot[];
  readonly violation: Violation | null;
}

/** Derives a host's facts from its state and all messages it has sent. */
export function factsOf(
  name: string,
  { node: { instanceNumber, snapshot }, lease }: HostState,
  messages: readonly PeerMessage[],
  history: HostHistory,
): Facts {
  // An accept may be sent before the save, so a crash may legitimately return the node to an earlier instance.
  const highestSentInstance = messages.map((one) =>
    "instanceNumber" in one && one.type !== "accept" ? one.instanceNumber : 0
  );
  const accepts = messages.filter((one) => one.type === "accept");
  return {
    name,
    clusterId: snapshot.clusterId,
    instanceNumber,
    snapshot: JSON.stringify(snapshot),
    highestSentInstance: history.losses > 0 ? 0 : Math.max(0, ...highestSentInstance),
    ...history,
    isMaster: lease !== null && lease.masterUntilMs > 0,
    prepared: unique(messages.filter(({ type }) => type === "prepare").map(attemptOf)),
    accepts: unique(accepts.map((one) => ({ ...attemptOf(one), entry: JSON.stringify(one.value) }))),
    votes: unique([...messages.filter(({ type }) => type === "accepted").map(attemptOf), ...history.ownVotes]),
  };
}

export function isSameProposal(a: Attempt, b: Attempt): boolean {
  return a.clusterId === b.clusterId && a.instanceNumber === b.instanceNumber && a.id === b.id;
}

/** Returns the node's unsent votes for its own proposals: the `earlier` ones plus the one on its disk. */
export function ownVotes(
  name: string,
  disk: string,
  earlier: readonly Attempt[],
  messages: readonly PeerMessage[],
): readonly Attempt[] {
  const { instanceNumber, snapshot: { clusterId }, acceptor: { acceptedId } } = JSON.parse(disk) as NodeState;
  const saved = { clusterId, instanceNumber, id: formatProposalId(acceptedId), proposer: name };
  const votes = acceptedId?.node === name ? unique([...earlier, saved]) : earlier;
  const sent = messages.filter(({ type }) => type === "accepted").map(attemptOf);
  return votes.filter((vote) => !sent.some((one) => isSameProposal(one, vote)));
}

function attemptOf(message: PeerMessage): Attempt {
  const { instanceNumber, proposalId } = message as Extract<PeerMessage, { proposalId: ProposalId }>;
  return { clusterId: message.clusterId, instanceNumber, id: formatProposalId(proposalId), proposer: proposalId.node };
}

/** Sorts and deduplicates, since a broadcast appears once per recipient. */
function unique<T>(list: readonly T[]): T[] {
  const texts = new Map(list.map((one) => [JSON.stringify(one), one]));
  return [...texts.keys()].sort().map((text) => texts.get(text)!);
}
