// Restores a cluster to 50 times, and compares each result with the clients' own record of their writes.
//
//   deno task fault points [--seed N] [--seconds N] [--machine] [--master]
//
// While the clients write, the nodes get the faults of the torture test, and the follower is paused, stopped and
// killed. A time may be refused only if it lies in a gap. `tests/cli/archive_times_test.ts` is a small version with a
// planted fault.
import { parseArgs } from "node:util";
import { readIfArchive } from "../../../src/backup/archive/reader.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { fromFileUrl } from "../../../src/system/platform/paths.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess, runPaxos } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import { log, optionsOf } from "../deploys/script.ts";
import { Nemesis } from "../nemesis.ts";
import { FAULTY_NODE } from "../node.ts";
import { WriteRecord } from "./write_record.ts";

const TIMES = 50;
const WRITERS = 4;
const WRITE_TIMEOUT_MS = 3000;

const OPTIONS = {
  machine: { type: "boolean" },
  master: { type: "boolean" },
  seconds: { type: "string", default: "60" },
  seed: { type: "string", default: "1" },
} as const;
const { machine, master, seconds, seed } = optionsOf(
  "tests/torture/archive/points.ts",
  () => parseArgs({ args: Deno.args, options: OPTIONS }).values,
);
const random = new Random(Number(seed), 100);

const cluster = await Cluster.create({
  others: ["D"],
  program: FAULTY_NODE,
  serveArgs: [
    ...machine ? ["--node", fromFileUrl(new URL("version_1.ts", import.meta.url))] : [],
    ...master ? ["--master"] : [],
  ],
});
const archive = `${cluster.directory}/archive.db`;
const record = new WriteRecord();
const followerFaults = { paused: 0, killed: 0, stopped: 0, "stopped without catching up": 0 };
let follower: PaxosProcess | undefined;
let isOver = false;

async function startFollower(): Promise<void> {
  follower = new PaxosProcess(["backup", "--follow", archive, "--config", cluster.configFile], () => {});
  await follower.line(/following from|continuing after/);
}

/** Returns whether the follower says that it has caught up, and then checks that. */
async function stopFollower(): Promise<boolean> {
  const time = Date.now();
  const code = await follower!.kill("SIGTERM");
  if (code === 3 && follower!.tail.includes("may lack the changes after")) return false;
  assertEquals(code, 0, follower!.tail);
  using latest = readIfArchive(archive, "latest", { warn() {} })!;
  assertEquals(record.compare(Array.from(latest.items(), ({ value }) => value), time).missing, []);
  return true;
}

async function disturbFollower(): Promise<void> {
  for (let turn = 0; !isOver; turn++) {
    await sleep(random.below(2000));
    const fault = (["paused", "stopped", "killed"] as const)[turn % 3]!;
    followerFaults[fault]++;
    if (fault === "paused") void follower!.kill("SIGSTOP");
    else if (fault === "killed") await follower!.kill();
    else if (!await stopFollower()) followerFaults["stopped without catching up"]++;
    await sleep(random.below(4000));
    if (fault === "paused") void follower!.kill("SIGCONT");
    else await startFollower();
  }
}

async function keepWriting(): Promise<void> {
  for (; !isOver; await sleep(random.below(60))) {
    await record.write(cluster.client, machine && random.chance(0.7) ? "command" : "put", WRITE_TIMEOUT_MS);
  }
}

/** Half of the times are just after an acknowledgement or just before a start, where a small error shows. */
function pickTimes(from: number, to: number): number[] {
  const writes = record.writes.filter(({ beganMs, acknowledgedMs }) => from < beganMs && acknowledgedMs < to);
  assert(writes.length > TIMES, `only ${writes.length} writes were acknowledged`);
  return Array.from({ length: TIMES }, (_, index) => {
    const { beganMs, acknowledgedMs } = random.pick(writes);
    return index % 2 === 0 ? from + random.below(to - from) : index % 4 === 1 ? acknowledgedMs + 1 : beganMs - 1;
  }).sort((a, b) => b - a);
}

/** Returns whether the restore took place. */
async function restoreAndCompare(time: number, periods: readonly { from: string; to: string }[]): Promise<boolean> {
  const at = new Date(time).toISOString();
  const patient = ["--timeout", "30"];
  const { code, stderr } = await cluster.paxos(
    "restore",
    archive,
    "--at",
    at,
    "--overwrite",
    "--delete",
    "--force",
    ...patient,
  );
  if (code === 2 && stderr.includes("has a gap") && !periods.some(({ from, to }) => from <= at && at <= to)) {
    return false;
  }
  assertEquals(code, 0, stderr);
  const { values } = JSON.parse((await cluster.paxos("backup", "-", ...patient)).stdout);
  assertEquals(record.compare(Object.values(values), time), { missing: [], early: [] }, `the store of ${at} differs`);
  return true;
}

async function run(): Promise<void> {
  await cluster.start();
  await cluster.founded();
  await startFollower();
  const nemesis = new Nemesis(cluster, [...cluster.names, "D"], new Random(Number(seed), 1));
  const from = Date.now();
  await Promise.all([
    nemesis.injectFaults(1000 * Number(seconds)).finally(() => isOver = true),
    disturbFollower(),
    ...Array.from({ length: WRITERS }, keepWriting),
  ]);
  const to = Date.now();
  assertEquals(nemesis.violations, []);
  // The last write also settles those that the clients have given up.
  await until("a write succeeds", () => cluster.client.kv.put("end", ""), {
    holds: ({ outcome }) => outcome === "chosen",
  });
  assert(await stopFollower(), follower!.tail);
  const { periods } = JSON.parse((await runPaxos(["verify", archive, "--json"])).stdout);
  const acknowledged = record.writes.filter(({ acknowledgedMs }) => acknowledgedMs < Infinity).length;
  log(`${acknowledged} of ${record.writes.length} writes were acknowledged; periods: ${periods.length}`);
  log(`nodes: ${JSON.stringify(nemesis.counts)}; follower: ${JSON.stringify(followerFaults)}`);
  let restored = 0;
  for (const time of pickTimes(from, to)) restored += Number(await restoreAndCompare(time, periods));
  assert(restored > TIMES / 2, `only ${restored} times could be restored`);
  log(`passed: ${restored} restores were exact, and ${TIMES - restored} times were refused because of a gap`);
}

try {
  await run();
} catch (error) {
  log(`FAILED: ${(error as Error).message}`);
  Deno.exitCode = 1;
}
await follower?.kill();
await cluster[Symbol.asyncDispose]();
Deno.exit();
