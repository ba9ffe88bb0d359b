// Times one get and one put as whole processes, beside `consul kv`, `etcdctl` and an empty Deno program. It needs
// consul, etcd and etcdctl on the PATH.
//
//   deno task bench cli [--rounds 15] [--paxos PATH]
//
// It installs this checkout with npm into a temporary folder, unless `--paxos` names an installed program.
import { parseArgs } from "node:util";
import { LocalCluster } from "../../src/cli/shared/local_cluster.ts";
import { startConsul } from "../consul/programs.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { hasProgram } from "./systems.ts";
import { median, printTable, withRatio } from "./table.ts";

/** The first run of a command fills Deno's caches, and makes the npm launcher bypass Node.js. */
const WARM_UP_ROUNDS = 2;
const [KEY, VALUE] = ["color", "red"];

type Line = readonly string[];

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

/** Runs a command that must succeed, and returns the milliseconds from its start to its exit. */
async function time([program, ...args]: Line): Promise<number> {
  const command = new Deno.Command(program!, { args, env: { ETCDCTL_API: "3", CHECKPOINT_DISABLE: "1" } });
  const beganMs = performance.now();
  const { success, stdout, stderr } = await command.output();
  const ms = performance.now() - beganMs;
  if (success) return ms;
  const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  throw new Error(`${program} ${args.join(" ")} failed: ${output}`);
}

function contestant(name: string, program: Line, flags: Line): Contestant {
  return { name, put: [...program, "put", ...flags, KEY, VALUE], get: [...program, "get", ...flags, KEY] };
}

/** Returns the median time of each command. They take turns, so that a change in the host's speed affects all alike. */
async function measure(lines: readonly Line[], rounds: number): Promise<Map<Line, number>> {
  const times = new Map(lines.map((line) => [line, [] as number[]]));
  for (let round = 0; round < WARM_UP_ROUNDS + rounds; round++) {
    for (const [line, all] of times) all.push(await time(line));
  }
  return new Map([...times].map(([line, all]) => [line, median(all.slice(WARM_UP_ROUNDS))]));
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
    { name: "an empty Deno program", put: empty, get: empty },
  ];
  const medians = await measure(contestants.flatMap(({ put, get }) => [put, get]), options.rounds);
  const ms = (line: Line) => medians.get(line)!;
  printTable([
    ["Command", "get, ms", "put, ms"],
    ...contestants.map((each) => [
      each.name,
      ...(["get", "put"] as const).map((line) =>
        withRatio(ms(each[line]), each === consul ? NaN : ms(consul[line]), "lower")
      ),
    ]),
  ]);
}

await main();
