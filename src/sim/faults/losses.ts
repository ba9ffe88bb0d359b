// Keeps disk losses, rollbacks and removals within the protocol's fault model.
import type { Member } from "../../node/state/members.ts";
import { decodeState, type NodeState } from "../../node/replica/node_state.ts";
import { isBehind } from "../../node/replica/membership/rollback_detector.ts";
import type { TrueChain } from "../checkers/true_chain.ts";
import type { Host } from "../world/host.ts";
import { EARLIER_CLUSTER } from "../world/twin.ts";
import type { World } from "../world/world.ts";

type MemberList = readonly Member[];

/** The last state read from each disk. Most states are needed several times. */
const decodedStates = new WeakMap<Host, { readonly text: string; readonly state: NodeState }>();

/** Returns the state with which the host would start. */
function durableState(host: Host): NodeState | null {
  const { disk: { durable, rotten }, owner } = host;
  if (durable === null || rotten) return null;
  const known = decodedStates.get(host);
  if (known?.text === durable) return known.state;
  const state = decodeState(durable, owner);
  decodedStates.set(host, { text: durable, state });
  return state;
}

function currentState(host: Host): NodeState | null {
  const state = host.node?.save() ?? durableState(host);
  return state?.snapshot.clusterId === EARLIER_CLUSTER ? null : state;
}

/**
 * Returns the reference chain. While configurations may bootstrap separate clusters there is none, and any disk may be
 * the only record.
 */
export function chainOf({ options: { apart, chain } }: World): TrueChain | undefined {
  return apart === undefined ? chain : apart.commonChain;
}

/** Returns the members after the latest decision, even if no running node has learned it. */
export function newestMembers(world: World): readonly Member[] {
  return activeMemberLists(world).at(-1)!;
}

/**
 * Returns every member list that may still define a quorum, newest last. A lagging node needs a quorum of its own list,
 * and a crash can lose a decision that depended on an unsaved vote.
 */
function activeMemberLists(world: World): readonly MemberList[] {
  const known: (readonly [instanceNumber: number, members: MemberList])[] = [];
  const add = (state: Pick<NodeState, "instanceNumber" | "snapshot"> | null | undefined) =>
    state && known.push([state.instanceNumber, state.snapshot.members.members]);
  for (const host of world.hosts.values()) {
    // This runs after every event of a partition, where saving each node would cost too much.
    const { node } = host;
    if (node === null) add(currentState(host));
    else if (node.state.clusterId !== EARLIER_CLUSTER) {
      known.push([node.instanceNumber, node.state.members.save().members]);
    }
  }
  add(chainOf(world)?.latest);
  return known.length === 0 ? [[]] : known.sort((a, b) => a[0] - b[0]).map(([, members]) => members);
}

/**
 * Whether the disk records every member's storage ID, including its own at its address. A rolled-back or cloned disk
 * counts as lost.
 */
function isSettled(host: Host): boolean {
  if (isRolledBack(host) || host.isCloned) return false;
  const state = durableState(host);
  const members = state?.snapshot.members.members ?? [];
  return members.every(({ memory }) => memory !== null) &&
    members.some(({ memory, address }) => memory === state?.memory && address === host.address);
}

/** Whether a majority has working disks, not counting the hosts that `isLost` selects. */
export function hasHealthyQuorum(world: World, isLost: (host: Host) => boolean = () => false): boolean {
  const healthy = new Set<string>();
  for (const host of world.hosts.values()) {
    if (!host.disk.hung && !isLost(host) && isSettled(host)) healthy.add(host.name);
  }
  // A configuration file may name a host that does not exist.
  return activeMemberLists(world).every((members) =>
    2 * members.reduce((missing, { name }) => missing + Number(!healthy.has(name)), 0) < members.length
  );
}

/** Returns whether messages pass in both directions. */
export function isConnected(world: World, a: string, b: string): boolean {
  return !world.isCut(a, b) && !world.isCut(b, a);
}

/** Returns the largest quorum that one voter reaches in both directions, or `null`. */
export function connectedMajority(world: World): ReadonlySet<string> | null {
  const names = [...world.hosts.keys()];
  const groups = names.filter((hub) => isSettled(world.hosts.get(hub)!))
    .map((hub) => new Set(names.filter((name) => isConnected(world, hub, name))))
    .sort((a, b) => b.size - a.size);
  return groups.find((group) => hasHealthyQuorum(world, ({ name }) => !group.has(name))) ?? null;
}

