// Decides which disk losses the cluster must tolerate: the simulator's rule, applied to real state files.
import { type NodeState, StateDamage } from "../../src/node/node_state.ts";
import { readLatestState } from "../../src/system/storage/legacy/stored_file.ts";
import { loadSaved } from "../support/saved_state.ts";
import type { Cluster } from "../support/cluster.ts";

/** Returns a node's saved state, or `null` if it has none. */
export function stateOf(cluster: Cluster, name: string): NodeState | null {
  return readLatestState(cluster.stateFile(name), { name, cluster: cluster.cluster }) as NodeState | null;
}

/** Returns a running node's saved state with its keys. */
export function wholeStateOf(cluster: Cluster, name: string): NodeState {
  for (let attempt = 1;; attempt++) {
    try {
      return loadSaved(cluster.stateFile(name));
    } catch (error) {
      // The node may have deleted a segment meanwhile.
      if (!(error instanceof StateDamage) || attempt === 3) throw error;
    }
  }
}

/** Whether the saved member list has this disk's storage ID. */
function isSettled(state: NodeState | null): boolean {
  const members = state?.snapshot.members.members ?? [];
  return members.some(({ memory }) => memory === state?.memory);
}

/** Returns every node's saved state and the newest member list among them. */
function disksOf(cluster: Cluster, names: readonly string[]) {
  const states = new Map(names.map((name) => [name, stateOf(cluster, name)]));
  const [newest] = [...states.values()].filter((state) => state !== null)
    .toSorted((a, b) => b.instanceNumber - a.instanceNumber);
  const members = new Map(newest?.snapshot.members.members.map((member) => [member.name, member]));
  return { states, members, isSettled: (name: string) => isSettled(states.get(name) ?? null) };
}

/** Returns the names in the newest saved member list. */
export function membersOf(cluster: Cluster, names: readonly string[]): readonly string[] {
  return [...disksOf(cluster, names).members.keys()];
}

/**
 * Whether the cluster survives losing this disk: members that lost theirs and have not yet been readmitted must stay a
 * minority. Assumes that pending removals (the storage IDs in `leaving`) and joins can take effect at any time.
 */
export function mayLose(
  name: string,
  cluster: Cluster,
  names: readonly string[],
  leaving: ReadonlySet<string>,
): boolean {
  const { states, members, isSettled } = disksOf(cluster, names);
  const isMissing = (one: string) => one === name || !isSettled(one);
  // The worst case: available members are removed, and missing ones are not.
  const counted = names.filter((one) => {
    const member = members.get(one);
    if (member === undefined) return states.get(one)?.wasMember === false;
    return isMissing(one) || member.memory === null || !leaving.has(member.memory);
  });
  return members.has(name) && 2 * counted.filter(isMissing).length < counted.length;
}

/** Returns the member's storage ID if removing it is safe and leaves at least two members; otherwise `null`. */
export function removable(
  name: string,
  cluster: Cluster,
  names: readonly string[],
  leaving: ReadonlySet<string>,
): string | null {
  const { members, isSettled } = disksOf(cluster, names);
  const staying = [...members.values()].filter((member) => member.name !== name && !leaving.has(member.memory!));
  return staying.length >= 2 && [...members.keys()].every(isSettled) ? members.get(name)?.memory ?? null : null;
}
