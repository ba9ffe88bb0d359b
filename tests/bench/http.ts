// Measures the HTTP service beside three Consul servers, on the same disk (TMPDIR). It needs Linux, and wrk and consul
// on the PATH.
//
//   deno task bench http [--rounds 5] [--seconds 1] [--write]
//   deno task bench http [--rounds 5] [--seconds 1] [--only REGEXP] [--systems REGEXP] [--against VERSION|CHECKOUT]
//
// `--only` selects rows by their title, and `--systems` columns: consul, default, master, default+secret and
// master+secret. `--write` puts the table into the documents. `--against` needs no Consul.
import { parseArgs } from "node:util";
import { fromFileUrl } from "@std/path";
import { all } from "../consul/programs.ts";
import { startConsulCluster } from "./consul_cluster.ts";
import { cpuMsOf, hasProgram, leaderOf, startPaxos } from "./systems.ts";
import { formatTable, median, rounded, withRatio, writeTable } from "./table.ts";
import { passHeapFlagToPrograms, printComparisons, programOf } from "./versions.ts";

const KEYS = Array.from({ length: 64 }, (_, i) => `k${i}`);
/** V8 needs a few seconds to compile a path. */
const WARM_UP_SECONDS = 3;
const SCRIPT = fromFileUrl(import.meta.resolve("./http.lua"));

const MODES = [
  { name: "default", heading: "Default", flags: [], secret: false },
  { name: "master", heading: "`--master`", flags: ["--master"], secret: false },
  { name: "default+secret", heading: "Default, secret", flags: [], secret: true },
  { name: "master+secret", heading: "`--master`, secret", flags: ["--master"], secret: true },
];

interface Workload {
  readonly method: "PUT" | "GET";
  readonly clients: number;
  /** Whether clients go to all nodes instead of the leader. */
  readonly spread?: boolean;
  /** Whether clients use `/values` instead of Consul's API. */
  readonly native?: boolean;
}

const WORKLOADS: readonly Workload[] = (["PUT", "GET"] as const).flatMap((method) => [
  { method, clients: 64 },
  { method, clients: 1 },
  { method, clients: 64, spread: true },
  { method, clients: 64, spread: true, native: true },
]);

interface System {
  readonly heading: string;
  readonly isConsul?: boolean;
  readonly pids: readonly number[];
  readonly httpPorts: readonly number[];
  readonly token?: string | undefined;
  leader(): Promise<number>;
}

interface Figures {
  readonly perSecond: number;
  /** The CPU time of all nodes per request. */
  readonly cpuUs: number;
}

/** The figures of each round, by row title and system. */
type Results = Map<string, Map<System, Figures[]>>;

function titleOf({ method, clients, spread, native }: Workload): string {
  const who = clients === 1 ? "1 client" : `${clients} clients`;
  return `${method}${native ? " `/values`" : ""}, ${who}${spread ? " on all nodes" : ""}`;
}

function parseOptions() {
  try {
    const { rounds, seconds, only, systems, against, write } = parseArgs({
      args: Deno.args,
      options: {
        rounds: { type: "string", default: "5" },
        seconds: { type: "string", default: "1" },
        only: { type: "string", default: "" },
        systems: { type: "string", default: "" },
        against: { type: "string" },
        write: { type: "boolean" },
      },
    }).values;
    if (![rounds, seconds].every((text) => /^[1-9]\d*$/.test(text))) {
      throw new Error("--rounds and --seconds take positive whole numbers");
    }
    if (write && (only || systems || against)) {
      throw new Error("--write needs the whole table: leave out --only, --systems and --against");
    }
    const workloads = WORKLOADS.filter((workload) => new RegExp(only).test(titleOf(workload)));
    const modes = MODES.filter(({ name }) => new RegExp(systems).test(name));
    const withConsul = against === undefined && new RegExp(systems).test("consul");
    if (workloads.length === 0) throw new Error(`--only matches none of: ${WORKLOADS.map(titleOf).join("; ")}`);
    if (modes.length === 0 && !withConsul) throw new Error("--systems matches no system");
    if (!hasProgram("wrk")) throw new Error("wrk is not installed: apt-get install wrk");
    if (withConsul && !hasProgram("consul")) {
      throw new Error("consul is not on the PATH: install it, or leave it out with --systems 'default|master'");
    }
    return { rounds: Number(rounds), seconds: Number(seconds), workloads, modes, withConsul, against, write };
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/http.ts.`);
    Deno.exit(2);
  }
}

function pathOf({ method, native }: Workload, key: string): string {
  return native ? `/values/${key}` : `/v1/kv/${key}${method === "GET" ? "?consistent" : ""}`;
}

function headersOf({ token }: System): [string, string][] {
  return token === undefined ? [] : [["Authorization", `Bearer ${token}`]];
}

/** Writes every key, and tries the workload's request on every node, because wrk would count a redirect as a success. */
async function prepare(system: System, workload: Workload): Promise<void> {
  for (const method of new Set(["PUT", workload.method] as const)) {
    await all(KEYS.map(async (key, i) => {
      const url = `http://127.0.0.1:${system.httpPorts[i % 3]}${pathOf({ ...workload, method }, key)}`;
      const body = method === "PUT" ? "v".repeat(100) : null;
      const response = await fetch(url, { method, body, headers: headersOf(system), redirect: "manual" });
      const text = await response.text();
      if (response.status !== 200) throw new Error(`${system.heading}: ${method} ${url}: ${response.status} ${text}`);
    }));
  }
}

let runs = 0;

