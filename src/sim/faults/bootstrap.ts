// Faults during a bootstrap, the opt-in fault `losses`, which can lead to another one, and the operator's repairs.
import type { Random } from "../../machine/define/random.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import type { Creation } from "../world/bootstrap.ts";
import type { WorldEvent } from "../world/events.ts";
import type { Host } from "../world/host.ts";
import type { World } from "../world/world.ts";
import { drawCut, type Fault, type Plan, type Span } from "./fault_profile.ts";
import { isBootstrapping, isForeign } from "./losses.ts";

export const CREATIONS: readonly Creation[] = ["waitForAll", "request", "siblings"];

/** Draws crashes, partitions and disk losses for the first few round trips after `fromMs`. */
export function drawInterruptions(
  random: Random,
  nodes: readonly string[],
  fromMs: number,
  delayMs: number,
): Plan["faults"] {
  return Array.from({ length: random.pick([0, 1, 2, 4, 8]) }, () => {
    const kind = random.pick(["wipe", "wipe", "crash", "cut"] as const);
    const forMs = random.pick([0.1, 0.1, 3, 100]) * random.wait(delayMs);
    const fault: Fault = kind === "cut"
      ? { kind, connections: drawCut(random, nodes), forMs }
      : { kind, names: [random.pick(nodes)], forMs };
    return { atMs: fromMs + random.wait(random.pick([2, 4, 10]) * delayMs), fault };
  });
}

/** Draws clients that ask for a cluster. The first ones race each other, and the later ones are mistakes. */
export function drawCreateRequests(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
): Plan["faults"] {
  const request = (atMs: number, forMs: number) =>
    ({ atMs, fault: { kind: "create", names: [random.pick(nodes)], forMs } }) as const;
  return [
    ...Array.from({ length: random.below(5) }, () => request(fromMs + random.wait(5), stormMs)),
    ...Array.from({ length: random.below(4) }, () => request(random.between(fromMs, stormMs), random.wait(2000))),
  ];
}

/** Draws losses of any number of disks. The disks of one loss fail within a few round trips. */
export function drawLosses(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
  delayMs: number,
): Plan["faults"] {
  return Array.from({ length: 1 + random.below(4) }).flatMap(() => {
    const beginMs = random.chance(0.5) ? fromMs + random.wait(20 * delayMs) : random.between(fromMs, stormMs);
    const count = random.pick([1, 1, nodes.length - 1, nodes.length, nodes.length, 1 + random.below(nodes.length)]);
    const spreadMs = random.pick([0, 1, 5]) * delayMs;
    const losses = random.shuffled(nodes).slice(0, count).map((name) => ({
      atMs: beginMs + random.wait(spreadMs),
      fault: { kind: "lose", names: [name], forMs: random.pick([0.1, 0.1, 5, 500]) } as const,
    }));
    return [...losses, ...count === nodes.length ? drawInterruptions(random, nodes, beginMs, delayMs) : []];
  });
}

/** Returns the request that `paxos create` would send to this host; none unless its node is empty. */
export function createRequests(world: World, { name, node }: Host): WorldEvent[] {
  if (node === null || node.state.clusterId !== undefined) return [];
  const request = {
    operation: "create",
    requestId: `${world.events}`,
    memory: node.membership.voter.storageId,
  } as const;
  return [{ kind: "request", node: name, request }];
}

/**
 * Returns what an operator does while no cluster has a quorum: wipe the nodes of a cluster that can never have one,
 * restart those that fetch the store of a cluster that has gone, and repeat `paxos create`.
 */
export function resumeBootstrap(world: World): WorldEvent[] {
  const hosts = [...world.hosts.values()];
  const doomed = hosts.filter(({ node }) => node?.state.clusterId !== undefined && !mayReachQuorum(world, node));
  const exists = (clusterId: string) => hosts.some(({ node }) => node?.state.clusterId === clusterId);
  const stuck = hosts.filter(({ node }) =>
    node?.replication.transfer.stage && !exists(node.replication.transfer.stage.clusterId)
  );
  const requests = hosts[0]!.options.waitForAll === false ? createRequests(world, hosts[0]!) : [];
  return [...restarts("wipe", doomed), ...restarts("crash", stuck), ...requests];
}

/** Returns the events that wipe the members of other clusters. Unlike other nodes, they never turn to the live one. */
export function wipeStrandedMembers(world: World): WorldEvent[] {
  if (world.options.clusters!.count < 2 || isBootstrapping(world)) return [];
  const isStranded = ({ node }: Host) => node?.membership.voter.wasMember && isForeign(node.state.clusterId, world);
  return restarts("wipe", [...world.hosts.values()].filter(isStranded));
}

function restarts(kind: "wipe" | "crash", hosts: readonly Host[]): WorldEvent[] {
  return hosts.flatMap(({ name: node }) => [{ kind, node }, { kind: "restart", node }]);
}

/** Whether a majority of the members that this node knows still has the disks that could vote in its cluster. */
function mayReachQuorum(world: World, { state: { clusterId, members } }: ReplicatedValue): boolean {
  return members.hasQuorum((name) => {
    const peer = world.hosts.get(name)?.node;
    return members.isVoter(name, peer?.membership.voter.storageId ?? null) &&
      (peer!.state.clusterId ?? clusterId) === clusterId;
  });
}
