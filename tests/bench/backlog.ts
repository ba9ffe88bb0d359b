// Restarts three nodes with a backlog of overdue timers, in both modes, beside another version. From the first timer's
// run to the last, four clients send commands in a closed loop, and another renews a key lease of two seconds.
//
//   deno task bench backlog [--timers 100000] [--against previous] [--seconds 180]
//
// `--seconds` limits each drain. The exit code is 1 if this checkout exceeds that, fails a command, loses a lease, or
// does not run each timer exactly once. The other version's faults are only reported.
import { parseArgs } from "node:util";
import { PaxosClient } from "../../src/client/client.ts";
import { fromFileUrl } from "../../src/system/platform/paths.ts";
import { assert } from "../assert.ts";
import type { Cluster } from "../support/cluster.ts";
import { sleep, until } from "../support/until.ts";
import type Backlog from "./backlog_machine.ts";
import { type PaxosOptions, startPaxos } from "./systems.ts";
import { printTable } from "./table.ts";
import { serverOf } from "./versions.ts";

const MODES = [{ name: "Default", flags: [] }, { name: "`--master`", flags: ["--master"] }];
const MACHINE = fromFileUrl(new URL("./backlog_machine.ts", import.meta.url));
const CLIENTS = 4;
const KEY_LEASE_MS = 2000;
const TIMERS_PER_COMMAND = 1000;
const POLL_MS = 50;
const PATIENT = { timeoutMs: 60_000 };
const MASTER_LEASE_ENDED = /is no longer master|the lease of node \w+ has expired/;

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: {
        timers: { type: "string", default: "100000" },
        against: { type: "string", default: "previous" },
        seconds: { type: "string", default: "180" },
      },
    });
    const number = (name: keyof typeof values, min: number, max: number) => {
      const value = Number(values[name]);
      if (Number.isInteger(value) && value >= min && value <= max) return value;
      throw new Error(`--${name} takes a whole number from ${min} to ${max}`);
    };
    return { ...values, timers: number("timers", 1, 1_000_000), limitMs: 1000 * number("seconds", 1, 3600) };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/backlog.ts.`);
    Deno.exit(2);
  }
}

/** Schedules the timers, kills the nodes, and returns once the timers are overdue. */
async function buildBacklog(cluster: Cluster): Promise<void> {
  const machine = cluster.client.connect<typeof Backlog>({ ...PATIENT, version: 1 });
  // A new cluster makes no reservations, so a small backlog would take another path than a large one.
  for (let count = 0; count < 25; count++) await machine.do("order");
  const at = Date.now() + 5000 + options.timers / 5;
  for (let from = 0; from < options.timers; from += TIMERS_PER_COMMAND) {
    await machine.do("schedule", { at, from, to: Math.min(from + TIMERS_PER_COMMAND, options.timers) });
  }
  await cluster.kill();
  assert(Date.now() < at, "the timers were due before the nodes stopped: use a quieter host");
  await sleep(at - Date.now() + 1000);
}

/** A failed command counts with the time after which its client gave up. */
async function sendCommands(client: PaxosClient, isOver: () => boolean) {
  const machine = client.connect<typeof Backlog>({ version: 1 });
  const calls: { ms: number; hasFailed: boolean }[] = [];
  do {
    const startMs = performance.now();
    const hasFailed = await machine.do("order").then(() => false, () => true);
    calls.push({ ms: performance.now() - startMs, hasFailed });
  } while (!isOver());
  return calls;
}

/** Returns whether the lease was granted, and has lasted to the end. */
async function holdKeyLease({ kv }: PaxosClient, isOver: () => boolean): Promise<boolean> {
  const written = await kv.put("holder", "alive", { ttlMs: KEY_LEASE_MS });
  if (written.outcome !== "chosen") return false;
  while (!isOver()) await Promise.all([kv.renew(written.lease!), sleep(KEY_LEASE_MS / 3)]);
  return (await kv.renew(written.lease!)).outcome === "chosen";
}

/** The total alone would not reveal one timer that was lost and another that ran twice. */
async function countRunOnce({ kv }: PaxosClient): Promise<number> {
  let count = 0;
  for await (const page of kv.pages("_machine/runs/", PATIENT)) {
    if (page.outcome !== "value") throw new Error(`the runs could not be listed: ${page.reason}`);
    count += page.entries.filter(({ text }) => text === "1").length;
  }
  return count;
}

async function measure(flags: readonly string[], version: Pick<PaxosOptions, "program">) {
  await using stack = new AsyncDisposableStack();
  const log: string[] = [];
  const printed = (_: string, line: string) => void log.push(line);
  const { cluster } = stack.use(
    await startPaxos({ ...version, serveArgs: ["--quiet", ...flags], machine: MACHINE, printed }),
  );
  const connect = async () =>
    stack.adopt(await PaxosClient.open({ cluster: cluster.cluster, nodes: cluster.nodes }), (one) => one.close());
  await buildBacklog(cluster);
  await cluster.start();
  const observer = await connect();
  const holder = await connect();
  const clients = await Promise.all(Array.from({ length: CLIENTS }, connect));
  // A local read of the item needs neither a quorum nor a turn of the machine.
  const runs = async () => {
    const found = await observer.kv.get("_machine/totals/runs", { local: true });
    return found.outcome === "value" ? Number(found.entry?.text ?? 0) : 0;
  };
  await until("the first timer has run", runs, { holds: (count) => count > 0, intervalMs: POLL_MS });

  log.length = 0;
  const startMs = performance.now();
  let isOver = false;
  const sending = Promise.all(clients.map((client) => sendCommands(client, () => isOver)));
  const holding = holdKeyLease(holder, () => isOver);
  while (await runs() < options.timers && performance.now() - startMs < options.limitMs) await sleep(POLL_MS);
  const drainMs = performance.now() - startMs;
  isOver = true;

  const calls = (await sending).flat().sort((a, b) => a.ms - b.ms);
  const percentile = (share: number) => calls[Math.ceil(share * calls.length) - 1]!.ms;
  const failed = calls.filter(({ hasFailed }) => hasFailed).length;
  const lost = [
    ...await holding ? [] : ["key"],
    ...log.some((line) => MASTER_LEASE_ENDED.test(line)) ? ["master"] : [],
  ];
  const runOnce = await countRunOnce(observer);
  const isDrained = drainMs < options.limitMs;
  const drain = isDrained ? (drainMs / 1000).toFixed(1) : `over ${options.limitMs / 1000}`;
  return {
    cells: [drain, runOnce, calls.length, failed, ...[0.5, 0.99, 1].map(percentile), lost.join(", ") || "none"],
    hasPassed: isDrained && runOnce === options.timers && failed === 0 && lost.length === 0,
  };
}

const options = parseOptions();
await using stack = new AsyncDisposableStack();
const program = await serverOf(options.against, stack);
const rows = [];
for (const { name, flags } of MODES) {
  const ours = await measure(flags, {});
  const theirs = await measure(flags, { program });
  rows.push([name, "This checkout", ...ours.cells], [name, options.against, ...theirs.cells]);
  if (!ours.hasPassed) Deno.exitCode = 1;
}
printTable([
  ["Mode", "Version", "Drain, s", "Ran once", "Commands", "Failed", "p50, ms", "p99, ms", "Slowest, ms", "Leases lost"],
  ...rows,
]);
if (Deno.exitCode !== 0) console.error("error: this checkout has failed a check: see its rows above.");
