// Keeps disk losses and removals from costing a quorum, and copies of disks within what nodes can detect.
import type { Member } from "../../store/members.ts";
import { decodeState, type NodeState, StateDamage } from "../../node/node_state.ts";
import { readJournals } from "../../node/log/replay.ts";
import { isBehind } from "../../node/membership/rollback_detector.ts";
import type { TrueChain } from "../checkers/true_chain.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";

type MemberList = readonly Member[];

/** The last state read from each disk. Most states are needed several times. */
const lastRead = new WeakMap<
  Host,
  { readonly text: string; readonly appends: number; readonly state: NodeState | null }
>();

/** Returns the state with which the host would start, without its store; `null` if it has none that it can read. */
function durableState(host: Host): NodeState | null {
  const { disk: { durable: text, rotten }, files: { appends } } = host;
  if (text === null || rotten) return null;
  const known = lastRead.get(host);
  if (known?.text === text && known.appends === appends) return known.state;
  const state = readState(text, host);
  lastRead.set(host, { text, appends, state });
  return state;
}

function readState(checkpoint: string, { owner, files }: Host): NodeState | null {
  try {
    return readJournals(decodeState(checkpoint, owner), files).state;
  } catch (error) {
    // A faulty host may have lost a file. That is reported when it starts.
    if (error instanceof StateDamage) return null;
    throw error;
  }
}

function currentState(host: Host, world: World): NodeState | null {
  const state = host.node?.save() ?? durableState(host);
  return isForeign(state?.snapshot.clusterId, world) ? null : state;
}

/** Returns the reference chain of the live cluster. */
export function chainOf({ options }: World): TrueChain {
  return options.clusters!.liveChain;
}

/** Whether no cluster has had a quorum yet. */
export function isBootstrapping({ options }: World): boolean {
  return options.clusters!.liveId === undefined;
}

/** Whether a node with this cluster ID is neither empty nor in the live cluster. */
export function isForeign(clusterId: string | undefined, { options }: World): boolean {
  return clusterId !== undefined && clusterId !== options.clusters!.liveId;
}

/** A clone is detectable only while the other members keep their disks and addresses. */
export function hasClone(world: World): boolean {
  return [...world.twins.values()].some(({ event }) => event.kind === "clone");
}

/** Returns the members after the latest decision, even if no running node has learned it. */
export function newestMembers(world: World): readonly Member[] {
  return activeMemberLists(world).at(-1)!;
}

/**
 * Returns every member list that may still define a quorum, newest last. A lagging node needs a quorum of its own list,
 * and a crash can lose a decision that depended on an unsaved vote.
 */
export function activeMemberLists(world: World): readonly MemberList[] {
  const known: (readonly [instanceNumber: number, members: MemberList])[] = [];
  const add = (state: Pick<NodeState, "instanceNumber" | "snapshot"> | null | undefined) =>
    state && known.push([state.instanceNumber, state.snapshot.members.members]);
  for (const host of world.hosts.values()) {
    // This runs after every event of a partition, where saving each node would cost too much.
    const { node } = host;
    if (node === null) add(currentState(host, world));
    else if (!isForeign(node.state.clusterId, world)) {
      known.push([node.instanceNumber, node.state.members.save().members]);
    }
  }
  add(chainOf(world).latest);
  return known.sort((a, b) => a[0] - b[0]).map(([, members]) => members);
}

/**
 * Whether the disk records its own seat in the live cluster, at its address. A rolled-back or cloned disk counts as
 * lost.
 */
function isSettled(host: Host, world: World): boolean {
  const state = durableState(host);
  if (state === null || isForeign(state.snapshot.clusterId, world) || isRolledBack(host) || host.isCloned) return false;
  return state.snapshot.members.members.some(({ memory, address }) =>
    memory === state.memory && address === host.address
  );
}

/** Whether a majority has working disks, not counting the hosts that `isLost` selects. */
export function hasHealthyQuorum(world: World, isLost: (host: Host) => boolean = () => false): boolean {
  const healthy = new Set<string>();
  for (const host of world.hosts.values()) {
    if (!host.disk.hung && !isLost(host) && isSettled(host, world)) healthy.add(host.name);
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
  // The disk of a removed node may still list it as a member.
  const groups = names.filter((hub) => !world.hosts.get(hub)!.retired && isSettled(world.hosts.get(hub)!, world))
    .map((hub) => new Set(names.filter((name) => isConnected(world, hub, name))))
    .sort((a, b) => b.size - a.size);
  return groups.find((group) => hasHealthyQuorum(world, ({ name }) => !group.has(name))) ?? null;
}

/**
 * Whether the cluster keeps a quorum without this disk. The storage IDs in `leaving` may be removed at any time. A
 * joining node may be admitted at any time, so it must keep its disk.
 */
export function mayLoseDisk(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  const hosts = [...world.hosts.values()];
  return activeMemberLists(world).every((members) => {
    const memberOf = (host: Host) => members.find((member) => member.name === host.name);
    // A former member is about to exit, not to join.
    const isJoining = (host: Host) => host.joins && !host.retired && !currentState(host, world)?.wasMember;
    const isMissing = (host: Host) => host.name === name || !isSettled(host, world);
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
  return isSettled(world.hosts.get(name)!, world) && mayLoseDisk(name, world, leaving);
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
  const newest = currentState(host, world);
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
  const { hosts } = world;
  const lists = activeMemberLists(world);
  const members = lists.at(-1)!;
  if (members.length < 3 || !lists.flat().every((member) => isSettled(hosts.get(member.name)!, world))) return null;
  const stays = (member: Member) =>
    member.name !== name && !leaving.has(member.memory!) && hosts.get(member.name)!.options.founders.has(member.name);
  return members.some(stays) ? members.find((member) => member.name === name)?.memory ?? null : null;
}
