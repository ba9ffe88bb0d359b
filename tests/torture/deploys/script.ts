// The options and the output that the scripts with the shop have in common.
import { printTable } from "../../bench/table.ts";
import { type Call, latencies } from "./load.ts";

export interface Phase {
  readonly title: string;
  /** `NaN` for a selection of calls. */
  readonly ms: number;
  readonly calls: readonly Call[];
}

export function log(line: string): void {
  console.log(`${(performance.now() / 1000).toFixed(1).padStart(6)} s  ${line}`);
}

/** Exits with code 2 if `parse` throws. */
export function optionsOf<T>(script: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of ${script}.`);
    Deno.exit(2);
  }
}

export function parseItems(text: string): number {
  const items = Number(text);
  if (Number.isInteger(items) && items >= 5000 && items <= 550_000) return items;
  throw new Error("--items takes a whole number from 5000 to 550000");
}

/** Prints the phases that a run has added, and exits with its verdict. */
export async function conclude(run: Promise<void>, phases: readonly Phase[]): Promise<never> {
  const failure = await run.then(() => null, (error: Error) => error.message);
  const endings = ["unavailable", "unknown", "undeclared"];
  printTable([
    ["Phase", "Time, s", "Calls", "Unavailable", "Unknown", "Undeclared", "p50, ms", "p99, ms", "Slowest, ms"],
    ...phases.map(({ title, ms, calls }) => [
      title,
      ms / 1000,
      calls.length,
      ...endings.map((ending) => calls.filter((call) => call.ending === ending).length),
      ...latencies(calls),
    ]),
  ]);
  log(failure === null ? "passed: all answers, sums and indexes were exact" : `FAILED: ${failure}`);
  Deno.exit(failure === null ? 0 : 1);
}
