// The state files with which a run begins.
import { Members } from "../../store/members.ts";
import type { NodeState } from "../../node/node_state.ts";
import { MachineState } from "../../machine/run/machine_state.ts";
import type { Snapshot } from "../../store/chain_state.ts";
import type { Replicable } from "../../machine/program.ts";

/**
 * How empty nodes create a cluster: by themselves once all are running, only at a `create` request, or as on one host,
 * where a majority of the files that were created together is enough.
 */
export type Creation = "waitForAll" | "request" | "siblings";

/** Returns each initial member's state after instance 0 has admitted them all and chosen the cluster ID. */
export function bootstrappedStates(names: readonly string[], createMachine?: () => Replicable): Map<string, NodeState> {
  const members = new Members(names.map((name) => [name, name]));
  for (const name of names) {
    members.apply({ kind: "admit", name, address: name, memory: storageIdOf(name), instead: members.seatOf(name) }, 0);
  }
  const state = new MachineState(members, createMachine?.());
  state.apply({ clusterId: "first" }, 0);
  const snapshot = state.save();
  return statesOf(names, { wasMember: true, instanceNumber: 1, snapshot });
}

/** Returns the empty files that the first `paxos serve` on a host creates for all initial members. */
export function siblingStates(names: readonly string[], snapshot: Snapshot): Map<string, NodeState> {
  const siblings = names.map((name) => ({ name, address: name, memory: storageIdOf(name), firstInstance: 1 }));
  return statesOf(names, { wasMember: false, instanceNumber: 0, snapshot, bootstrap: { firstInstance: 1, siblings } });
}

function statesOf(
  names: readonly string[],
  common: Omit<NodeState, "memory" | "acceptor" | "leaseWindowMs">,
): Map<string, NodeState> {
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  return new Map(names.map((name) => [name, { memory: storageIdOf(name), ...common, acceptor, leaseWindowMs: 0 }]));
}

function storageIdOf(name: string): string {
  return `${name.toLowerCase()}0`;
}
