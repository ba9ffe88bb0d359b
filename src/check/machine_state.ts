// The state of a machine as plain data. Irrelevant details are left out, so that equivalent states are equal.
import type { LeaseState } from "../strategies/lease/lease.ts";
import type { Leasing } from "../strategies/lease/master_lease.ts";
import { ChainState } from "../node/state/chain_state.ts";
import type { Entry } from "../node/entry.ts";
import { type MemberChange, Members, OPEN_SEAT } from "../node/membership/members.ts";
import type { NodeState } from "../node/node_state.ts";
import type { ReplicatedValue } from "../service/replicated_value.ts";
import { Sessions } from "../node/state/sessions.ts";
import { Values } from "../node/state/values.ts";
import type { InstanceState, PaxosInstance } from "../paxos/instance.ts";
import type { ProposalId } from "../paxos/proposal_id.ts";
import { WINDOW_MS } from "./names.ts";

/** The state of a machine, in memory and on disk. */
export interface MachineState {
  /** The state that the node would save. */
  readonly node: NodeState;
  /** The roles of its current instance. */
  readonly paxos: InstanceState<Entry>;
  /** The member changes that it wants. */
  readonly changes: readonly MemberChange[];
  /** Whether it has taken an open seat. With up to three founders, one answer is enough for that. */
  readonly isCleared: boolean;
  /** The proposal that decided the previous instance, if the node knows it. */
  readonly decidedId: ProposalId | null;
  /** What it knows about the lease, with times relative to now, in milliseconds; `null` without leases. */
  readonly lease: LeaseState | null;
  /** The content of the disk. */
  readonly disk: string;
}

/** Returns the state of a node with an empty disk. */
export function emptyState(founders: ReadonlyMap<string, string>, memory: string): NodeState {
  const snapshot = new ChainState(new Members(founders), new Sessions(new Values())).save();
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  return { memory, wasMember: false, instanceNumber: 0, snapshot, acceptor, leaseWindowMs: 0 };
}

export function stateOf(node: ReplicatedValue, disk: string, nowMs: number): MachineState {
  const { name, seat, state: { members } } = node;
  const lease = isMasterNode(node) ? node.lease : null;
  return {
    node: node.save(),
    paxos: rolesOf(node.paxos, node.state.members.names),
    changes: node.proposals.nextEntry(node.state.members)?.members?.toSorted((a, b) => a.name < b.name ? -1 : 1) ?? [],
    // It does not matter once the seat is taken.
    isCleared: members.seatOf(name) === OPEN_SEAT && seat.isCleared,
    decidedId: node.decidedId,
    lease: lease && inShort(movedBy(lease.save(), -nowMs), node.instanceNumber),
    disk,
  };
}

/** Puts a started node into this state. */
export function resume(
  node: ReplicatedValue,
  { node: state, paxos, changes, isCleared, decidedId, lease }: MachineState,
  nowMs: number,
): void {
  const saved = node.state.save();
  // The effect loop compares snapshots by identity.
  const isSaved = JSON.stringify(saved) === JSON.stringify(state.snapshot);
  node.restore(isSaved ? { ...state, snapshot: saved } : state);
  // The proposer may continue only with the same members.
  node.advance(state.instanceNumber);
  node.paxos.restore(paxos);
  for (const change of changes) node.proposals.addChange(change);
  node.seat.isCleared = isCleared;
  node.decidedId = decidedId;
  if (isMasterNode(node)) node.lease.restore(movedBy(lease!, nowMs));
}

/** Returns the state after this much time without inputs. */
export function later(state: MachineState, ms: number): MachineState {
  const { lease, node: { instanceNumber } } = state;
  return { ...state, lease: lease && inShort(movedBy(lease, -ms), instanceNumber) };
}

/**
 * After the accept, the wish and the promises no longer matter. Only a proposer that continues in the next instance needs to know whether
 * they were a quorum. After the decision, votes no longer matter.
 */
function rolesOf(
  { proposer, acceptor, learner }: PaxosInstance<Entry>,
  names: readonly string[],
): InstanceState<Entry> {
  const { promises, accept, proposalId, ...rest } = proposer.save();
  const blank = { type: "promise", proposalId: proposalId!, acceptedId: null, acceptedValue: null } as const;
  const spent = names.slice(0, proposer.leading ? proposer.quorumSize : 0).map((name) => [name, blank] as const);
  const { chosenId, votes } = learner.save();
  return {
    proposer: {
      ...rest,
      ...(accept !== null && { proposedValue: null }),
      accept,
      proposalId,
      promises: accept === null ? inOrder(promises) : spent,
    },
    acceptor: acceptor.save(),
    learner: { chosenId, votes: chosenId === null ? inOrder(votes) : [] },
  };
}

function inOrder<T>(byName: readonly (readonly [name: string, T])[]): (readonly [name: string, T])[] {
  return byName.toSorted(([a], [b]) => a < b ? -1 : 1);
}

function isMasterNode(node: ReplicatedValue): node is ReplicatedValue & Leasing {
  return "lease" in node;
}

/** Shifts all times. */
function movedBy({ known, origin, ...moments }: LeaseState, byMs: number): LeaseState {
  return {
    known: known && { ...known, untilMs: known.untilMs + byMs },
    origin: origin && { ...origin, atMs: origin.atMs + byMs },
    waitUntilMs: moments.waitUntilMs + byMs,
    masterUntilMs: moments.masterUntilMs + byMs,
    renewFromMs: moments.renewFromMs + byMs,
  };
}

/** It does not matter how long ago a moment was. */
function inShort(state: LeaseState, instanceNumber: number): LeaseState {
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
