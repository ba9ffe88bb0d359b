// What operators do, rightly or by mistake: the opt-in fault `operator`.
import type { Random } from "../../machine/define/random.ts";
import type { NodeOptions } from "../../node/ports.ts";
import type { WorldEvent } from "../world/events.ts";
import type { NodeClass } from "../world/host.ts";
import type { World } from "../world/world.ts";
import type { Fault, Plan, Span } from "./fault_profile.ts";
import { mayLoseDisk, newestMembers, storageIdIfRemovable } from "./losses.ts";

/** Draws skips of the instance number, starts without volumes, and removals of the wrong member. */
export function drawOperations(random: Random, nodes: readonly string[], { fromMs, stormMs }: Span): Plan["faults"] {
  return Array.from({ length: 1 + random.below(5) }, () => {
    const kind = random.pick(["skip", "skip", "unmount", "remove_wrong"] as const);
    const atMs = random.chance(0.5) ? fromMs + random.wait(50) : random.between(fromMs, stormMs);
    const forMs = random.pick([5, 50, 500]) * random.between(0.5, 1.5);
    return { atMs, fault: { kind, names: random.shuffled(nodes).slice(0, 2), forMs } };
  });
}

/** Returns a node class whose `leaseWindowMs` differs between nodes, and changes at each restart. */
export function withChangingWindow(Node: NodeClass): NodeClass {
  return class {
    constructor({ settings, ...options }: NodeOptions) {
      const factor = [1, 0.5, 0.25][(options.name.charCodeAt(0) + (options.pid ?? 0)) % 3]!;
      return new Node({ ...options, settings: { ...settings, leaseWindowMs: factor * settings.leaseWindowMs } });
    }
  } as NodeClass;
}

/** Returns the events that begin an operation. It adds the storage IDs that may be removed from now on to `leaving`. */
export function operate(
  world: World,
  { kind, names }: Fault & { names: readonly string[] },
  leaving: Set<string>,
): WorldEvent[] {
  const [name, other] = names as [string, string?];
  if (kind === "skip") {
    // Short skips land among instances that delayed messages may still name.
    const distance = [1, 2, 3, 10_000_000][world.events % 4]!;
    const instanceNumber = (world.hosts.get(name)!.node?.instanceNumber ?? 0) + distance;
    const request = { operation: "advance", requestId: `${world.events}`, instanceNumber, timeoutMs: 10_000 } as const;
    return [{ kind: "request", node: name, request }];
  }
  // A mistake is survivable only in a cluster that is otherwise whole.
  const members = newestMembers(world);
  const storageId = storageIdIfRemovable(name, world, leaving);
  if (storageId === null || other === undefined || members.some(({ memory }) => leaving.has(memory!))) return [];
  if (kind === "unmount") {
    const rest = members.filter((member) => member.name !== name).map(({ name }) => name);
    return (["crash", "unmount", "restart"] as const).flatMap((kind) => rest.map((node) => ({ kind, node })));
  }
  if (!mayLoseDisk(other, world, leaving)) return [];
  leaving.add(storageId);
  const requests = members.map((member) => ({ kind: "remove", node: member.name, member: name } as const));
  return [{ kind: "crash", node: other }, { kind: "wipe", node: other }, ...requests];
}

/**
 * Returns the events that give all volumes back. They also drop the join requests of the empty nodes: two late ones
 * would look like a live node.
 */
export function remount(world: World): WorldEvent[] {
  const hosts = [...world.hosts.values()];
  const empty = hosts.filter(({ volume }) => volume !== null);
  // Restart the paused and writing hosts too, because they may still have a join request to read or to forward.
  const stalled = hosts.filter(({ volume, paused, isWriting }) => volume === null && (paused || isWriting));
  const each = (kind: "crash" | "mount" | "restart", some: typeof hosts) =>
    some.map(({ name }) => ({ kind, node: name }));
  const requests = [...world.inFlight.values()].filter(({ type }) => type === "join");
  return [
    ...each("crash", [...empty, ...stalled]),
    ...requests.map(({ id }) => ({ kind: "drop", datagram: id } as const)),
    ...each("mount", empty),
    ...each("restart", [...empty, ...stalled]),
  ];
}
