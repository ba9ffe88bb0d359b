// Connections that are lost one by one while all machines work.
import type { Random } from "../../machine/random.ts";
import type { Fault, Plan } from "./fault_profile.ts";

type Connection = readonly [from: string, to: string];

/** Draws connections that are lost for a while: a single one, or all but those of one node. Most storms have none. */
export function drawLostConnections(
  random: Random,
  nodes: readonly string[],
  { fromMs, stormMs }: { readonly fromMs: number; readonly stormMs: number },
): Plan["faults"] {
  return Array.from({ length: random.chance(0.7) ? 0 : 1 + random.below(6) }, () => {
    const [a, b] = random.shuffled(nodes);
    const connections = random.chance(0.5) ? bothWays([[a!, b!]]) : allBut(nodes, (name) => name === a);
    const fault: Fault = { kind: "cut", connections, forMs: random.pick([50, 500, 4000]) * random.between(0.5, 1.5) };
    return { atMs: random.between(fromMs, stormMs), fault };
  });
}

/**
 * Draws connections that stay lost, although one node still reaches a majority. In systems like Raft the cluster may stand still for as long
 * as they are lost.
 *
 * Source: Ng, Haridi and Carbone, *Omni-Paxos: Breaking the Barriers of Partial Connectivity*, EuroSys 2023, section 2.
 */
export function drawLasting(random: Random, nodes: readonly string[], master: string | null): readonly Connection[] {
  const old = master ?? random.pick(nodes);
  const [hub, ...others] = random.shuffled(nodes.filter((name) => name !== old));
  switch (random.pick(["quorum loss", "constrained election", "chain"] as const)) {
    case "quorum loss":
      return allBut(nodes, (name) => name === hub);
    case "constrained election":
      return [...allBut(nodes, (name) => name === hub), ...bothWays([[old, hub!]])];
    case "chain": {
      const line = [old, hub!, ...others];
      return allBut(nodes, (a, b) => Math.abs(line.indexOf(a) - line.indexOf(b)) === 1);
    }
  }
}

/** Returns all connections, except for those that stay. */
export function allBut(nodes: readonly string[], stays: (a: string, b: string) => boolean): Connection[] {
  const pairs = nodes.flatMap((a, index) => nodes.slice(index + 1).map((b) => [a, b] as const));
  return bothWays(pairs.filter(([a, b]) => !stays(a, b) && !stays(b, a)));
}

function bothWays(pairs: readonly Connection[]): Connection[] {
  return pairs.flatMap(([a, b]) => [[a, b], [b, a]] as const);
}
