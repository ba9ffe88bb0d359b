// Which disk may be lost without harm: the rule of `src/sim/faults/losses.ts` for real state files.
import { decodeState, type NodeState } from "../../src/node/node_state.ts";
import { newestText } from "../../src/storage/state_slots.ts";
import type { Cluster } from "../support/cluster.ts";

/** What is on the disk of a node; `null` if there is nothing. */
export function stateOf(cluster: Cluster, name: string): NodeState | null {
  try {
    const newest = newestText(Deno.readFileSync(cluster.stateFile(name)));
    return "text" in newest ? decodeState(newest.text, { name, cluster: cluster.cluster }) : null;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** Whether the disk knows all members by their memories, and itself among them. */
function isSettled(state: NodeState | null): boolean {
  const members = state?.snapshot.members.members ?? [];
  return members.every(({ memory }) => memory !== null) && members.some(({ memory }) => memory === state?.memory);
}

/** What all disks hold, and the newest list of members among it. */
function disksOf(cluster: Cluster, names: readonly string[]) {
  const states = new Map(names.map((name) => [name, stateOf(cluster, name)]));
  const [newest] = [...states.values()].filter((state) => state !== null)
    .toSorted((a, b) => b.instanceNumber - a.instanceNumber);
  const members = new Map(newest?.snapshot.members.members.map((member) => [member.name, member]));
  return { states, members, isSettled: (name: string) => isSettled(states.get(name) ?? null) };
}

/** The names of the members. */
export function membersOf(cluster: Cluster, names: readonly string[]): readonly string[] {
  return [...disksOf(cluster, names).members.keys()];
}

/**
 * Whether the cluster survives the loss of this disk: members that have lost theirs, and have not been admitted and caught up since, must
 * stay a minority. The memories in `leaving` may be removed at any time, and a node that asks to join may be admitted at any time.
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

/** The memory of a member that can be removed without harm; `null` if all are needed. Two others must stay, whatever else is removed. */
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
