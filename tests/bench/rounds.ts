// How `workloads`, `http` and `disturbances` take turns, and what they report about a load.
import { median, rounded, withRatio } from "./table.ts";

/** A cluster is measured as cold after this many writes by one client. */
export const COLD_WRITES = 2500;

/** When a load ends. */
export type Limit = { readonly operations: number } | { readonly seconds: number };

export interface Performance {
  readonly perSecond: number;
  /** The CPU time of all nodes per operation. */
  readonly cpuUs: number;
  readonly p99Ms: number;
}

/** What follows a row's title when the figures are listed separately. */
export const UNITS = [["perSecond", ", per second"], ["cpuUs", ": CPU µs"], ["p99Ms", ": p99 ms"]] as const;

/** Cold rounds end by count, because a faster system would otherwise be warmer in the next round. */
export function coldRound(clients: number): Limit {
  return { operations: clients === 1 ? 500 : 3000 };
}

export function percentile(values: readonly number[], percent: number): number {
  return Float64Array.from(values).sort()[Math.ceil(values.length * percent / 100) - 1] ?? NaN;
}

/** Returns the results by system and round. The order of the systems rotates. */
export async function takeTurns<System, Result>(
  systems: readonly System[],
  rounds: number,
  measure: (system: System) => Promise<Result>,
): Promise<Result[][]> {
  const results = systems.map((): Result[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const turn of systems.keys()) {
      const index = (round + turn) % systems.length;
      results[index]!.push(await measure(systems[index]!));
    }
  }
  return results;
}

export function medianOf(rounds: readonly Performance[], name: keyof Performance): number {
  return median(rounds.map((round) => round[name]));
}

/** Formats the medians as a table cell. A figure is bold if the peer wins by a visible margin. */
export function formatPerformance(rounds: readonly Performance[], peers: readonly Performance[] = []): string {
  if (rounds.length === 0) return "";
  const cost = (name: keyof Performance, unit: string) => {
    const text = `${rounded(medianOf(rounds, name))} ${unit}`;
    return medianOf(rounds, name) >= 1.05 * medianOf(peers, name) ? `**${text}**` : text;
  };
  const rate = withRatio(medianOf(rounds, "perSecond"), medianOf(peers, "perSecond"), "higher");
  return `${rate}, ${cost("cpuUs", "µs")}, ${cost("p99Ms", "ms")}`;
}
