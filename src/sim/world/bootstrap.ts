// Lets a run skip bootstrap.
import { Members } from "../../node/state/members.ts";
import type { NodeState } from "../../node/replica/node_state.ts";
import { ChainState } from "../../node/apply/chain_state.ts";
import type { Replicable } from "../../node/machine/replicated/program.ts";

/** Returns each initial member's state after instance 0 has admitted them all and chosen the cluster ID. */
export function bootstrappedStates(names: readonly string[], createMachine?: () => Replicable): Map<string, NodeState> {
  const members = new Members(names.map((name) => [name, name]));
  for (const name of names) {
    members.apply({ kind: "admit", name, address: name, memory: storageIdOf(name), instead: members.seatOf(name) }, 0);
  }
  const state = new ChainState(members, createMachine?.());
  state.apply({ clusterId: "first" }, 0);
  const snapshot = state.save();
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  const common = { wasMember: true, instanceNumber: 1, snapshot, acceptor, leaseWindowMs: 0 };
  return new Map(names.map((name): [string, NodeState] => [name, { memory: storageIdOf(name), ...common }]));
}

function storageIdOf(name: string): string {
  return `${name.toLowerCase()}0`;
}
