// Mistakes and disasters that involve whole hosts. Some storms have them by default, and all do with the fault `hosts`.
import type { Random } from "../../machine/define/random.ts";
import type { WorldEvent } from "../world/events.ts";
import type { World } from "../world/world.ts";
import type { Fault, Plan, Span } from "./fault_profile.ts";
import { chainOf, hasClone, hasHealthyQuorum, isBootstrapping, mayCopyDisk } from "./losses.ts";

export const HOST_FAULT_RATE = 0.15;

export function drawHostFaults(random: Random, nodes: readonly string[], { fromMs, stormMs }: Span): Plan["faults"] {
  return Array.from({ length: 1 + random.below(2) }, () => {
    const kind = random.pick(["clone", "clone", "clone", "stray", "stray", "move", "move", "lose_majority"] as const);
    const count = kind === "lose_majority" ? Math.floor(nodes.length / 2) + 1 : 1 + random.below(nodes.length);
    const clients = kind === "clone" ? ["client0", "client2"] : [];
    const names = [...random.shuffled(nodes).slice(0, count), ...clients];
    // The loss of a majority comes late in the storm, because nothing can be chosen after it.
    const earlyMs = fromMs + random.unit() ** 3 * (stormMs - fromMs);
    const atMs = kind === "lose_majority" ? Math.max(earlyMs, stormMs - random.between(500, 3000)) : earlyMs;
    const forMs = random.pick(kind === "clone" ? [500, 4000, 25_000] : [5, 500]) * random.between(0.5, 1.5);
    return { atMs, fault: { kind, names, forMs } };
  });
}

/** Returns the events that begin the fault and those that end it; `null` if the fault model does not allow it now. */
export function hostEvents(
  world: World,
  { kind, names }: Fault & { readonly names: readonly string[] },
  leaving: ReadonlySet<string>,
): { readonly now: WorldEvent[]; readonly later: WorldEvent[] } | null {
  const [node, ...alone] = names as [string, ...string[]];
  const latest = chainOf(world).latest;
  const each = (...kinds: ("crash" | "move" | "unmount" | "restart")[]) =>
    kinds.flatMap((kind) => names.map((node) => ({ kind, node })));
  if (hasClone(world)) return null;
  if (kind === "move") return { now: each("crash", "move"), later: each("restart") };
  if (isBootstrapping(world)) return null;
  if (kind === "lose_majority") return { now: each("crash", "unmount", "restart"), later: [] };
  if (world.twins.has(node)) return null;
  if (kind === "stray") {
    // Allow only one node of the earlier cluster, because two could form a quorum of their own.
    if (world.twins.size > 0) return null;
    // Nodes that are still bootstrapping would follow the stray node, so a majority must have finished.
    if (!hasHealthyQuorum(world)) return null;
    return { now: [{ kind, node, instanceNumber: latest.instanceNumber + alone.length }], later: [] };
  }
  if (!mayCopyDisk(node, world, leaving)) return null;
  const shared = world.events % 2 === 0 ? [] : [...world.hosts.keys()].filter((name) => !names.includes(name));
  return { now: [{ kind: "clone", node, alone, shared }], later: [{ kind: "end_clone", node }] };
}
