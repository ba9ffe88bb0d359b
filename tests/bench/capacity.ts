// Measures a large store on three real nodes, beside an empty store and beside etcd with the same data, on the disk of
// TMPDIR. It prints each row as soon as it is known. Linux only.
//
//   deno task bench capacity [--keys 1000000] [--value-bytes 270] [--master] [--no-etcd | --etcd PATH]
//     [--rounds 3] [--seconds 2] [--warm-up 50000] [--overwrite-seconds N] [--only REGEXP] [--profile]
//
// A key counts 40 bytes besides its value, so `--value-bytes 950` stores 0.99 GB. `--rounds` and `--seconds` apply to
// the rates. Before its rounds, each system gets `--warm-up` writes of that kind, or a tenth as many from a single
// client. Before the disk is measured, as many random keys are overwritten as the store has; `--overwrite-seconds` sets
// a time instead. `--only` selects among the phases rates, pauses, restart, disk and refill; puts is only the first
// rate, without the empty store. `--profile` prints where the nodes of the full store spend their time, which slows
// them down, and skips the pauses.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { MAX_KEYS, MAX_QUOTA_BYTES } from "../../src/store/limits.ts";
import { until } from "../support/until.ts";
import { type Contestant, etcdContestant, paxosContestant } from "./contestants.ts";
import { CLIENTS, DataSet, KEY_OVERHEAD_BYTES, keyOf } from "./data_set.ts";
import { Profile } from "./profile.ts";
import { medianOf, takeTurns, UNITS } from "./rounds.ts";
import { passV8FlagsToPrograms } from "./versions.ts";
import { cpuMsOf } from "./systems.ts";
import { figure, median } from "./table.ts";

