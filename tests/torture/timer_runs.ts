// Checks the timers of timed_journal.ts.
import type { PaxosClient } from "../../src/client/client.ts";
import { until } from "../support/until.ts";
import type TimedJournal from "./timed_journal.ts";

/** A line of the journal, and how late each run of its timer was. */
export type TimerRuns = readonly [line: number, lateMs: readonly number[]];

/** Waits for the remaining timers, and reads the runs from each node. Returns the violations. */
export async function checkTimers(client: PaxosClient, nodes: readonly string[], timeoutMs: number): Promise<string[]> {
  const journal = client.connect<typeof TimedJournal>({ version: 1, timeoutMs });
  await until("no timer is left", () => journal.timers.list(), { holds: (left) => left.length === 0, intervalMs: 200 });
  const violations: string[] = [];
  for (const node of nodes) {
    const timers: TimerRuns[] = [];
    while (true) {
      const page = await journal.ask("runs", timers.at(-1)?.[0] ?? 0, { node });
      if (page.length === 0) break;
      timers.push(...page);
    }
    const problems = timerProblemsOf(timers);
    if (problems.length > 0) violations.push(`node ${node}: ${problems[0]} (${problems.length} in all)`);
  }
  return violations;
}

/** Each timer must have run exactly once, and not early. It may be late, because writes pause and the store is full. */
export function timerProblemsOf(timers: readonly TimerRuns[]): string[] {
  if (timers.length === 0) return ["no timer was scheduled"];
  return timers.flatMap(([line, runs]) => {
    if (runs.length !== 1) return [`the timer of line ${line} ran ${runs.length} times`];
    const lateMs = runs[0]!;
    return lateMs < 0 ? [`the timer of line ${line} ran ${-lateMs} ms early`] : [];
  });
}