/** Whether the host would take part in a second bootstrap. */
function mayBootstrap(host: Host): boolean {
  if (host.joins || !host.founders.has(host.name)) return false;
  const state = durableState(host);
  return state === null ||
    state.snapshot.members.members.some(({ name, memory }) => name === host.name && memory === null);
}

/**
 * Whether the cluster tolerates losing this disk. Nodes that would bootstrap again must remain a minority, as must
 * members still recovering from a disk loss. The storage IDs in `leaving` may be removed at any time. A joining node
 * may be admitted at any time, so it must keep its disk.
 */
export function mayLoseDisk(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  if (chainOf(world) === undefined) return false;
  // Keep the disk of a cloned node: `ApartChecker` tracks one cluster per name, and the empty host could join another
  // than its clone.
  if (world.options.apart && world.twins.get(name)?.event.kind === "clone") return false;
  const hosts = [...world.hosts.values()];
  const bootstrapping = hosts.filter((host) => host.name === name ? !host.joins : mayBootstrap(host));
  if (2 * bootstrapping.length > world.hosts.get(name)!.founders.size) return false;
  return activeMemberLists(world).every((members) => {
    const memberOf = (host: Host) => members.find((member) => member.name === host.name);
    // A former member is about to exit, not to join.
    const isJoining = (host: Host) => host.joins && !host.retired && !currentState(host)?.wasMember;
    const isMissing = (host: Host) => host.name === name || !isSettled(host);
    // Assume the worst: available members are removed, and missing ones are not.
    const counted = hosts.filter((host) => {
      const member = memberOf(host);
      return member === undefined ? isJoining(host) : isMissing(host) || !leaving.has(member.memory!);
    });
    return memberOf(world.hosts.get(name)!) !== undefined && 2 * counted.filter(isMissing).length < counted.length;
  });
}

/**
 * Whether the host's disk may be cloned. The clone may end up with the seat, so the cluster must tolerate losing that
 * disk.
 */
export function mayCopyDisk(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  const host = world.hosts.get(name)!;
  return isSettled(host) && durableState(host)!.snapshot.clusterId !== undefined && mayLoseDisk(name, world, leaving);
}

/** Whether the disk still has the storage ID of a restored backup. A new one counts only once it is saved. */
function isRolledBack(host: Host): boolean {
  const { forgetfulMemory } = host.disk;
  return forgetfulMemory !== null && durableState(host)?.memory === forgetfulMemory;
}

/**
 * Whether the host may be rolled back to its backup. The cluster must tolerate losing that disk, and every other member
 * must have durably recorded later progress, so that any of them can detect the rollback.
 */
export function mayRollBack(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  const host = world.hosts.get(name)!;
  const { backup } = host.disk;
  const newest = currentState(host);
  const old = backup === null ? null : decodeState(backup, host.owner);
  if (old === null || newest?.memory !== old.memory || !mayLoseDisk(name, world, leaving)) return false;
  const { instanceNumber, acceptor: { promisedId, acceptedId } } = old;
  return newestMembers(world).every((member) => {
    if (member.name === name) return true;
    const state = durableState(world.hosts.get(member.name)!);
    const known = state?.peers?.find((peer) => peer.name === name);
    return known?.memory === old.memory &&
      isBehind({ instanceNumber, promisedId, acceptedId }, known.progress);
  });
}

/**
 * Returns the member's storage ID if removing it is safe, otherwise `null`. All members must be admitted, and one
 * initial member must remain, because nodes discover the cluster through its address.
 */
export function storageIdIfRemovable(name: string, world: World, leaving: ReadonlySet<string>): string | null {
  if (chainOf(world) === undefined) return null;
  const { hosts } = world;
  const lists = activeMemberLists(world);
  const members = lists.at(-1)!;
  if (members.length < 3 || !lists.flat().every((member) => isSettled(hosts.get(member.name)!))) return null;
  const stays = (member: Member) =>
    member.name !== name && !leaving.has(member.memory!) && hosts.get(member.name)!.options.founders.has(member.name);
  return members.some(stays) ? members.find((member) => member.name === name)?.memory ?? null : null;
}
