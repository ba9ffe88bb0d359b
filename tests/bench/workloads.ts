// Measures both modes on the work of a coordination service, beside etcd or another version of paxos, on the same disk
// (TMPDIR). Linux only.
//
//   deno task bench workloads [--rounds 5] [--seconds 1] [--etcd PATH] [--write]
//   deno task bench workloads [--rounds 5] [--seconds 1] [--only REGEXP] [--warm-up OPERATIONS]
//                             [--systems etcd,default,master] [--etcd PATH] [--profile | --against VERSION|CHECKOUT]
//
// `--write` puts the main tables, the chart and the README's summary into the documents. `--only` selects rows by their
// title, or `idle` or `failover`. `--warm-up` replaces the count of each warm row. `--profile` prints where the nodes
// spend their time in each workload, which slows them down. `--against` adds the selected modes of another version,
// and leaves etcd out unless `--systems` names it.
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { drawRatios } from "../pictures/ratios.ts";
import { type Contestant, etcdContestant, paxosContestant } from "./contestants.ts";
import { etcdVersion } from "./etcd_cluster.ts";
import { Profile } from "./profile.ts";
import { writeSpeedSummary } from "./readme.ts";
import {
  COLD_WRITES,
  coldRound,
  formatLoads,
  type Limit,
  medianOf,
  percentile,
  type Performance,
  takeTurns,
  UNITS,
} from "./rounds.ts";
import { type CostRow, formatCosts, parseSystems } from "./selection.ts";
import { cpuMsOf, largestMemoryMbOf } from "./systems.ts";
import { median, writeTables } from "./table.ts";
import { passV8FlagsToPrograms, printComparisons, serverOf } from "./versions.ts";

