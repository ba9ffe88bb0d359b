// Faults that storms have only on request. Each kind has its own stream of random numbers, so the rest of a storm stays the same.
import { allBut } from "./connections.ts";
import type { Program } from "../world/protocol_v1.ts";
import { Random } from "../../machine/random.ts";
import type { Plan } from "./fault_profile.ts";

/**
 * `clocks`: somebody sets the wall clocks, and machines are suspended. `copies`: older copies of state files come back. `files`:
 * configuration files name different founders until somebody corrects them. `versions`: nodes begin with the first release, are upgraded,
 * and sometimes go back.
 */
export type ExtraFault = "clocks" | "copies" | "files" | "versions";

/** The faults that can be requested. */
export const EXTRA_FAULTS: readonly ExtraFault[] = ["clocks", "copies", "files", "versions"];

/** How far somebody sets a wall clock, in milliseconds. */
const JUMPS_MS = [25, 300, 3000, 3_600_000];

/** Draws wall clocks that are set forward and back, and machines that are suspended: one at a time, or all. */
function drawJumps(random: Random, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  return Array.from({ length: random.pick([1, 4, 30]) }, () => {
    const names = random.chance(0.3) ? nodes : [random.pick(nodes)];
    const atMs = random.between(fromMs, stormMs);
    if (random.chance(0.2)) {
      return {
        atMs,
        fault: { kind: "suspend", names, forMs: random.pick([50, 500, 4000]) * random.between(0.5, 1.5) },
      };
    }
    const byMs = random.pick([1, 1, -1]) * Math.round(random.pick(JUMPS_MS) * random.between(0.5, 1.5));
    return { atMs, fault: { kind: "set_clock", names, byMs, forMs: 0 } };
  });
}

/** Draws machines that start from a copy of their state that is older by this time. */
function drawOldCopies(random: Random, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  return Array.from({ length: 1 + random.below(6) }, () => {
    const forMs = random.pick([5, 50, 500]) * random.between(0.5, 1.5);
    return { atMs: random.between(fromMs, stormMs), fault: { kind: "put_back", names: [random.pick(nodes)], forMs } };
  });
}

/** Draws which nodes begin with the first release: all, or some. */
export function drawPrograms(seed: number, nodes: readonly string[]): readonly Program[] {
  const random = new Random(seed, 81);
  const rate = random.pick([0.5, 1]);
  return nodes.map(() => random.chance(rate) ? "first" : "newest");
}

/** Draws the founders that each file names: all, or only some of them, always the same. `null` stands for all. */
export function drawFiles(seed: number, founders: readonly string[]): readonly (readonly string[] | null)[] {
  const random = new Random(seed, 83);
  const some = random.shuffled(founders).slice(0, random.between(2, founders.length)).sort();
  return founders.map((name) => some.includes(name) && random.chance(0.7) ? some : null);
}

/**
 * Draws when files are corrected, one after the other. Some of them stay wrong until the calm. In half of the storms the nodes with different
 * files do not hear each other at first, so that they may found clusters apart.
 */
function drawCorrections(
  seed: number,
  nodes: readonly string[],
  fromMs: number,
  stormMs: number,
): Plan["faults"] {
  const random = new Random(seed, 84);
  const files = drawFiles(seed, nodes);
  const hears = (a: string, b: string) => files[nodes.indexOf(a)] === files[nodes.indexOf(b)];
  const cut = { kind: "cut", connections: allBut(nodes, hears), forMs: random.pick([500, 2000]) } as const;
  return [
    ...(fromMs === 0 && random.chance(0.5) ? [{ atMs: 0, fault: cut }] : []),
    ...random.shuffled(nodes).slice(random.below(nodes.length)).map((name) => ({
      atMs: random.between(fromMs, stormMs),
      fault: { kind: "configure", names: [name], forMs: random.pick([5, 50, 500]) } as const,
    })),
  ];
}

/** Draws nodes that get another program, one at a time. In most storms all get the newest, and some of them go back before. */
function drawInstallations(random: Random, nodes: readonly string[], fromMs: number, stormMs: number): Plan["faults"] {
  const install = (name: string, program: Program) => ({
    atMs: random.between(fromMs, stormMs),
    fault: { kind: "install", names: [name], program, forMs: random.pick([5, 50, 500]) * random.between(0.5, 1.5) },
  } as const);
  const upgraded = random.chance(0.8) ? nodes : nodes.slice(random.below(nodes.length));
  const back = Array.from({ length: random.pick([0, 0, 1, 4]) }, () => random.pick(nodes));
  return [...upgraded.map((name) => install(name, "newest")), ...back.map((name) => install(name, "first"))];
}

/** Returns the planned faults of these kinds. */
export function drawExtraFaults(
  kinds: readonly ExtraFault[],
  seed: number,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
): Plan["faults"] {
  return [
    ...(kinds.includes("clocks") ? drawJumps(new Random(seed, 78), nodes, fromMs, stormMs) : []),
    ...(kinds.includes("copies") ? drawOldCopies(new Random(seed, 80), nodes, fromMs, stormMs) : []),
    ...(kinds.includes("files") ? drawCorrections(seed, nodes, fromMs, stormMs) : []),
    ...(kinds.includes("versions") ? drawInstallations(new Random(seed, 82), nodes, fromMs, stormMs) : []),
  ];
}
