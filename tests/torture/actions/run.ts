// Three worker processes run 10,000 actions against a service that fails a tenth of its requests.
//
//   deno task fault actions [--master]
//
// Each worker and each node gets SIGKILL. A rolling deploy then changes the action's argument and the result's command.
// Every action must be done, keep its ID in all attempts, and have its result recorded once. The script prints how long
// the actions of a killed worker have waited for another.
import { parseArgs } from "node:util";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { assertEquals } from "../../assert.ts";
import { range } from "../../bench/apps/data.ts";
import { median } from "../../bench/table.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";
import { HANG_MS, until } from "../../support/until.ts";
import { log, optionsOf } from "../deploys/script.ts";
import { audit } from "./audit.ts";
import { type Hold, Service } from "./service.ts";
import Billing, { type Payment } from "./version_1.ts";

const ACTIONS = 10_000;
/** Each fault gets its own new orders, so that it hits a busy cluster on a host of any speed. */
const ORDERS_PER_FAULT = 1000;
const BATCH = 100;

const { master } = optionsOf(
  "tests/torture/actions/run.ts",
  () => parseArgs({ args: Deno.args, options: { master: { type: "boolean" } } }).values,
);

let deployed = 1;
let placed = 0;
const service = new Service();
const workers: PaxosProcess[] = [];
const interrupted: { order: number; killedAtMs: number }[] = [];
const cluster = await Cluster.create({
  serveArgs: () => [
    "--quiet",
    "--node",
    fromFileUrl(new URL(`version_${deployed}.ts`, import.meta.url)),
    ...master ? ["--master"] : [],
  ],
});
const billing = cluster.client.connect(Billing, { timeoutMs: HANG_MS });

async function place(count = ORDERS_PER_FAULT): Promise<void> {
  for (const end = placed + count; placed < end; placed += BATCH) {
    const write = () => billing.do("place", range(placed, placed + BATCH), { idempotencyKey: `${placed}` });
    await until("the orders are placed", write, { holds: () => true, retryErrors: true });
  }
}

/** Leaves some work for the next step. */
async function untilMostAreCharged(): Promise<void> {
  await until("the workers catch up", () => placed - service.charged.size, { holds: (left) => left < 300 });
}

async function startWorker(index: number): Promise<void> {
  const args = [cluster.configFile, service.url, `${deployed}`];
  const printed = (line: string) => log(`worker ${index}, version ${args[2]}: ${line}`);
  workers[index] = new PaxosProcess(args, printed, { NO_PROXY: "*" }, import.meta.resolve("./worker.ts"));
  await workers[index].line(/^started$/);
}

async function restartWorker(index: number): Promise<void> {
  assertEquals(await workers[index]!.kill("SIGTERM"), 0, `the exit code of worker ${index}`);
  await startWorker(index);
}

async function crashWorker(index: number, { requests, released }: Hold): Promise<void> {
  log(`kill -9 worker ${index}`);
  interrupted.push(...requests.map(({ order }) => ({ order, killedAtMs: performance.now() })));
  await workers[index]!.kill();
  released.resolve();
  await startWorker(index);
}

function holdWorker(index: number): Promise<Hold> {
  return service.hold(workers[index]!.pid);
}

async function startNode(node: string): Promise<void> {
  await cluster.start(node);
  const read = () => cluster.client.kv.get("absent", { node });
  await until(`node ${node} serves a read`, read, { holds: ({ outcome }) => outcome === "value" });
}

async function crashEachProcess(): Promise<void> {
  for (const index of workers.keys()) {
    const [hold] = await Promise.all([holdWorker(index), place()]);
    await crashWorker(index, hold);
    await untilMostAreCharged();
  }
  for (const node of cluster.names) {
    await place();
    log(`kill -9 node ${node}`);
    await cluster.kill([node]);
    await untilMostAreCharged();
    await startNode(node);
  }
}

/** One worker is ahead of the data. Of the old ones, one finishes its actions in the new version, and one dies. */
async function deploy(): Promise<void> {
  const [finishing, dying] = await Promise.all([holdWorker(1), holdWorker(2), place()]);
  deployed = 2;
  await restartWorker(0);
  for (const node of cluster.names) {
    await place(ORDERS_PER_FAULT / 2);
    log(`deploy to node ${node}`);
    await cluster.kill([node], "SIGTERM");
    await startNode(node);
  }
  await cluster.until("A", "version 2 takes effect", ({ machine }) => machine?.version === 2);
  finishing.released.resolve();
  await restartWorker(1);
  await crashWorker(2, dying);
}

async function finalPayments(): Promise<(readonly Payment[])[]> {
  await until("no action or result is left", () => billing.timers.list({ state: "all" }), {
    holds: (timers) => timers.length === 0,
    retryErrors: true,
    intervalMs: 200,
  });
  const payments: (readonly Payment[])[] = [];
  for (let from = 0; from < ACTIONS; from += BATCH) {
    payments.push(...await billing.ask("payments", range(from, from + BATCH)));
  }
  return payments;
}

function printDelays(): void {
  const seconds = interrupted.flatMap(({ order, killedAtMs }) => {
    const next = service.requests.find((request) => request.order === order && request.atMs > killedAtMs);
    return next === undefined ? [] : [(next.atMs - killedAtMs) / 1000];
  });
  const [least, middle, most] = [Math.min(...seconds), median(seconds), Math.max(...seconds)].map((s) => s.toFixed(1));
  log(`${seconds.length} actions ran again ${least} to ${most} s after their worker's kill (median ${middle} s)`);
}

try {
  await cluster.start();
  await cluster.founded();
  await Promise.all([0, 1, 2].map(startWorker));
  await crashEachProcess();
  await deploy();
  await place(ACTIONS - placed);
  await untilMostAreCharged();
  log(audit(service.requests, await finalPayments()));
  printDelays();
  log(`passed: each of ${ACTIONS} actions was done, had one ID, and was recorded once`);
} catch (error) {
  log(`FAILED: ${(error as Error).message}`);
  Deno.exitCode = 1;
}
await Promise.all(workers.map((worker) => worker.kill()));
await cluster[Symbol.asyncDispose]();
Deno.exit();
