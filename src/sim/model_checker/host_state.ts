// A host's state as plain data, normalized so that equivalent states compare equal.
import type { LeaseState } from "../../node/strategies/lease/lease.ts";
import type { Leasing } from "../../node/strategies/lease/master_lease.ts";
import { ChainState } from "../../store/chain_state.ts";
import type { Entry } from "../../store/entry.ts";
import { type MemberChange, Members } from "../../store/members.ts";
import type { NodeState } from "../../node/node_state.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { InstanceState, PaxosInstance } from "../../paxos/instance/instance.ts";
import type { ProposalId } from "../../paxos/instance/proposal_id.ts";
import { WINDOW_MS } from "./names.ts";

export interface HostState {
  /** The state that the node would save. */
  readonly node: NodeState;
  /** The proposer, acceptor and learner of the current instance. */
  readonly paxos: InstanceState<Entry>;
  /** Membership changes waiting to be proposed. */
  readonly changes: readonly MemberChange[];
  /** The proposal that decided the previous instance, if the node knows it. */
  readonly decidedId: ProposalId | null;
  /** Lease state with times relative to now; `null` in models without leases. */
  readonly lease: LeaseState | null;
  readonly disk: string;
}

export function emptyState(founders: ReadonlyMap<string, string>, storageId: string): NodeState {
  const snapshot = new ChainState(new Members(founders)).save();
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  return { memory: storageId, wasMember: false, instanceNumber: 0, snapshot, acceptor, leaseWindowMs: 0 };
}

export function stateOf(node: ReplicatedValue, disk: string, nowMs: number): HostState {
  const lease = isMasterNode(node) ? node.lease : null;
  return {
    node: node.save(),
    paxos: normalizeRoles(node.paxos, node.state.members.names),
    changes:
      node.replication.proposals.nextEntry(node.state.members)?.members?.toSorted((a, b) => a.name < b.name ? -1 : 1) ??
        [],
    decidedId: node.decidedId,
    lease: lease && normalizeLease(shiftTimes(lease.save(), -nowMs), node.instanceNumber),
    disk,
  };
}

/** Puts a started node into this state. */
export function resume(
  node: ReplicatedValue,
  { node: state, paxos, changes, decidedId, lease }: HostState,
  nowMs: number,
): void {
  const saved = node.state.save();
  // The effect loop compares snapshots by identity.
  const isSaved = JSON.stringify(saved) === JSON.stringify(state.snapshot);
  node.restore(isSaved ? { ...state, snapshot: saved } : state);
  // The proposer may continue only with the same members.
  node.advance(state.instanceNumber);
  node.paxos.restore(paxos);
  for (const change of changes) node.replication.proposals.addChange(change);
  node.decidedId = decidedId;
  if (isMasterNode(node)) node.lease.restore(shiftTimes(lease!, nowMs));
}

/** Returns the state after this much time without inputs. */
export function advanceTime(state: HostState, ms: number): HostState {
  const { lease, node: { instanceNumber } } = state;
  return { ...state, lease: lease && normalizeLease(shiftTimes(lease, -ms), instanceNumber) };
}

/**
 * Normalizes the Paxos roles. Once the accept is sent, the proposed value is irrelevant, and of the promises only
 * whether they formed a quorum matters. Once a value is chosen, the votes are irrelevant.
 */
function normalizeRoles(
  { proposer, acceptor, learner }: PaxosInstance<Entry>,
  names: readonly string[],
): InstanceState<Entry> {
  const { promises, accept, proposalId, ...rest } = proposer.save();
  const blank = { type: "promise", proposalId: proposalId!, acceptedId: null, acceptedValue: null } as const;
  const placeholders = names.slice(0, proposer.leading ? proposer.quorumSize : 0).map((name) => [name, blank] as const);
  const { chosenId, votes } = learner.save();
  return {
    proposer: {
      ...rest,
      ...(accept !== null && { proposedValue: null }),
      accept,
      proposalId,
      promises: accept === null ? sortedByName(promises) : placeholders,
    },
    acceptor: acceptor.save(),
    learner: { chosenId, votes: chosenId === null ? sortedByName(votes) : [] },
  };
}

function sortedByName<T>(byName: readonly (readonly [name: string, T])[]): (readonly [name: string, T])[] {
  return byName.toSorted(([a], [b]) => a < b ? -1 : 1);
}

function isMasterNode(node: ReplicatedValue): node is ReplicatedValue & Leasing {
  return "lease" in node;
}

function shiftTimes({ known, origin, ...deadlines }: LeaseState, byMs: number): LeaseState {
  return {
    known: known && { ...known, untilMs: known.untilMs + byMs },
    origin: origin && { ...origin, atMs: origin.atMs + byMs },
    waitUntilMs: deadlines.waitUntilMs + byMs,
    masterUntilMs: deadlines.masterUntilMs + byMs,
    renewFromMs: deadlines.renewFromMs + byMs,
  };
}

/** Collapses expired deadlines to one value, since it does not matter when they expired. */
function normalizeLease(state: LeaseState, instanceNumber: number): LeaseState {
  const { known, origin } = state;
  const ahead = (ms: number): number => ms > 0 ? ms : -Infinity;
  return {
    known: known !== null && known.untilMs > 0 ? known : null,
    // A grant only makes a node master in its own instance.
    origin: origin?.instanceNumber === instanceNumber ? { ...origin, atMs: Math.max(origin.atMs, -WINDOW_MS) } : null,
    waitUntilMs: ahead(state.waitUntilMs),
    masterUntilMs: ahead(state.masterUntilMs),
    renewFromMs: ahead(state.renewFromMs),
  };
}
