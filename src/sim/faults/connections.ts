// Partial network partitions: individual links fail while all hosts stay up.
import type { Random } from "../../machine/define/random.ts";
import type { Fault, Plan, Span } from "./fault_profile.ts";

type Connection = readonly [from: string, to: string];

/** Draws temporary failures of one link, or of all links except one node's. Most storms have none. */
export function drawLinkFailures(random: Random, nodes: readonly string[], { fromMs, stormMs }: Span): Plan["faults"] {
  return Array.from({ length: random.chance(0.7) ? 0 : 1 + random.below(6) }, () => {
    const [a, b] = random.shuffled(nodes);
    const connections = random.chance(0.5) ? bothWays([[a!, b!]]) : linksExcept(nodes, (name) => name === a);
    const fault: Fault = { kind: "cut", connections, forMs: random.pick([50, 500, 4000]) * random.between(0.5, 1.5) };
    return { atMs: random.between(fromMs, stormMs), fault };
  });
}

/**
 * Draws a permanent partial partition in which one node still reaches a majority. These can stall Raft.
 *
 * Source: Ng, Haridi and Carbone, *Omni-Paxos: Breaking the Barriers of Partial Connectivity*, EuroSys 2023, section 2.
 */
export function drawPermanentPartition(
  random: Random,
  nodes: readonly string[],
  master: string | null,
): readonly Connection[] {
  const old = master ?? random.pick(nodes);
  const [hub, ...others] = random.shuffled(nodes.filter((name) => name !== old));
  switch (random.pick(["quorum loss", "constrained election", "chain"] as const)) {
    case "quorum loss":
      return linksExcept(nodes, (name) => name === hub);
    case "constrained election":
      return [...linksExcept(nodes, (name) => name === hub), ...bothWays([[old, hub!]])];
    case "chain": {
      const line = [old, hub!, ...others];
      return linksExcept(nodes, (a, b) => Math.abs(line.indexOf(a) - line.indexOf(b)) === 1);
    }
  }
}

/** Returns both directions of every link that `stays` does not select. */
export function linksExcept(nodes: readonly string[], stays: (a: string, b: string) => boolean): Connection[] {
  const pairs = nodes.flatMap((a, index) => nodes.slice(index + 1).map((b) => [a, b] as const));
  return bothWays(pairs.filter(([a, b]) => !stays(a, b) && !stays(b, a)));
}

function bothWays(pairs: readonly Connection[]): Connection[] {
  return pairs.flatMap(([a, b]) => [[a, b], [b, a]] as const);
}
