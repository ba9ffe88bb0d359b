// The tables of the benchmark.
import { formatTable, median, rounded, withBestInBold } from "../table.ts";
import type { Round } from "./measure.ts";

export interface TitledRounds {
  readonly row: { readonly title: string };
  /** The rounds of each system. */
  readonly rounds: readonly (readonly Round[])[];
}

/** A column that divides one system's figures by another's. Both are indexes of systems. */
export interface Ratio {
  readonly heading: string;
  readonly of: number;
  readonly to: number;
}

const DETAILS = [
  ["serverUs", "Servers' CPU time per operation, µs"],
  ["callerUs", "Callers' CPU time per operation, µs"],
  ["p50Ms", "Median latency, ms"],
  ["p99Ms", "99th percentile of latency, ms"],
] as const;

export function formatResults(
  headings: readonly string[],
  ratios: readonly Ratio[],
  results: readonly TitledRounds[],
  hasDetails: boolean,
): string[] {
  const table = (name: keyof Round, title: string, shown: readonly TitledRounds[]) => {
    const lines = shown.flatMap(({ row, rounds }) => {
      const figures = rounds.map((own) => own.map((round) => round[name]));
      if (figures.flat().every(Number.isNaN)) return [];
      const cells = withBestInBold(figures.map(median), name === "perSecond" ? "higher" : "lower");
      return [[row.title, ...cells, ...ratios.map(({ of, to }) => pairedRatio(figures[of]!, figures[to]!))]];
    });
    const head = [title, ...headings, ...ratios.map(({ heading }) => heading)];
    return lines.length > 0 ? [formatTable([head, ...lines])] : [];
  };
  return [
    ...table("perSecond", "Operations or items per second", results),
    ...table("p50Ms", "Median latency of a transfer, ms", results.filter(({ row }) => "task" in row)),
    ...hasDetails ? DETAILS.flatMap(([name, title]) => table(name, title, results)) : [],
  ];
}

/** Divides round by round, so that a change in the host's speed affects both sides. */
function pairedRatio(ours: readonly number[], theirs: readonly number[]): string {
  const ratio = median(ours.map((figure, round) => figure / theirs[round]!));
  if (!Number.isFinite(ratio)) return "";
  return `${ratio < 10 ? ratio.toPrecision(2) : rounded(ratio)}×`;
}
