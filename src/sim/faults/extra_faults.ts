// Opt-in faults. Each kind has its own random generator, so enabling it does not perturb the rest of a storm.
import { linksExcept } from "./connections.ts";
import { drawOperations } from "./operator.ts";
import { Random } from "../../machine/define/random.ts";
import type { Plan, Span } from "./fault_profile.ts";

/**
 * An opt-in fault kind.
 *
 * - `clocks`: wall clocks jump and hosts are suspended.
 * - `copies`: state files are rolled back to older copies.
 * - `corruption`: after the cluster has recovered, the state of one replica changes.
 * - `disks`: other programs take the free disk space for a while, and finally new keys fill small disks.
 * - `files`: configurations temporarily disagree about the initial members.
 * - `hosts`: disks are cloned, nodes move, a node of an earlier cluster returns, or a majority is lost. Some storms
 *   have this anyway.
 * - `links`: uplinks are slow and have queues, TCP is blocked for a while, and some values are large.
 * - `load`: the network is fast, and faults strike while one node gets a stream of writes and reads.
 * - `log`: hosts keep tiny journals and segments, as in some storms anyway, and crash or lose their disks in a
 *   stream of writes.
 * - `losses`: any number of disks is lost at any time, up to all of them.
 * - `operator`: instances are skipped, lease windows differ, volumes are left out, and the wrong member is removed.
 * - `store`: further clients use transactions, prefix reads and key leases.
 */
export type ExtraFault =
  | "clocks"
  | "copies"
  | "corruption"
  | "disks"
  | "files"
  | "hosts"
  | "links"
  | "load"
  | "log"
  | "losses"
  | "operator"
  | "store";

export const EXTRA_FAULTS: readonly ExtraFault[] = [
  "clocks",
  "copies",
  "corruption",
  "disks",
  "files",
  "hosts",
  "links",
  "load",
  "log",
  "losses",
  "operator",
  "store",
];

/** Typical sizes of a wall-clock jump. */
const JUMPS_MS = [25, 300, 3000, 3_600_000];

/** Draws wall-clock jumps and suspensions, of one host or of all. */
function drawJumps(random: Random, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  return Array.from({ length: random.pick([1, 4, 30]) }, () => {
    const names = random.chance(0.3) ? nodes : [random.pick(nodes)];
    const atMs = random.between(fromMs, stormMs);
    if (random.chance(0.2)) {
      const forMs = random.pick([50, 500, 4000]) * random.between(0.5, 1.5);
      return { atMs, fault: { kind: "suspend", names, forMs } };
    }
    const byMs = random.pick([1, 1, -1]) * Math.round(random.pick(JUMPS_MS) * random.between(0.5, 1.5));
    return { atMs, fault: { kind: "set_clock", names, byMs, forMs: 0 } };
  });
}

/** Draws restarts from a backup that is `forMs` old. */
function drawRollbacks(random: Random, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  return Array.from({ length: 1 + random.below(6) }, () => {
    const forMs = random.pick([5, 50, 500]) * random.between(0.5, 1.5);
    return { atMs: random.between(fromMs, stormMs), fault: { kind: "put_back", names: [random.pick(nodes)], forMs } };
  });
}

/** Draws each node's configured initial members: `null` for the correct list, or else one shared subset of it. */
export function drawConfigurations(seed: number, founders: readonly string[]): readonly (readonly string[] | null)[] {
  const random = new Random(seed, 83);
  const some = random.shuffled(founders).slice(0, random.between(2, founders.length)).sort();
  return founders.map((name) => some.includes(name) && random.chance(0.7) ? some : null);
}

/**
 * Draws when configurations are fixed; some stay wrong until the liveness phase. Half of the storms begin with a
 * partition between differently configured nodes, so that some can bootstrap without the others.
 */
function drawCorrections(seed: number, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  const random = new Random(seed, 84);
  const files = drawConfigurations(seed, nodes);
  const sameFile = (a: string, b: string) => files[nodes.indexOf(a)] === files[nodes.indexOf(b)];
  const cut = { kind: "cut", connections: linksExcept(nodes, sameFile), forMs: random.pick([500, 2000]) } as const;
  return [
    ...(fromMs === 0 && random.chance(0.5) ? [{ atMs: 0, fault: cut }] : []),
    ...random.shuffled(nodes).slice(random.below(nodes.length)).map((name) => ({
      atMs: random.between(fromMs, stormMs),
      fault: { kind: "configure", names: [name], forMs: random.pick([5, 50, 500]) } as const,
    })),
  ];
}

export function drawExtraFaults(
  kinds: readonly ExtraFault[],
  seed: number,
  nodes: readonly string[],
  { fromMs, stormMs }: Span,
): Plan["faults"] {
  return [
    ...(kinds.includes("clocks") ? drawJumps(new Random(seed, 78), nodes, fromMs, stormMs) : []),
    ...(kinds.includes("copies") ? drawRollbacks(new Random(seed, 80), nodes, fromMs, stormMs) : []),
    ...(kinds.includes("files") ? drawCorrections(seed, nodes, fromMs, stormMs) : []),
    ...(kinds.includes("operator") ? drawOperations(new Random(seed, 91), nodes, { fromMs, stormMs }) : []),
  ];
}
