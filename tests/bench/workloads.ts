// Measures both modes on the work of a coordination service, beside etcd or another version of paxos, on the same disk
// (TMPDIR). Linux only.
//
//   deno task workloads [--rounds 5] [--seconds 1] [--only REGEXP] [--etcd PATH] [--write | --profile]
//   deno task workloads [--rounds 5] [--seconds 1] [--only REGEXP] --against VERSION|CHECKOUT
//
// `--write` puts the table and the chart into the documents. `--profile` prints where the nodes spend their time in each
// workload, which slows them down. `--against` needs no etcd.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { resourceUsage } from "../../src/cli/bench/processes.ts";
import { drawRatios } from "../pictures/ratios.ts";
import { type Contestant, etcdContestant, paxosContestant } from "./contestants.ts";
import { etcdVersion } from "./etcd_cluster.ts";
import { Profile } from "./profile.ts";
import { cpuMsOf } from "./systems.ts";
import { formatTable, median, rounded, withRatio, writeTable } from "./table.ts";
import { passHeapFlagToPrograms, printComparisons, programOf } from "./versions.ts";

function parseOptions() {
  try {
    const { rounds, seconds, only, ...others } = parseArgs({
      args: Deno.args,
      options: {
        rounds: { type: "string", default: "5" },
        seconds: { type: "string", default: "1" },
        only: { type: "string", default: "" },
        etcd: { type: "string", default: "etcd" },
        against: { type: "string" },
        write: { type: "boolean" },
        profile: { type: "boolean" },
      },
    }).values;
    if (!(Number(rounds) > 0 && Number(seconds) > 0)) throw new Error("--rounds and --seconds take positive numbers");
    if ([others.against, others.write, others.profile].filter((given) => given !== undefined).length > 1) {
      throw new Error("--against, --write and --profile exclude each other");
    }
    return { rounds: Number(rounds), roundMs: Number(seconds) * 1000, only: new RegExp(only), ...others };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/workloads.ts.`);
    Deno.exit(2);
  }
}

const options = parseOptions();
const MODES = [{ name: "default", flags: [] }, { name: "--master", flags: ["--master"] }];
const DOCS = new URL("../../src/docs/", import.meta.url);

type Operation = "put" | "compareAndSet" | "get";
type Figures = Readonly<Record<string, number>>;

interface Workload {
  readonly clients: number;
  /** The operations, which the clients take in turn. */
  readonly operations: readonly Operation[];
  /** Whether clients go to all nodes instead of the leader. */
  readonly spread?: boolean;
  readonly reportsCpu?: boolean;
}

const valueOf = (number: number) => String(number).padStart(100, "0");
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

/** Runs closed-loop clients, each with its own key. */
async function load(system: Contestant, title: string, workload: Workload): Promise<Figures> {
  const { clients, operations, spread, reportsCpu } = workload;
  const leader = await system.leader();
  const all = await Promise.all(Array.from({ length: clients }, (_, i) => system.client(spread ? i % 3 : leader)));
  await Promise.all(all.map((client, i) => client.put(`k${i}`, valueOf(0))));
  const [cpuMs, beganMs] = [await cpuMsOf(system.pids()), performance.now()];
  let done = 0;
  await Promise.all(all.map(async (client, i) => {
    const [key, operation] = [`k${i}`, operations[i % operations.length]!];
    for (let n = 0; performance.now() - beganMs < options.roundMs; n++, done++) {
      const succeeded = await (operation === "compareAndSet"
        ? client.compareAndSet(key, valueOf(n), valueOf(n + 1))
        : client[operation](key, valueOf(n + 1)));
      if (!succeeded) {
        throw new Error(`${title}: ${operation} has failed`);
      }
    }
  }));
  const figures = { [`${title}, per second`]: done / (performance.now() - beganMs) * 1000 };
  return reportsCpu
    ? { ...figures, [`${title}: CPU µs`]: (await cpuMsOf(system.pids()) - cpuMs) * 1000 / done }
    : figures;
}

/** Kills the leader of a busy cluster, and tries another node every 10 ms until a write succeeds. */
async function failover(system: Contestant): Promise<Figures> {
  const leader = await system.leader();
  const client = await system.client(leader);
  // The random part spreads the kills between lease renewals.
  for (const endMs = performance.now() + 300 + 700 * Math.random(); performance.now() < endMs;) {
    await client.put("k0", "x");
  }
  const killedMs = performance.now();
  const exited = system.kill(leader);
  let tookMs: number | undefined;
  while (tookMs === undefined) {
    if (performance.now() - killedMs > 30_000) throw new Error("no write has succeeded within 30 s of the kill");
    system.client((leader + 1) % 3).then((other) => other.put("k0", "x")).then((succeeded) => {
      if (succeeded) tookMs ??= performance.now() - killedMs;
    }, () => {});
    await sleep(10);
  }
  await exited;
  await system.restart(leader);
  return { "no writes after `kill -9`, ms": tookMs };
}

async function idle(system: Contestant, stored: string): Promise<Figures> {
  const written = () =>
    sum(system.pids().map((pid) => Number(/^write_bytes: (\d+)/m.exec(Deno.readTextFileSync(`/proc/${pid}/io`))![1])));
  await sleep(2000);
  const before = written();
  await sleep(6000);
  return {
    [`${stored}idle disk writes, kB/s`]: (written() - before) / 6000,
    "memory of the largest node, MB": Math.max(
      ...(await resourceUsage(system.pids()))!.map((use) => use.memoryBytes / 1e6),
    ),
  };
}

async function startModes(nodeOptions: Parameters<typeof paxosContestant>[1]) {
  const started = [];
  for (const { flags } of MODES) started.push(running.use(await paxosContestant(flags, nodeOptions)));
  return started;
}

if (options.profile || options.against) passHeapFlagToPrograms();

await using running = new AsyncDisposableStack();
/** The modes of this checkout, followed by etcd or the modes of the other version. */
const systems: Contestant[] = [];
let isVersion1 = false;
if (options.against === undefined) {
  const ours = await startModes(options.profile ? { program: import.meta.resolve("./profiled_node.ts") } : {});
  systems.push(...ours, running.use(etcdContestant(options.etcd)));
} else {
  const theirs = await startModes({ program: await programOf(options.against, running) });
  isVersion1 = theirs[0]!.isVersion1;
  // Both versions get the same Deno flags and the same transport.
  systems.push(...await startModes({ program: import.meta.resolve("../../main.ts"), udp: isVersion1 }), ...theirs);
}
/** The figures of all rounds, by row and system. */
const rows = new Map<string, number[][]>();

function record(system: Contestant, figures: Figures): void {
  for (const [row, figure] of Object.entries(figures)) {
    if (!rows.has(row)) rows.set(row, systems.map(() => []));
    rows.get(row)![systems.indexOf(system)]!.push(figure);
  }
}

/** The systems take turns, in an order that rotates. Rounds before the first are warm-ups. */
async function compete(title: string, warmUps: number, measure: (system: Contestant) => Promise<Figures>) {
  if (!options.only.test(title)) return;
  console.error(title);
  const profiled = options.profile && warmUps > 0 ? systems.slice(0, MODES.length) : [];
  const profiles = new Map(profiled.map((system) => [system, new Profile()]));
  for (let round = -warmUps; round < options.rounds; round++) {
    for (const turn of systems.keys()) {
      const system = systems.at((round + turn) % systems.length)!;
      const profile = round >= 0 ? profiles.get(system) : undefined;
      const figures = await (profile?.record(system.pids(), () => measure(system)) ?? measure(system));
      if (round >= 0) record(system, figures);
    }
  }
  [...profiles.values()].forEach((profile, i) => console.error(`  ${MODES[i]!.name}\n${profile}`));
}

const race = (title: string, workload: Workload, warmUps = 1) =>
  compete(title, warmUps, (system) => load(system, title, workload));

await race("put, 1 client", { clients: 1, operations: ["put"], reportsCpu: true }, 6);
await race("put, 64 clients", { clients: 64, operations: ["put"], reportsCpu: true }, 2);
await race("put, 64 clients on all nodes", { clients: 64, operations: ["put"], spread: true });
await race("compare-and-set, 64 clients", { clients: 64, operations: ["compareAndSet"] });
await race("a quarter compare-and-set", { clients: 64, operations: ["compareAndSet", "put", "put", "put"] });
await race("get, 1 client", { clients: 1, operations: ["get"] });
await race("get, 64 clients on all nodes", { clients: 64, operations: ["get"], spread: true, reportsCpu: true });
if (!isVersion1) {
  for (const system of systems) {
    const client = await system.client(await system.leader());
    for (let i = 0; i < 250; i++) {
      if (!await client.put(`filler${i}`, "x".repeat(1000))) throw new Error("the store could not be filled");
    }
  }
  await race("250 kB stored: put, 1 client", { clients: 1, operations: ["put"] });
  await race("250 kB stored: compare-and-set", { clients: 64, operations: ["compareAndSet"] });
}
if (options.only.test("idle")) {
  const stored = isVersion1 ? "" : "250 kB stored: ";
  await Promise.all(systems.map(async (system) => record(system, await idle(system, stored))));
}
await compete("failover", 0, failover);
await running.disposeAsync();

const isRate = (title: string) => title.endsWith("per second");
const sortedRows = [...rows].sort(([a], [b]) => Number(isRate(b)) - Number(isRate(a)));

function reportVersions(other: string): void {
  const comparisons = sortedRows.flatMap(([title, figures]) =>
    MODES.map(({ name }, i) => ({ title, mode: name, ours: figures[i]!, theirs: figures[MODES.length + i]! }))
  );
  printComparisons(other, comparisons);
}

function reportEtcd(): void {
  const results = sortedRows.map(([title, figures]) => {
    const medians = figures.map(median);
    return { title, medians, ratios: medians.slice(0, 2).map((ours) => ours / medians[2]!) };
  });
  const etcd = etcdVersion(options.etcd);
  const table = formatTable([
    ["Workload", etcd, "Default", "`--master`"],
    ...results.map(({ title, medians }) => [
      title,
      rounded(medians[2]!),
      ...medians.slice(0, 2).map((ours) => withRatio(ours, medians[2]!, isRate(title) ? "higher" : "lower")),
    ]),
  ]);
  console.log(table);
  if (!options.write) return;

  const rates = results.filter(({ title }) => isRate(title))
    .map(({ title, ratios }) => [title.replace(", per second", ""), ratios] as const);
  Deno.writeTextFileSync(new URL("pictures/workloads.svg", DOCS), drawRatios(etcd, ["default", "--master"], rates));
  writeTable("# Benchmarks", table);
}

if (options.against === undefined) reportEtcd();
else reportVersions(options.against);
