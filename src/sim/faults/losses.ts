// Decides which disks may be lost without harm, according to the guarantee of the protocol.
import type { Member } from "../../node/membership/members.ts";
import { decodeState, type NodeState } from "../../node/node_state.ts";
import { isBehind } from "../../node/membership/rollback_detector.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";

type List = readonly Member[];

/** The last state read from each disk. Most states are needed several times. */
const read = new WeakMap<Host, { readonly text: string; readonly state: NodeState }>();

/** Returns the state with which the machine would start. */
function stateOf(host: Host): NodeState | null {
  const { disk: { durable, rotten }, owner } = host;
  if (durable === null || rotten) return null;
  const known = read.get(host);
  if (known?.text === durable) return known.state;
  const state = decodeState(durable, owner);
  read.set(host, { text: durable, state });
  return state;
}

/** Returns the current state of the machine. */
function knownTo(host: Host): NodeState | null {
  return host.node?.save() ?? stateOf(host);
}

/** Returns the members after the last decision. Perhaps no machine knows them, because the one that learned it has crashed. */
export function newestMembers(world: World): readonly Member[] {
  return listsOf(world).at(-1)!;
}

/**
 * Returns all lists of members that may count, the newest last. A machine that is behind needs a quorum of its own list. And a machine may
 * forget a decision that needed its own vote.
 */
function listsOf({ hosts, options: { chain } }: World): readonly List[] {
  const states = [...hosts.values()].map(knownTo).filter((state) => state !== null);
  const known = [...states, ...(chain ? [chain.latest] : [])].sort((a, b) => a.instanceNumber - b.instanceNumber);
  return known.length === 0 ? [[]] : known.map(({ snapshot }) => snapshot.members.members);
}

/**
 * Returns whether the disk contains the memories of all members, including its own. An older copy of a state is no better than a lost disk.
 */
function isSettled(host: Host): boolean {
  if (isOldCopy(host)) return false;
  const state = stateOf(host);
  const members = state?.snapshot.members.members ?? [];
  return members.every(({ memory }) => memory !== null) && members.some(({ memory }) => memory === state?.memory);
}

/** Returns whether a majority has a working disk, without the machines that are lost in another way. */
export function canDoWithout(world: World, isLost: (host: Host) => boolean = () => false): boolean {
  return listsOf(world).every((members) => {
    // A configuration file may name a machine that does not exist.
    const missing = members.map(({ name }) => world.hosts.get(name)).filter((host) =>
      host === undefined || host.disk.hung || !isSettled(host) || isLost(host)
    );
    return 2 * missing.length < members.length;
  });
}

/** Returns whether messages pass in both directions. */
export function isConnected(world: World, a: string, b: string): boolean {
  return !world.isCut(a, b) && !world.isCut(b, a);
}

/** Returns the machines that one voter reaches in both directions, if they are enough to go on; otherwise `null`. */
export function connectedMajority(world: World): ReadonlySet<string> | null {
  const names = [...world.hosts.keys()];
  const groups = names.filter((hub) => isSettled(world.hosts.get(hub)!))
    .map((hub) => new Set(names.filter((name) => isConnected(world, hub, name))))
    .sort((a, b) => b.size - a.size);
  return groups.find((group) => canDoWithout(world, ({ name }) => !group.has(name))) ?? null;
}

/** Returns whether the machine would help to found the cluster again. */
function mayFound(host: Host): boolean {
  if (host.joins || !host.options.founders.has(host.name)) return false;
  const state = stateOf(host);
  return state === null ||
    state.snapshot.members.members.some(({ name, memory }) => name === host.name && memory === null);
}

/**
 * Returns whether the cluster survives the loss of this disk. Open founders must remain a minority, and so must members that have lost
 * their disks and not yet recovered. The memories in `leaving` may be removed at any time. A node that asks to join may be admitted at any
 * time, so it must not lose its disk.
 */
export function mayLose(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  const hosts = [...world.hosts.values()];
  const founding = hosts.filter((host) => host.name === name ? !host.joins : mayFound(host));
  if (2 * founding.length > world.hosts.get(name)!.options.founders.size) return false;
  return listsOf(world).every((members) => {
    const memberOf = (host: Host) => members.find((member) => member.name === host.name);
    // A former member was removed, and ends soon.
    const isJoining = (host: Host) => host.joins && !host.retired && !knownTo(host)?.wasMember;
    const isMissing = (host: Host) => host.name === name || !isSettled(host);
    // Assume the worst: available members are removed, and missing ones are not.
    const counted = hosts.filter((host) => {
      const member = memberOf(host);
      return member === undefined ? isJoining(host) : isMissing(host) || !leaving.has(member.memory!);
    });
    return memberOf(world.hosts.get(name)!) !== undefined && 2 * counted.filter(isMissing).length < counted.length;
  });
}

/** Returns whether the machine still has the memory of an older copy that was put back. */
function isOldCopy(host: Host): boolean {
  const { forgetfulMemory } = host.disk;
  return forgetfulMemory !== null && knownTo(host)?.memory === forgetfulMemory;
}

/**
 * Returns whether an older copy of the machine's state may come back: the cluster must survive the loss of that disk, and all other members
 * must remember durably that the machine had come further. Then any one of them can say so.
 */
export function mayGoBack(name: string, world: World, leaving: ReadonlySet<string>): boolean {
  const host = world.hosts.get(name)!;
  const { backup } = host.disk;
  const [newest, old] = [knownTo(host), backup === null ? null : decodeState(backup, host.owner)];
  if (old === null || newest?.memory !== old.memory || !mayLose(name, world, leaving)) return false;
  const { instanceNumber, acceptor: { promisedId, acceptedId } } = old;
  return newestMembers(world).every((member) => {
    const known = stateOf(world.hosts.get(member.name)!)?.peers?.find((peer) => peer.name === name);
    return member.name === name ||
      (known?.memory === old.memory && isBehind({ instanceNumber, promisedId, acceptedId }, known.progress));
  });
}

/**
 * Returns the memory of a member that can safely be removed; otherwise `null`. All members must have their seats, and one founder must
 * stay, because its address leads to the others.
 */
export function removable(name: string, world: World, leaving: ReadonlySet<string>): string | null {
  const { hosts } = world;
  const lists = listsOf(world);
  const members = lists.at(-1)!;
  if (members.length < 3 || !lists.flat().every((member) => isSettled(hosts.get(member.name)!))) return null;
  const stays = (member: Member) =>
    member.name !== name && !leaving.has(member.memory!) && hosts.get(member.name)!.options.founders.has(member.name);
  return members.some(stays) ? members.find((member) => member.name === name)?.memory ?? null : null;
}