/** Runs one wrk process. Throws unless every request has succeeded. */
async function runWrk(system: System, port: number, workload: Workload, keys: readonly string[], seconds: number) {
  const { success, stdout, stderr } = await new Deno.Command("wrk", {
    args: [
      ...["--threads=1", `--connections=${workload.clients}`, `--duration=${seconds}s`, `--script=${SCRIPT}`],
      ...headersOf(system).map(([name, value]) => `--header=${name}: ${value}`),
      ...[`http://127.0.0.1:${port}`, "--", workload.method, `${++runs}`],
      ...keys.map((key) => pathOf(workload, key)),
    ],
  }).output();
  const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  const summary: Record<"requests" | "seconds" | "badStatuses" | "socketErrors", number> = JSON.parse(
    /^\{.*\}$/m.exec(output)?.[0] ?? "{}",
  );
  if (success && summary.requests > 0 && summary.badStatuses + summary.socketErrors === 0) return summary;
  throw new Error(`${system.heading}: not every ${workload.method} has succeeded. Is the host busy?\n${output}`);
}

/** Each node that gets load has its own wrk process, with a share of the clients and of the keys. */
async function measure(system: System, workload: Workload, seconds: number): Promise<Figures> {
  const ports = workload.spread ? system.httpPorts : [system.httpPorts[await system.leader()]!];
  const cpuMs = await cpuMsOf(system.pids);
  const summaries = await all(ports.map((port, node) => {
    const clients = Math.ceil((workload.clients - node) / ports.length);
    const keys = KEYS.filter((_, i) => i % ports.length === node);
    return runWrk(system, port, { ...workload, clients }, keys, seconds);
  }));
  const requests = summaries.reduce((sum, { requests }) => sum + requests, 0);
  return {
    perSecond: summaries.reduce((sum, { requests, seconds }) => sum + requests / seconds, 0),
    cpuUs: (await cpuMsOf(system.pids) - cpuMs) * 1000 / requests,
  };
}

/** The systems take turns, in an order that rotates. */
async function compete(systems: readonly System[], workload: Workload): Promise<Map<System, Figures[]>> {
  for (const system of systems) {
    await prepare(system, workload);
    await measure(system, workload, WARM_UP_SECONDS);
  }
  const figures = new Map(systems.map((system) => [system, [] as Figures[]]));
  for (let round = 0; round < options.rounds; round++) {
    for (const turn of systems.keys()) {
      const system = systems[(round + turn) % systems.length]!;
      figures.get(system)!.push(await measure(system, workload, options.seconds));
    }
  }
  return figures;
}

async function startModes(program?: string): Promise<System[]> {
  const started: System[] = [];
  for (const { heading, flags, secret } of options.modes) {
    const serveArgs = ["--quiet", ...flags];
    const paxos = running.use(await startPaxos({ serveArgs, http: true, secret, ...program && { program } }));
    started.push({ ...paxos, heading, leader: () => leaderOf(paxos.cluster) });
  }
  return started;
}

/** Returns Consul and the modes, or the modes of this checkout followed by those of the other version. */
async function startSystems(): Promise<System[]> {
  if (options.against !== undefined) {
    passHeapFlagToPrograms();
    const theirs = await startModes(await programOf(options.against, running));
    return [...await startModes(import.meta.resolve("../../main.ts")), ...theirs];
  }
  if (!options.withConsul) return await startModes();
  const consul = running.use(await startConsulCluster());
  return [{ ...consul, heading: `Consul ${consul.version}`, isConsul: true }, ...await startModes()];
}

/** A native row is compared with the same load on Consul's API. */
function formatResults(systems: readonly System[], results: Results): string {
  const medianOf = (workload: Workload, system: System | undefined, name: keyof Figures) =>
    median((system && results.get(titleOf(workload))?.get(system))?.map((figures) => figures[name]) ?? []);
  const consul = systems.find(({ isConsul }) => isConsul);
  const cell = (workload: Workload, system: System) => {
    const perSecond = medianOf(workload, system, "perSecond");
    if (Number.isNaN(perSecond)) return "";
    const peers = system === consul ? NaN : medianOf({ ...workload, native: false }, consul, "perSecond");
    return `${withRatio(perSecond, peers, "higher")}, ${rounded(medianOf(workload, system, "cpuUs"))} µs`;
  };
  return formatTable([
    ["Workload", ...systems.map(({ heading }) => heading)],
    ...options.workloads.map((workload) => [titleOf(workload), ...systems.map((system) => cell(workload, system))]),
  ]);
}

function reportVersions(other: string, results: Results): void {
  const comparisons = ([["perSecond", ", per second"], ["cpuUs", ": CPU µs"]] as const).flatMap(([name, unit]) =>
    [...results].flatMap(([title, bySystem]) => {
      const rounds = [...bySystem.values()].map((all) => all.map((figures) => figures[name]));
      return options.modes.map(({ name: mode }, i) => {
        return { title: title + unit, mode, ours: rounds[i]!, theirs: rounds[options.modes.length + i]! };
      });
    })
  );
  printComparisons(other, comparisons);
}

const options = parseOptions();
await using running = new AsyncDisposableStack();
const systems = await startSystems();
const results: Results = new Map();
for (const workload of options.workloads) {
  console.error(titleOf(workload));
  const able = systems.filter(({ isConsul }) => !(isConsul && workload.native));
  results.set(titleOf(workload), await compete(able, workload));
}
if (options.against === undefined) {
  const table = formatResults(systems, results);
  console.log(table);
  if (options.write) writeTable("## HTTP", table);
} else {
  reportVersions(options.against, results);
}