function parseOptions() {
  try {
    const { rounds, seconds, only, "warm-up": warmUp, ...others } = parseArgs({
      args: Deno.args,
      options: {
        rounds: { type: "string", default: "5" },
        seconds: { type: "string", default: "1" },
        only: { type: "string", default: "" },
        "warm-up": { type: "string" },
        systems: { type: "string" },
        etcd: { type: "string", default: "etcd" },
        against: { type: "string" },
        write: { type: "boolean" },
        profile: { type: "boolean" },
      },
    }).values;
    if (![rounds, seconds, warmUp ?? 1].every((text) => Number(text) > 0)) {
      throw new Error("--rounds, --seconds and --warm-up take positive numbers");
    }
    if (others.write && (only || warmUp || others.systems)) {
      throw new Error("--write needs the whole run: leave out --only, --systems and --warm-up");
    }
    if ([others.against, others.write, others.profile].filter((given) => given !== undefined).length > 1) {
      throw new Error("--against, --write and --profile exclude each other");
    }
    const { against, systems = against === undefined ? "etcd,default,master" : "default,master" } = others;
    const selected = parseSystems({ systems, against }, "etcd", others.etcd);
    return { rounds: Number(rounds), seconds: Number(seconds), warmUp, only: new RegExp(only), ...others, ...selected };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/workloads.ts.`);
    Deno.exit(2);
  }
}

const options = parseOptions();
const DOCS = new URL("../../src/docs/", import.meta.url);

type Operation = "put" | "compareAndSet" | "get";
type Figures = Readonly<Record<string, number>>;

interface Workload {
  readonly clients: number;
  /** The operations, which the clients take in turn. */
  readonly operations: readonly Operation[];
  /** Whether clients go to all nodes instead of the leader. */
  readonly spread?: boolean;
}

const ONE_WRITER: Workload = { clients: 1, operations: ["put"] };
const MANY_WRITERS: Workload = { clients: 64, operations: ["put"] };

const valueOf = (number: number) => String(number).padStart(100, "0");
const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);

/** Runs closed-loop clients, each with its own key. */
async function load(system: Contestant, { clients, operations, spread }: Workload, limit: Limit): Promise<Performance> {
  const leader = await system.leader();
  const all = await Promise.all(Array.from({ length: clients }, (_, i) => system.client(spread ? i % 3 : leader)));
  await Promise.all(all.map((client, i) => client.put(`k${i}`, valueOf(0))));
  const cpuMs = await cpuMsOf(system.pids());
  const beganMs = performance.now();
  const latenciesMs: number[] = [];
  let started = 0;
  const continues = () =>
    "operations" in limit ? started++ < limit.operations : performance.now() - beganMs < limit.seconds * 1000;
  await Promise.all(all.map(async (client, i) => {
    const key = `k${i}`;
    const operation = operations[i % operations.length]!;
    for (let n = 0; continues(); n++) {
      const sentMs = performance.now();
      const succeeded = await (operation === "compareAndSet"
        ? client.compareAndSet(key, valueOf(n), valueOf(n + 1))
        : client[operation](key, valueOf(n + 1)));
      if (!succeeded) {
        throw new Error(`a ${operation} has failed. Is the host busy?`);
      }
      latenciesMs.push(performance.now() - sentMs);
    }
  }));
  return {
    perSecond: latenciesMs.length / (performance.now() - beganMs) * 1000,
    cpuUs: (await cpuMsOf(system.pids()) - cpuMs) * 1000 / latenciesMs.length,
    p99Ms: percentile(latenciesMs, 99),
  };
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
  return { "outage after `kill -9`, ms": tookMs };
}

/** An idle master decides an instance about once a minute, which a shorter measurement would miss. */
const IDLE_MS = 62_000;

async function idle(system: Contestant): Promise<Figures> {
  const written = () =>
    sum(system.pids().map((pid) => Number(/^write_bytes: (\d+)/m.exec(Deno.readTextFileSync(`/proc/${pid}/io`))![1])));
  // A node that has started or grown first fills its reserve file, which is bounded and no cost of being idle.
  const reserves = () => [0, 1, 2].flatMap(system.files).filter((path) => path.endsWith(".reserve"));
  const reserved = () => sum(reserves().map((path) => Deno.statSync(path).size));
  for (let bytes = -1; bytes !== reserved();) {
    bytes = reserved();
    await sleep(2000);
  }
  const before = written();
  await sleep(IDLE_MS);
  return {
    "250 kB stored: idle disk writes, kB/s": (written() - before) / IDLE_MS,
    "memory of the largest node, MB": await largestMemoryMbOf(system.pids()),
  };
}

/** Starts the modes of this checkout, followed by those of the other version, and by etcd. */
async function startSystems(stack: AsyncDisposableStack): Promise<Contestant[]> {
  const startModes = async (nodeOptions: Parameters<typeof paxosContestant>[1]) => {
    const started = [];
    for (const { flags } of options.modes) started.push(stack.use(await paxosContestant(flags, nodeOptions)));
    return started;
  };
  const { against, profile, withPeer } = options;
  const theirs = against === undefined ? [] : await startModes({ program: await serverOf(against, stack) });
  const ours = await startModes(profile ? { program: import.meta.resolve("./profiled_node.ts") } : {});
  return [...ours, ...theirs, ...withPeer ? [stack.use(etcdContestant(options.etcd))] : []];
}

/** The figures of the loads and of the other measurements, by row, system and round. */
const loadRows = new Map<string, Performance[][]>();
const otherRows = new Map<string, number[][]>();

function record(figures: readonly Figures[][]): void {
  for (const row of Object.keys(figures[0]![0]!)) {
    otherRows.set(row, figures.map((rounds) => rounds.map((round) => round[row]!)));
  }
}

async function compete(systems: readonly Contestant[], title: string, workload: Workload, limit: Limit): Promise<void> {
  console.error(title);
  const profiled = options.profile ? systems.slice(0, options.modes.length) : [];
  const profiles = new Map(profiled.map((system) => [system, new Profile()]));
  const results = await takeTurns(systems, options.rounds, (system) => {
    const measure = () => load(system, workload, limit);
    return profiles.get(system)?.record(system.pids(), measure) ?? measure();
  });
  loadRows.set(title, results);
  [...profiles.values()].forEach((profile, i) => console.error(`  ${options.modes[i]!.name}\n${profile}`));
}

async function measureCold(title: string, workload: Workload): Promise<void> {
  if (!options.only.test(title)) return;
  await using stack = new AsyncDisposableStack();
  const systems = await startSystems(stack);
  await Promise.all(systems.map((system) => load(system, ONE_WRITER, { operations: COLD_WRITES })));
  await compete(systems, title, workload, coldRound(workload.clients));
}

async function measureWarm(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const systems = await startSystems(stack);
  const race = async (title: string, workload: Workload, warmUp = 20_000) => {
    if (!options.only.test(title)) return;
    await Promise.all(
      systems.map((system) => load(system, workload, { operations: Number(options.warmUp ?? warmUp) })),
    );
    await compete(systems, title, workload, { seconds: options.seconds });
  };
  await race("put, 1 client", ONE_WRITER);
  await race("put, 64 clients", MANY_WRITERS, 50_000);
  await race("put, 64 clients on all nodes", { ...MANY_WRITERS, spread: true });
  await race("compare-and-set, 64 clients", { clients: 64, operations: ["compareAndSet"] });
  await race("75 % put, 25 % compare-and-set", { clients: 64, operations: ["compareAndSet", "put", "put", "put"] });
  await race("get, 1 client", { clients: 1, operations: ["get"] });
  await race("get, 64 clients on all nodes", { clients: 64, operations: ["get"], spread: true }, 50_000);
  for (const system of systems) {
    const client = await system.client(await system.leader());
    for (let i = 0; i < 250; i++) {
      if (!await client.put(`filler${i}`, "x".repeat(1000))) throw new Error("the store could not be filled");
    }
  }
  // The rows above have already run this code.
  await race("250 kB stored: put, 1 client", ONE_WRITER, 2500);
  await race("250 kB stored: compare-and-set", { clients: 64, operations: ["compareAndSet"] }, 2500);
  if (options.only.test("idle")) {
    record(await Promise.all(systems.map(async (system) => [await idle(system)])));
  }
  if (options.only.test("failover")) record(await takeTurns(systems, options.rounds, failover));
}

function reportVersions(other: string): void {
  const loads = UNITS.flatMap(([name, unit]) =>
    [...loadRows].map(([title, results]) =>
      [title + unit, results.map((rounds) => rounds.map((round) => round[name]))] as const
    )
  );
  const comparisons = [...loads, ...otherRows].flatMap(([title, figures]) =>
    options.modes.map(({ name }, i) => ({
      title,
      mode: name,
      ours: figures[i]!,
      theirs: figures[options.modes.length + i]!,
    }))
  );
  printComparisons(other, comparisons);
}

/** Prints this checkout's figures, beside etcd's if it took part. */
function reportCheckout(): void {
  const { modes, withPeer } = options;
  const peer = withPeer ? "etcd" : undefined;
  const columns = [...withPeer ? [etcdVersion(options.etcd)] : [], ...modes.map(({ heading }) => heading)];
  const byColumn = <T>(bySystem: T[]) => [...withPeer ? bySystem.slice(-1) : [], ...bySystem.slice(0, modes.length)];
  const loads = formatLoads(columns, [...loadRows].map(([title, results]) => [title, byColumn(results)]), peer);
  const costs = [...otherRows].map(([title, figures]): CostRow => [title, byColumn(figures).map(median)]);
  const others = formatCosts("Measurement", columns, costs, peer);
  console.log([...loads, others].join("\n\n") + "\n");
  if (!options.write) return;

  const ratios = [...loadRows].map(([title, results]) => {
    const [plain, master, peer] = results.map((rounds) => medianOf(rounds, "perSecond"));
    return [title, [plain! / peer!, master! / peer!]] as const;
  });
  Deno.writeTextFileSync(
    new URL("pictures/workloads.svg", DOCS),
    drawRatios(columns[0]!, ["default", "--master"], ratios),
  );
  writeTables("## Writes and reads", loads.slice(0, 1));
  writeTables("## Idle cost and failover", [others]);
  writeSpeedSummary();
}

if (options.profile) passV8FlagsToPrograms();
await measureCold("put, 1 client, cold", ONE_WRITER);
await measureCold("put, 64 clients, cold", MANY_WRITERS);
await measureWarm();
if (options.against === undefined || options.withPeer) reportCheckout();
if (options.against !== undefined) reportVersions(options.against);
