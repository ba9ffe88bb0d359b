// Measures the bank's transfers on three embedded nodes, under Node.js and under Deno, on the disk of TMPDIR. Both run
// the same program with the npm package of the last commit, and with the default flags of V8.
//
//   deno task bench runtimes [--rounds 7] [--seconds 1]
//
// The callers share `node.client` in one of the processes, which with `--master` is the master's.
import { join } from "node:path";
import { parseArgs } from "node:util";
import { assert, assertEquals } from "../assert.ts";
import type Bank from "../machine/examples/bank.ts";
import { Cluster } from "../support/cluster.ts";
import type { Program } from "../support/paxos_process.ts";
import { HANG_MS, until } from "../support/until.ts";
import { createNodeJsProject, EMBEDDED_NODE, requireNodeJs, versionOf } from "../torture/node_js_project.ts";
import type { Load } from "./embedded_bank.ts";
import { takeTurns } from "./rounds.ts";
import { formatRatio, median, printTable, rounded } from "./table.ts";

const MODULES = ["./embedded_bank.ts", "../machine/examples/bank.ts"].map((path) => import.meta.resolve(path));
const MODES = [{ name: "Default", flags: [] }, { name: "`--master`", flags: ["--master"] }];
const CALLERS = [1, 64];
const WARM_UPS = 3;
const ACCOUNTS = Array.from({ length: 100 }, (_, index) => `account ${index}`);
/** So much that no transfer is refused. */
const OPENING_BALANCE = 1_000_000_000;
const PATIENT = { timeoutMs: HANG_MS };

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: { rounds: { type: "string", default: "7" }, seconds: { type: "string", default: "1" } },
    });
    const rounds = Number(values.rounds);
    const seconds = Number(values.seconds);
    if ([rounds, seconds].every((value) => Number.isInteger(value) && value > 0)) return { rounds, seconds };
    throw new Error("--rounds and --seconds take whole numbers from 1");
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/bench/runtimes.ts.`);
    Deno.exit(2);
  }
}

async function start(stack: AsyncDisposableStack, program: Program, serveArgs: string[]): Promise<Cluster> {
  const cluster = stack.use(await Cluster.create({ program, serveArgs }));
  await cluster.start();
  await cluster.founded();
  const bank = cluster.client.connect<typeof Bank>({ ...PATIENT, version: 1 });
  await bank.do("open", { names: ACCOUNTS, balance: OPENING_BALANCE });
  return cluster;
}

/** Also makes each node catch up, so that it does not work during the other runtime's turn. */
async function audit({ client, names }: Cluster): Promise<void> {
  for (const node of names) {
    const listed = await client.kv.list("_machine/accounts/", { ...PATIENT, node });
    assert(listed.outcome === "value", `node ${node} does not list the accounts`);
    const sum = listed.entries.reduce((sum, { text }) => sum + Number(text), 0);
    assertEquals(sum, ACCOUNTS.length * OPENING_BALANCE, `the sum has changed at node ${node}`);
  }
}

/** Returns the transfers per second. */
async function measure(cluster: Cluster, hasMaster: boolean, callers: number): Promise<number> {
  const master = async () => (await cluster.client.status("A"))?.master;
  const process = cluster.running.get(hasMaster ? await until("there is a master", master) : "A")!;
  const load: Load = { accounts: ACCOUNTS, callers, ms: 1000 * seconds };
  const [line] = await Promise.all([process.line(/^rate /), process.tell(JSON.stringify(load))]);
  await audit(cluster);
  return Number(line.split(" ")[1]);
}

function withRange(values: readonly number[], format: (value: number) => string): string {
  return `${format(median(values))} (${format(Math.min(...values))} to ${format(Math.max(...values))})`;
}

const { rounds, seconds } = parseOptions();
const nodeJs = requireNodeJs();
await using cleanup = new AsyncDisposableStack();
const project = cleanup.adopt(
  await Deno.makeTempDir({ prefix: "paxos-bench-" }),
  (directory) => Deno.remove(directory, { recursive: true }),
);
createNodeJsProject(project, [EMBEDDED_NODE, ...MODULES]);
const main = join(project, "embedded_bank.ts");
const programs: Program[] = [{ command: nodeJs, args: [main] }, ["run", "-A", "--quiet", "--unstable-net", main]];

const rows = [["Mode", "Callers", versionOf(nodeJs), `Deno ${Deno.version.deno}`, "Node.js to Deno"]];
for (const { name, flags } of MODES) {
  await using stack = new AsyncDisposableStack();
  const clusters: Cluster[] = [];
  for (const program of programs) {
    clusters.push(await start(stack, program, ["--node", join(project, "bank.ts"), ...flags]));
  }
  for (const callers of CALLERS) {
    const all = await takeTurns(clusters, WARM_UPS + rounds, (cluster) => measure(cluster, flags.length > 0, callers));
    const rates = all.map((rates) => rates.slice(WARM_UPS));
    // Ratios are taken round by round, so that a change in the host's speed affects both sides.
    const ratios = rates[0]!.map((rate, round) => rate / rates[1]![round]!);
    rows.push([name, `${callers}`, ...rates.map((rates) => withRange(rates, rounded)), withRange(ratios, formatRatio)]);
  }
}
console.log(`Transfers per second: the median and the range of ${rounds} rounds of ${seconds} s.\n`);
printTable(rows);
