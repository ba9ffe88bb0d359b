// How the systems in a benchmark take turns, and what it reports about a load.
import { formatTable, median, ratioCell, withBestInBold } from "./table.ts";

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

export async function timed<Result>(work: () => Promise<Result>): Promise<{ ms: number; result: Result }> {
  const beganMs = performance.now();
  const result = await work();
  return { ms: performance.now() - beganMs, result };
}

/** Returns the latencies of all calls. */
export async function repeat(call: () => Promise<unknown>, callers: number, isOver: () => boolean): Promise<number[]> {
  const latenciesMs: number[] = [];
  await Promise.all(Array.from({ length: callers }, async () => {
    do {
      const beganMs = performance.now();
      await call();
      latenciesMs.push(performance.now() - beganMs);
    } while (!isOver());
  }));
  return latenciesMs;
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

/** A workload's title, and the rounds of each system. A system that did not take part has none. */
export type LoadRow = readonly [title: string, systems: readonly (readonly Performance[])[]];

/**
 * Returns three tables of medians: the rates, the CPU times and the latencies. If `peer` names the first system, the
 * rates are followed by the ratios of the other systems to it.
 */
export function formatLoads(headings: readonly string[], rows: readonly LoadRow[], peer?: string): string[] {
  const table = (title: string, name: keyof Performance, better: "higher" | "lower", hasRatios = false) =>
    formatTable([
      [title, ...headings, ...hasRatios ? headings.slice(1).map((heading) => `${heading} ÷ ${peer}`) : []],
      ...rows.map(([workload, systems]) => {
        const figures = systems.map((rounds) => medianOf(rounds, name));
        const ratios = hasRatios ? figures.slice(1).map((ours) => ratioCell(ours, figures[0]!)) : [];
        return [workload, ...withBestInBold(figures, better), ...ratios];
      }),
    ]);
  return [
    table("Operations per second", "perSecond", "higher", peer !== undefined),
    table("CPU time per operation, µs", "cpuUs", "lower"),
    table("99th percentile of latency, ms", "p99Ms", "lower"),
  ];
}
