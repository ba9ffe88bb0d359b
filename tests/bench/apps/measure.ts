// Measures one round on one database.
import { cpuUsage } from "node:process";
import { percentile, repeat, timed } from "../rounds.ts";
import type { Database } from "./database.ts";
import type { Driver } from "./driver.ts";
import { cpuUsWithChildren } from "./processes.ts";
import type { BulkRow, RateRow } from "./rows.ts";

/** In a bulk row, each item counts as an operation, and the latencies are those of the transfers beside it. */
export interface Round {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** CPU time per operation, including what lagging copies use afterwards. */
  readonly serverUs: number;
  readonly callerUs: number;
  /** `NaN` without a pool. */
  readonly poolSize: number;
}

/** `work` returns the latencies of its calls. */
export async function measure(
  database: Pick<Database, "pids" | "settle" | "pool">,
  work: () => Promise<number[]>,
  items?: number,
): Promise<Round> {
  const serversBefore = cpuUsWithChildren(database.pids());
  const callersBefore = cpuUsage();
  const { ms, result: latenciesMs } = await timed(work);
  const { user, system } = cpuUsage(callersBefore);
  await database.settle();
  const operations = items ?? latenciesMs.length;
  return {
    perSecond: 1000 * operations / ms,
    serverUs: (cpuUsWithChildren(database.pids()) - serversBefore) / operations,
    callerUs: (user + system) / operations,
    p50Ms: percentile(latenciesMs, 50),
    p99Ms: percentile(latenciesMs, 99),
    poolSize: database.pool?.size ?? NaN,
  };
}

export function measureRate(driver: Driver<Database>, row: RateRow, seconds: number): Promise<Round> {
  return measure(driver.database, () => {
    const endMs = performance.now() + 1000 * seconds;
    return repeat(() => driver[row.operation](), row.callers, () => performance.now() >= endMs);
  });
}

export function measureBulk(driver: Driver<Database>, { task, items, callers }: BulkRow): Promise<Round> {
  return measure(driver.database, async () => {
    let isOver = false;
    const done = (task === "load" ? driver.fillArchive(items) : driver.convert()).finally(() => isOver = true);
    const [latenciesMs] = await Promise.all([repeat(() => driver.transfer(), callers, () => isOver), done]);
    return latenciesMs;
  }, items);
}