const NODES = [0, 1, 2];
const PAUSES_SECONDS = 15;
const RESTARTS = 3;
const REFILL_WRITES_PER_SECOND = 1000;
const TIMEOUT_MS = 300_000;

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: {
        "keys": { type: "string", default: "1000000" },
        "value-bytes": { type: "string", default: "270" },
        "master": { type: "boolean" },
        "etcd": { type: "string", default: "etcd" },
        "no-etcd": { type: "boolean" },
        "rounds": { type: "string", default: "3" },
        "seconds": { type: "string", default: "2" },
        "overwrite-seconds": { type: "string", default: "0" },
        "warm-up": { type: "string", default: "50000" },
        "only": { type: "string", default: "" },
        "profile": { type: "boolean" },
      },
    });
    const number = (name: keyof typeof values, min: number, max: number) => {
      const value = Number(values[name]);
      if (Number.isInteger(value) && value >= min && value <= max) return value;
      throw new Error(`--${name} takes a whole number from ${min} to ${max}`);
    };
    const keys = number("keys", CLIENTS, MAX_KEYS - 1);
    const valueBytes = number("value-bytes", 20, 8000);
    if (keys * (KEY_OVERHEAD_BYTES + valueBytes) >= MAX_QUOTA_BYTES) {
      throw new Error(`the data must be smaller than the largest quota, ${MAX_QUOTA_BYTES} bytes`);
    }
    return {
      ...{ ...values, keys, valueBytes, only: new RegExp(values.only) },
      rounds: number("rounds", 1, 100),
      seconds: number("seconds", 1, 3600),
      warmUp: number("warm-up", 0, 10_000_000),
      overwriteMs: 1000 * number("overwrite-seconds", 0, 86_400),
    };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/capacity.ts.`);
    Deno.exit(2);
  }
}

const options = parseOptions();
if (!Deno.env.has("DENO_V8_FLAGS")) passV8FlagsToPrograms();

await using running = new AsyncDisposableStack();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => running.disposeAsync().finally(() => Deno.exit(130)));
}
const program = import.meta.resolve(options.profile ? "./profiled_node.ts" : "./probed_node.ts");
const startPaxos = async () => running.use(await paxosContestant(options.master ? ["--master"] : [], { program }));
const paxos = await startPaxos();
for (const node of paxos.cluster.running.values()) {
  node.exited.then((code) =>
    code === 0 || code > 128 || console.error(`A node has exited with ${code}:\n${node.tail}`)
  );
}
const full = new DataSet(paxos, options.keys, options.valueBytes);
const etcd = options["no-etcd"]
  ? undefined
  : new DataSet(running.use(etcdContestant(options.etcd)), options.keys, options.valueBytes);
const fullSets = etcd ? [full, etcd] : [full];

/** Prints the figures of the full store, the empty store and etcd, and the ratios of the first to the others. */
function printRow(title: string, ours: number, empty = NaN, theirs = NaN): void {
  printCells(title, [ours, empty, theirs, ours / empty, ours / theirs].map(figure));
}

function printCells(title: string, cells: readonly string[]): void {
  console.log(`| ${[title.padEnd(54), ...cells.map((cell) => cell.padEnd(12))].join(" | ")} |`);
}

/** Measures the full store, and then etcd. */
async function compare(title: string, measure: (data: DataSet) => Promise<number> | number): Promise<void> {
  printRow(title, await measure(full), NaN, etcd && await measure(etcd));
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1000;
}

async function profiled<T>(title: string, data: DataSet, work: () => Promise<T>): Promise<T> {
  if (!options.profile || data !== full) return await work();
  const profile = new Profile();
  const result = await profile.record(paxos.pids(), work);
  console.error(`${title}\n${profile}`);
  return result;
}

/** Returns the resident memory of the largest node, now or at its peak. */
function memoryMB({ system }: DataSet, field: "VmRSS" | "VmHWM"): number {
  const pattern = new RegExp(`^${field}:\\s+(\\d+) kB`, "m");
  const sizes = system.pids().map((pid) => Number(pattern.exec(Deno.readTextFileSync(`/proc/${pid}/status`))![1]));
  return Math.max(...sizes) * 1024 / 1e6;
}

/** Returns the allocated size of the largest node's files, as a multiple of the data. */
async function diskRatio({ system, bytes }: DataSet): Promise<number> {
  const sizes = await Promise.all(NODES.map(async (node) => {
    const { stdout } = await new Deno.Command("du", { args: ["-sc", "-B1", ...system.files(node)] }).output();
    return parseInt(new TextDecoder().decode(stdout).trim().split("\n").at(-1)!);
  }));
  return Math.max(...sizes) / bytes;
}

const POLLING = { timeoutMs: TIMEOUT_MS, intervalMs: 20, retryErrors: true };

async function untilReadable(system: Contestant, node: number): Promise<void> {
  await until(`node ${node} serves a read`, async () => await (await system.client(node)).get(keyOf(0)), POLLING);
}

/** A node that lags would work during the next system's turn. */
async function settle({ system }: DataSet): Promise<void> {
  for (const node of NODES) await untilReadable(system, node);
}

async function race(sets: readonly DataSet[], title: string, operation: "put" | "compareAndSet", clients: number) {
  for (const data of sets) {
    await data.run(operation, clients, { operations: options.warmUp / (clients === 1 ? 10 : 1) });
    await settle(data);
  }
  const rounds = await takeTurns(sets, options.rounds, async (data) => {
    const pids = data.system.pids();
    const cpuMs = await cpuMsOf(pids);
    const { writes, ms, p99Ms } = await profiled(
      title,
      data,
      () => data.run(operation, clients, { seconds: options.seconds }),
    );
    await settle(data);
    return { perSecond: 1000 * writes / ms, cpuUs: 1000 * (await cpuMsOf(pids) - cpuMs) / writes, p99Ms };
  });
  for (const [name, unit] of UNITS) {
    const figures = rounds.map((all) => medianOf(all, name));
    printRow(title + unit, figures[0]!, figures[fullSets.length], etcd && figures[1]);
  }
}

async function measureRates(isAll: boolean): Promise<void> {
  const empty = isAll ? new DataSet(await startPaxos(), CLIENTS, options.valueBytes) : undefined;
  await empty?.load();
  const sets = empty ? [...fullSets, empty] : fullSets;
  await race(sets, `put, ${CLIENTS} clients`, "put", CLIENTS);
  if (isAll) {
    await race(sets, `compare-and-set, ${CLIENTS} clients`, "compareAndSet", CLIENTS);
    await race(sets, "put, 1 client", "put", 1);
  }
  printCells("failed writes so far", [full.failed, empty?.failed ?? NaN, etcd?.failed ?? NaN, NaN, NaN].map(figure));
}

async function measurePauses(): Promise<void> {
  const nodes = [...paxos.cluster.running.values()];
  await Promise.all(nodes.map((node) => node.tell("start")));
  await full.run("put", CLIENTS, { seconds: PAUSES_SECONDS });
  const pauses = await Promise.all(nodes.map(async (node) => {
    const [line] = await Promise.all([node.line(/^pauses /), node.tell("stop")]);
    return JSON.parse(line.slice("pauses ".length)) as [totalMs: number, syncMs: number][];
  }));
  for (const [subject, syncShare] of [["event loop pauses", 0], ["the same without syncs", 1]] as const) {
    const lengths = pauses.map((all) => Float64Array.from(all, ([ms, syncMs]) => ms - syncShare * syncMs).sort());
    for (const [title, share] of [["99.9th percentile", 0.999], ["maximum", 1]] as const) {
      const ofNodes = lengths.map((sorted) => sorted[Math.ceil(share * sorted.length) - 1]!);
      printRow(`${subject}, ${title}, ms`, Math.max(...ofNodes));
    }
  }
}

async function measureDisk(): Promise<void> {
  const endMs = performance.now() + options.overwriteMs;
  const isDone = (written: number) => options.overwriteMs > 0 ? performance.now() > endMs : written >= options.keys;
  let highest = 0;
  let isOver = false;
  const overwriting = profiled("overwriting", full, () => full.overwrite(isDone)).finally(() => isOver = true);
  const watch = async () => {
    for (; !isOver; await sleep(1000)) highest = Math.max(highest, await diskRatio(full));
  };
  const [written] = await Promise.all([overwriting, watch()]);
  await settle(full);
  const last = await diskRatio(full);
  printRow(`disk / data, after overwriting ${figure(written * full.bytes / full.keys / 1e6)} MB`, last);
  printRow("disk / data, highest meanwhile", Math.max(highest, last));
  printRow("failed writes so far", full.failed);
}

async function killFollower(system: Contestant): Promise<number> {
  const node = (await system.leader() + 2) % NODES.length;
  await system.kill(node);
  return node;
}

async function measureRestarts(): Promise<void> {
  const rounds = await takeTurns(fullSets, RESTARTS, async ({ system }) => {
    const oldPids = system.pids();
    const node = await killFollower(system);
    const seconds = await secondsOf(() => system.start(node).then(() => untilReadable(system, node)));
    return { seconds, cpuSeconds: await cpuMsOf(system.pids().filter((pid) => !oldPids.includes(pid))) / 1000 };
  });
  for (const [name, unit] of [["seconds", ", s"], ["cpuSeconds", ": CPU s"]] as const) {
    const [ours, theirs] = rounds.map((all) => median(all.map((round) => round[name])));
    printRow(`restart until a linearizable read${unit}`, ours!, NaN, theirs);
  }
}

async function measureRefill(): Promise<void> {
  const { cluster } = paxos;
  const node = await killFollower(paxos);
  const name = cluster.names[node]!;
  cluster.wipe(name);
  const { failed } = full;
  let seconds = NaN;
  const { perSecond, slowestMs } = await full.atRate(REFILL_WRITES_PER_SECOND, async () => {
    seconds = await secondsOf(async () => {
      await paxos.start(node);
      await until(`node ${name} votes`, async () => (await cluster.client.status(name))?.votes, POLLING);
      await untilReadable(paxos, node);
    });
  });
  printRow("refilling a wiped node, s", seconds);
  printRow("writes meanwhile, per second", perSecond);
  printRow("writes meanwhile, failed", full.failed - failed);
  printRow("writes meanwhile, slowest, ms", slowestMs);
}

console.log(
  `${figure(full.keys)} keys, ${figure(full.bytes / 1e6)} MB, ${options.master ? "--master" : "default mode"}\n`,
);
printCells("Measurement", ["Full store", "Empty store", "etcd", "Full / empty", "Full / etcd"]);
printCells("-".repeat(54), Array(5).fill("-".repeat(12)));
await paxos.setQuota(MAX_QUOTA_BYTES);
await compare(
  "loading, s",
  (data) => profiled("loading", data, () => secondsOf(() => data.load().then(() => settle(data)))),
);
await compare("disk / data, after loading", diskRatio);
await compare("memory after loading, MB", (data) => memoryMB(data, "VmRSS"));
if (options.only.test("rates") || options.only.test("puts")) await measureRates(options.only.test("rates"));
if (options.only.test("pauses") && !options.profile) await measurePauses();
await compare("memory, steady, MB", (data) => memoryMB(data, "VmRSS"));
// The restarts precede the overwrites, which etcd does not get.
if (options.only.test("restart")) await measureRestarts();
if (options.only.test("disk")) await measureDisk();
await compare("memory, peak, MB", (data) => memoryMB(data, "VmHWM"));
if (options.only.test("refill")) {
  await measureRefill();
  printRow("memory, peak including the refill, MB", memoryMB(full, "VmHWM"));
}
