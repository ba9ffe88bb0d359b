// Measures 1,000 live queries in both modes: the rate of unrelated commands with and without them, in turns, and the
// time from sending a command until the last watcher of one query has its change. It also counts that query's runs.
//
//   deno task bench live [WATCHERS]
import { PaxosClient } from "../../src/client/client.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assertEquals } from "../assert.ts";
import { sleep } from "../support/until.ts";
import { PaxosBank } from "./banks.ts";
import { type PaxosContestant, paxosContestant } from "./contestants.ts";
import type Machine from "./live_machine.ts";
import { formatTable, median, rounded } from "./table.ts";

const WATCHERS = Number(Deno.args[0] ?? 1000);
const ROUNDS = 9;
const ROUND_MS = 2000;
const CHANGES = 20;
const SEATS = 20;
/** Long enough for new watches to reach every node, and for the nodes to forget those that have ended. */
const SETTLE_MS = 7000;
const CHANGE_INTERVAL_MS = 500;

/** Starts the watches, spread over the clients. */
async function watchers(system: PaxosContestant, clientCount: number, showOf: (watcher: number) => number) {
  const clients = await Promise.all(
    Array.from({ length: clientCount }, () => PaxosClient.fromConfig(system.cluster.configFile)),
  );
  const streams = Array.from(
    { length: WATCHERS },
    (_, i) => clients[i % clientCount]!.connect<typeof Machine>({ version: 1 }).watch("seatMap", showOf(i)),
  );
  const next = () => Promise.all(streams.map((stream) => stream.next()));
  await next();
  return { next, [Symbol.dispose]: () => clients.forEach((client) => client.close()) };
}

async function book(system: PaxosContestant, show: number, guest: string): Promise<void> {
  await system.cluster.client.connect<typeof Machine>({ version: 1 }).do("book", { show, seats: SEATS, guest });
}

/** Returns the median rates without and with live queries, and the median of their ratios. */
async function rates(system: PaxosContestant): Promise<string[]> {
  const bank = new PaxosBank(system, 10);
  await bank.open();
  for (let show = 0; show < WATCHERS; show++) await book(system, show, "nobody");
  const rate = async () => 1000 * (await bank.run(ROUND_MS)).writes / ROUND_MS;
  for (let warmUp = 0; warmUp < 8; warmUp++) await rate();
  const pairs: [number, number][] = [];
  for (let round = 0; round < ROUNDS; round++) {
    await sleep(SETTLE_MS);
    const without = await rate();
    using live = await watchers(system, 10, (watcher) => watcher);
    live.next();
    await sleep(SETTLE_MS);
    pairs.push([without, await rate()]);
  }
  await bank.audit();
  const share = median(pairs.map(([without, beside]) => beside / without));
  return [...[0, 1].map((side) => rounded(median(pairs.map((pair) => pair[side]!)))), `${Math.round(100 * share)} %`];
}

function runsByNode({ httpPorts }: PaxosContestant): Promise<number[]> {
  return Promise.all(httpPorts.map(async (port) => {
    const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    return Number(/^paxos_queries_total.*"seatMap".*"ok".* (\d+)$/m.exec(metrics)?.[1] ?? 0);
  }));
}

/** Returns the delay of a change, and the runs that it causes. */
async function changes(system: PaxosContestant, clientCount: number): Promise<string[]> {
  using live = await watchers(system, clientCount, () => 0);
  const delays: number[] = [];
  let runsBefore: number[] = [];
  for (let change = 0; change < CHANGES; change++) {
    const guest = `guest ${clientCount}.${change}`;
    const changed = live.next();
    await sleep(change === 0 ? SETTLE_MS : CHANGE_INTERVAL_MS);
    if (change === 0) runsBefore = await runsByNode(system);
    const beganMs = performance.now();
    const [answers] = await Promise.all([changed, book(system, 0, guest)]);
    delays.push(performance.now() - beganMs);
    for (const { value } of answers) assertEquals(value?.[0], guest);
  }
  const runs = (await runsByNode(system)).map((count, node) => rounded((count - runsBefore[node]!) / CHANGES));
  return [`${rounded(median(delays))}, ${rounded(Math.max(...delays))}`, runs.join(", ")];
}

const CLIENT_COUNTS = [10, 100];
const columns = [[
  "Measure",
  "Commands per second, without live queries",
  "Beside different live queries",
  "Share of the rate",
  ...CLIENT_COUNTS.flatMap((
    count,
  ) => [`Last watcher, in ${count} clients: median and longest, ms`, "Runs per change, at each node"]),
]];
for (const [name, flags] of [["Default", []], ["`--master`", ["--master"]]] as const) {
  const machine = fromFileUrl(new URL("./live_machine.ts", import.meta.url));
  await using system = await paxosContestant([...flags], { machine, http: true });
  const column = [name, ...await rates(system)];
  for (const count of CLIENT_COUNTS) column.push(...await changes(system, count));
  console.error(column.join(" | "));
  columns.push(column);
}
console.log(formatTable(columns[0]!.map((_, row) => columns.map((column) => column[row]!))));
