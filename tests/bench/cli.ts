// Times one get and one put as whole processes, beside `consul kv`, `etcdctl` and an empty Deno program. It needs
// consul, etcd and etcdctl on the PATH.
//
//   deno task bench cli [--rounds 15] [--paxos PATH]
//
// It installs this checkout with npm into a temporary folder, unless `--paxos` names an installed program.
import { parseArgs } from "node:util";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { startConsul } from "../server/consul/programs.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { hasProgram } from "./systems.ts";
import { formatTable, median, ratioCell, rounded, withBestInBold } from "./table.ts";

/** The first run of a command fills Deno's caches, and makes the npm launcher build its bundle and bypass Node.js. */
const WARM_UP_ROUNDS = 2;
const KEY = "color";
const VALUE = "red";

type Line = readonly string[];

interface Cost {
  readonly ms: number;
  readonly cpuMs: number;
}

interface Contestant {
  readonly name: string;
  readonly put: Line;
  readonly get: Line;
}

function parseOptions(): { rounds: number; paxos?: string } {
  try {
    const { rounds, ...others } = parseArgs({
      args: Deno.args,
      options: { rounds: { type: "string", default: "15" }, paxos: { type: "string" } },
    }).values;
    if (!/^[1-9]\d*$/.test(rounds)) throw new Error("--rounds takes a positive whole number");
    for (const program of ["consul", "etcd", "etcdctl", others.paxos ?? "npm"]) {
      if (!hasProgram(program)) throw new Error(`cannot find ${program}`);
    }
    return { rounds: Number(rounds), ...others };
  } catch (error) {
    console.error(
      `error: ${(error as Error).message}\nThe requirements and options are at the top of tests/bench/cli.ts.`,
    );
    Deno.exit(2);
  }
}

/** Returns the CPU time of all child processes that have ended. Linux counts it in steps of 10 ms. */
function childrenCpuMs(): number {
  if (Deno.build.os !== "linux") return NaN;
  const [user, system] = Deno.readTextFileSync("/proc/self/stat").split(") ").at(-1)!.split(" ").slice(13);
  return 10 * (Number(user) + Number(system));
}

/** Runs a command that must succeed, and returns what it took from its start to its exit. */
async function time([program, ...args]: Line): Promise<Cost> {
  const command = new Deno.Command(program!, { args, env: { ETCDCTL_API: "3", CHECKPOINT_DISABLE: "1" } });
  const earlierCpuMs = childrenCpuMs();
  const beganMs = performance.now();
  const { success, stdout, stderr } = await command.output();
  const ms = performance.now() - beganMs;
  if (success) return { ms, cpuMs: childrenCpuMs() - earlierCpuMs };
  const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  throw new Error(`${program} ${args.join(" ")} failed: ${output}`);
}

function contestant(name: string, program: Line, flags: Line): Contestant {
  return { name, put: [...program, "put", ...flags, KEY, VALUE], get: [...program, "get", ...flags, KEY] };
}

/** Takes the median time, but the mean CPU time, which evens out its coarse steps. */
function summarize(costs: readonly Cost[]): Cost {
  return {
    ms: median(costs.map(({ ms }) => ms)),
    cpuMs: costs.reduce((sum, { cpuMs }) => sum + cpuMs, 0) / costs.length,
  };
}

/** Returns the cost of each command. They take turns, so that a change in the host's speed affects all alike. */
async function measure(lines: readonly Line[], rounds: number): Promise<Map<Line, Cost>> {
  const times = new Map(lines.map((line) => [line, [] as Cost[]]));
  for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++) {
    for (const [line, all] of times) all.push(await time(line));
  }
  return new Map([...times].map(([line, all]) => [line, summarize(all.slice(WARM_UP_ROUNDS))]));
}

async function main(): Promise<void> {
  const options = parseOptions();
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(
    Deno.makeTempDirSync({ prefix: "paxos-bench-cli-" }),
    (path) => Deno.removeSync(path, { recursive: true }),
  );
  const paxos = options.paxos ?? `${folder}/bin/paxos`;
  if (options.paxos === undefined) {
    await time(["npm", "install", "--global", `--prefix=${folder}`, "--install-links", "."]);
  }
  Deno.writeTextFileSync(`${folder}/empty.js`, "");

  const [open, secret] = [false, true].map((secret) => stack.use(new LocalCluster({ count: 3, secret })));
  const etcd = stack.adopt(EtcdCluster.start("etcd"), (cluster) => cluster.close());
  const { url } = stack.use(await startConsul());
  await Promise.all([open!.start(), secret!.start()]);

  const config = `--config=${open!.configFile}`;
  const consul = contestant("`consul kv`", ["consul", "kv"], [`-http-addr=${url}`]);
  const empty = [Deno.execPath(), "run", "--no-config", `${folder}/empty.js`];
  const contestants: Contestant[] = [
    contestant("`paxos kv`", [paxos, "kv"], [config]),
    contestant("`paxos kv`, with a secret", [paxos, "kv"], [`--config=${secret!.configFile}`]),
    {
      name: "`paxos get` and `propose`",
      put: [paxos, "propose", config, `--key=${KEY}`, VALUE],
      get: [paxos, "get", config, `--key=${KEY}`],
    },
    contestant("`deno task paxos kv`", [Deno.execPath(), "task", "paxos", "kv"], [config]),
    consul,
    contestant("`etcdctl`", ["etcdctl"], [`--endpoints=127.0.0.1:${await etcd.leader()}`]),
  ];
  const baseline: Contestant = { name: "an empty Deno program", put: empty, get: empty };
  const rows = [...contestants, baseline];
  const costs = await measure(rows.flatMap(({ put, get }) => [put, get]), options.rounds);
  const operations = ["get", "put"] as const;
  const tables = ([["Elapsed time", "ms"], ["CPU time", "cpuMs"]] as const).map(([title, unit]) => {
    const cost = (line: Line) => costs.get(line)![unit];
    const columns = operations.map((operation) => [
      ...withBestInBold(contestants.map((each) => cost(each[operation])), "lower"),
      rounded(cost(baseline[operation])),
    ]);
    return formatTable([
      [title, "get, ms", "put, ms", "get ÷ Consul", "put ÷ Consul"],
      ...rows.map((each, row) => [
        each.name,
        ...columns.map((column) => column[row]!),
        ...operations.map((operation) =>
          each === consul ? "" : ratioCell(cost(each[operation]), cost(consul[operation]))
        ),
      ]),
    ]);
  });
  console.log(tables.join("\n\n"));
}

await main();
