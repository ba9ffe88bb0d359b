// Fills the systems, warms their callers up, and lets them take turns.
import type { PaxosProcess } from "../../support/paxos_process.ts";
import type { Knowledge } from "../apps/driver.ts";
import type { Round } from "../apps/measure.ts";
import { cpuUsWithChildren } from "../apps/processes.ts";
import { takeTurns } from "../rounds.ts";
import type { CallRow } from "./rows.ts";
import { call, type Servers, startProcess, type System } from "./systems.ts";

const WARM_UP_ROUNDS = 4;

export interface Plan {
  readonly systems: readonly System[];
  readonly rounds: number;
  readonly seconds: number;
  readonly accounts: number;
  readonly orders: number;
}

interface Running {
  readonly system: System;
  readonly servers: Servers;
  knowledge: Knowledge;
}

/** One system in one row. */
interface Contestant {
  readonly running: Running;
  /** The process that calls the system. Its callers are those of the row, unless it is a web server. */
  readonly client: PaxosProcess;
  readonly callers: PaxosProcess;
  poolSize: number;
}

/** Yields the rounds of each system. The rows must agree in their mode, because they share their servers. */
export async function* measureCalls(plan: Plan, rows: readonly CallRow[]): AsyncGenerator<[CallRow, Round[][]]> {
  await using stack = new AsyncDisposableStack();
  const all: Running[] = [];
  for (const system of plan.systems) {
    const servers = await system.start(rows[0]!, stack);
    const orders = rows.some(({ operation }) => operation === "readPage") ? plan.orders : 0;
    all.push({ system, servers, knowledge: await call(await servers.embedded(), "fill", plan.accounts, orders) });
    await servers.settle();
  }
  for (const row of rows) yield [row, await measureRow(all, row, plan)];
}

async function measureRow(all: readonly Running[], row: CallRow, { rounds, seconds }: Plan): Promise<Round[][]> {
  await using stack = new AsyncDisposableStack();
  const contestants: Contestant[] = [];
  for (const running of all) {
    const { system, servers, knowledge } = running;
    const client = row.place === "remote" ? servers.remote : await servers.embedded();
    const port = row.place === "web" ? await call(client, "listen") : null;
    const callers = port === null ? client : startProcess(system.program, ["web", `${port}`], stack);
    await call(callers, "begin", row, knowledge);
    contestants.push({ running, client, callers, poolSize: NaN });
  }
  for (const contestant of contestants) await warmUp(contestant, WARM_UP_ROUNDS * seconds);
  const measured = await takeTurns(contestants, rounds, (contestant) => measure(contestant, seconds));
  for (const { running, callers } of contestants) running.knowledge = await call(callers, "end");
  return measured;
}

/** Also selects the fastest pool. Each gets two trials, because its first one prepares the statements. */
async function warmUp(contestant: Contestant, seconds: number): Promise<void> {
  const sizes = await call(contestant.client, "poolSizes");
  if (sizes.length === 0) return void await measure(contestant, seconds);
  const use = (size: number) => call(contestant.client, "usePool", contestant.poolSize = size);
  const trials = await takeTurns(sizes, 2, async (size) => {
    await use(size);
    return await measure(contestant, seconds / (2 * sizes.length));
  });
  await use(trials.flat().reduce((best, trial) => trial.perSecond > best.perSecond ? trial : best).poolSize);
}

/** Embedded callers count towards the servers' CPU time, and the clients of a web server towards nobody's. */
async function measure(
  { running: { servers }, client, callers, poolSize }: Contestant,
  seconds: number,
): Promise<Round> {
  const pids = servers.pids();
  const cpuUs = () => [pids, pids.includes(client.pid) ? [] : [client.pid]].map(cpuUsWithChildren);
  const before = cpuUs();
  const { calls, ms, p50Ms, p99Ms } = await call(callers, "round", seconds);
  await servers.settle();
  const [serverUs = NaN, callerUs = NaN] = cpuUs().map((us, i) => (us - before[i]!) / calls);
  return { perSecond: 1000 * calls / ms, p50Ms, p99Ms, serverUs, callerUs: callerUs || NaN, poolSize };
}
