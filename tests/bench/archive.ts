// Measures the follower of an archive, and the reading of its points beside that of a backup.
//
//   deno task bench archive [--keys 1000000] [--seconds 20]
//
// It runs with a tenth of the keys, and then with all. Each archive gets ten changes for each key, in random order.
// Then 64 writers put one key at a time. The follower's CPU time and memory come from /proc, so this needs Linux.
import { parseArgs } from "node:util";
import { readArchive } from "../../src/backup/archive/database.ts";
import { readIfArchive } from "../../src/backup/archive/reader.ts";
import { readAs } from "../../src/backup/import/formats.ts";
import { fileInput } from "../../src/backup/input.ts";
import type { Backup } from "../../src/backup/item.ts";
import { Random } from "../../src/machine/define/random.ts";
import { assert, assertEquals } from "../assert.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess, runPaxos } from "../support/paxos_process.ts";
import { HANG_MS, sleep, until } from "../support/until.ts";
import { log, optionsOf } from "../torture/deploys/script.ts";
import { median, printTable } from "./table.ts";

const WRITERS = 64;
const BATCH = 500;
/** The bulk writes wait while the archive lacks this many changes, so that the nodes' history has them all. */
const MAX_BACKLOG = 30_000;
const TICK_MS = 10;
const QUIET = { warn() {} };

const OPTIONS = { keys: { type: "string", default: "1000000" }, seconds: { type: "string", default: "20" } } as const;
const options = optionsOf("tests/bench/archive.ts", () => parseArgs({ args: Deno.args, options: OPTIONS }).values);

function cpuMsOf(pid: number): number {
  const fields = Deno.readTextFileSync(`/proc/${pid}/stat`).split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) * TICK_MS;
}

function peakMegabytesOf(pid: number): number {
  return Number(/VmHWM:\s*(\d+)/.exec(Deno.readTextFileSync(`/proc/${pid}/status`))![1]) * 1024 / 1e6;
}

function secondsToRead(read: () => Backup, keys: number): number {
  return median([0, 1, 2].map(() => {
    const beganMs = performance.now();
    using backup = read();
    assertEquals(Iterator.from(backup.items()).reduce((count) => count + 1, 0), keys);
    return (performance.now() - beganMs) / 1000;
  }));
}

async function measure(keys: number): Promise<Record<string, number>> {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  const { client: { kv }, directory } = cluster;
  const archive = `${directory}/archive.db`;
  const random = new Random(1);
  const keyOf = (index: number) => `accounts/${(Math.imul(index, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0")}`;
  const value = () => JSON.stringify({ owner: "ann@example.com", cents: random.below(1e9), status: "active" });
  const status = () =>
    readArchive(
      archive,
      (file) =>
        file.get<{ revision: number; age_seconds: number; position: number; period: number }>(
          "SELECT s.*, position, period FROM _status s, _points ORDER BY id DESC",
        ),
    )!;
  let written = 0;
  const writeBatch = async (indexOf: (offset: number) => number) => {
    const indexes = new Set(Array.from({ length: BATCH }, (_, offset) => indexOf(offset)));
    const steps = Array.from(indexes, (index) => ({ op: "set", key: keyOf(index), value: value() } as const));
    assertEquals((await kv.txn(steps, { timeoutMs: HANG_MS })).outcome, "chosen");
    written += steps.length;
  };
  const caughtUp = (backlog = 0) =>
    until("the archive catches up", () => written - status().position <= backlog, { retryErrors: true });

  await cluster.start();
  await cluster.founded();
  for (let first = 0; first < keys; first += BATCH) await writeBatch((offset) => first + offset);
  const follower = new PaxosProcess(["backup", "--follow", archive, "--config", cluster.configFile], log);
  await using _ = { [Symbol.asyncDispose]: async () => void await follower.kill() };
  await caughtUp();
  let middle = 0;
  const bulkCpuMs = cpuMsOf(follower.pid);
  while (written < 11 * keys) {
    for (let count = 0; count < 10; count++) await writeBatch(() => random.below(keys));
    await caughtUp(MAX_BACKLOG);
    if (written < 6 * keys) middle = status().revision;
  }
  await caughtUp();

  const before = written;
  const cpuMs = cpuMsOf(follower.pid);
  const beganMs = performance.now();
  const isRunning = () => performance.now() - beganMs < 1000 * Number(options.seconds);
  const writers = Promise.all(Array.from({ length: WRITERS }, async () => {
    for (; isRunning(); written++) {
      assertEquals((await kv.put(keyOf(random.below(keys)), value(), { timeoutMs: HANG_MS })).outcome, "chosen");
    }
  }));
  let age = 0;
  for (; isRunning(); await sleep(100)) age = Math.max(age, status().age_seconds);
  await writers;
  await caughtUp();
  assertEquals(status().period, 1, "the archive has a gap");
  const followed = {
    "Changes a second from 64 writers": (written - before) / Number(options.seconds),
    "Highest age of the archive, s": age,
    "CPU time for one of those changes, µs": 1000 * (cpuMsOf(follower.pid) - cpuMs) / (written - before),
    "CPU time for a change in bulk, µs": 1000 * (cpuMs - bulkCpuMs) / (before - keys),
    "Peak memory of the follower, MB": peakMegabytesOf(follower.pid),
    "Bytes on disk for a change": Deno.statSync(archive).size / written,
  };

  const backup = `${directory}/backup.json`;
  assertEquals((await cluster.paxos("backup", backup, "--checksum")).code, 0);
  await Promise.all([follower.kill("SIGTERM"), cluster.kill()]);
  const verifyBeganMs = performance.now();
  assert((await runPaxos(["verify", archive])).code === 0);
  return {
    ...followed,
    "Verifying the archive, s": (performance.now() - verifyBeganMs) / 1000,
    "Reading a backup, s": secondsToRead(() => readAs(fileInput(backup, "", ""), "paxos", QUIET), keys),
    "Reading the latest point, s": secondsToRead(() => readIfArchive(archive, "latest", QUIET)!, keys),
    "Reading the middle point, s": secondsToRead(() => readIfArchive(archive, `r${middle}`, QUIET)!, keys),
  };
}

const sizes = [Number(options.keys) / 10, Number(options.keys)];
const results = [await measure(sizes[0]!), await measure(sizes[1]!)];
printTable([
  ["Archive", ...sizes.map((keys) => `${keys.toLocaleString("en")} keys`)],
  ...Object.keys(results[0]!).map((title) => [title, ...results.map((result) => result[title]!)]),
]);
