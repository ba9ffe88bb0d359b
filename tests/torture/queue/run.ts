/**
 * Fills the example job queue on three real nodes, and then empties it:
 *
 *   deno task fault queue [--jobs 1000000] [--master] [--node-js] [--bug loses|repeats]
 *
 * Nodes and clients run in a temporary project that links to the checkout. Under load, the leader, a follower and all
 * nodes are killed, a node is wiped, and the machine is upgraded one node at a time. Workers abandon some jobs, and
 * finish others late.
 *
 * With `--node-js`, the project has only the npm package of the last commit. The clients run on Node.js, and so do the
 * nodes, each embedded in a program.
 *
 * Fails if a job is lost or completed twice, if replicas differ, if a node exits by itself, or if the writes, the watch
 * or the election beside the queue go wrong. `--bug` upgrades to a faulty machine, so the run must fail.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { join } from "../../../src/system/platform/paths.ts";
import { Cluster } from "../../support/cluster.ts";
import { PaxosProcess } from "../../support/paxos_process.ts";
import { sleep, until } from "../../support/until.ts";
import { requireNodeJs, versionOf } from "../node_js_project.ts";
import { createProject, programIn } from "./project.ts";
import { type Fault, FAULT_REQUEST } from "./schedule.ts";

/** Longer than the impatient clients wait, so that some of their commands end as unknown. */
const DOWN_MS = 2000;
const POLLING = { timeoutMs: 600_000, intervalMs: 100 };

function parseOptions() {
  try {
    const { values } = parseArgs({
      args: Deno.args,
      options: {
        jobs: { type: "string", default: "1000000" },
        master: { type: "boolean" },
        "node-js": { type: "boolean" },
        bug: { type: "string" },
      },
    });
    const jobs = Number(values.jobs);
    if (!(Number.isInteger(jobs) && jobs >= 10_000 && jobs <= 1_900_000)) {
      throw new Error("--jobs takes a whole number from 10000 to 1900000");
    }
    if (![undefined, "loses", "repeats"].includes(values.bug)) throw new Error("--bug takes loses or repeats");
    return values;
  } catch (error) {
    console.error(`error: ${(error as Error).message}\nThe options are at the top of tests/torture/queue/run.ts.`);
    Deno.exit(2);
  }
}

const options = parseOptions();
const nodeJs = options["node-js"] ? requireNodeJs() : undefined;
const startMs = performance.now();
const log = (line: string) =>
  console.log(`${((performance.now() - startMs) / 1000).toFixed(1).padStart(6)} s  ${line}`);
const aborted = Promise.withResolvers<string>();
for (const signal of ["SIGINT", "SIGTERM"] as const) Deno.addSignalListener(signal, () => aborted.resolve(signal));

let isOver = false;
const upgraded = new Set<string>();
const cluster: Cluster = await Cluster.create({
  program: () => programIn(directory, nodeJs ? join(directory, "embedded_node.ts") : "@paxos/paxos/cli", nodeJs),
  serveArgs: ["--quiet", ...options.master ? ["--master"] : []],
  printed: (name, line) => /warning|error/i.test(line) && log(`  ${name}: ${line}`),
});
const { client, directory, names } = cluster;

async function start(nodes: readonly string[]): Promise<void> {
  if (isOver) return;
  await Promise.all(nodes.map(async (name) => {
    await cluster.startWith(name, "--node", join(directory, upgraded.has(name) ? "queue_2.ts" : "queue.ts"));
    const node = cluster.running.get(name)!;
    node.exited.then((code) => {
      if (cluster.running.get(name) === node) aborted.resolve(`node ${name} has exited with ${code}:\n${node.tail}`);
    });
    await until(`node ${name} votes`, () => client.status(name), { ...POLLING, holds: (status) => !!status?.votes });
    const read = () => client.kv.get("absent", { node: name });
    await until(`node ${name} serves a read`, read, { ...POLLING, holds: ({ outcome }) => outcome === "value" });
  }));
}

async function restart(nodes: readonly string[], meanwhile: (name: string) => void = () => {}): Promise<void> {
  await cluster.kill(nodes);
  nodes.forEach(meanwhile);
  await sleep(DOWN_MS);
  await start(nodes);
}

/** Without a master, the leader is the latest proposer. */
function leader(): Promise<string> {
  return until("there is a leader", async () => {
    const status = await client.status("A");
    return options.master ? status?.master : status?.promisedId?.node;
  });
}

const FAULTS: Readonly<Record<Fault, () => Promise<void>>> = {
  "kill the leader": async () => await restart([await leader()]),
  "kill a follower": async () => await restart([names.at(names.indexOf(await leader()) - 1)!]),
  "kill all nodes": () => restart(names),
  "wipe the leader": async () => await restart([await leader()], (name) => cluster.wipe(name)),
  async "upgrade the machine"() {
    for (const name of names) await restart([name], () => upgraded.add(name));
    for (const name of names) await cluster.until(name, "it runs version 2", ({ machine }) => machine?.version === 2);
  },
};

function onClientLine(line: string): void {
  log(line);
  if (!line.startsWith(FAULT_REQUEST)) return;
  FAULTS[line.slice(FAULT_REQUEST.length) as Fault]()
    .then(() => clients!.tell("recovered"), (error) => aborted.resolve(error.message));
}

/** Returns what has gone wrong, if anything. */
async function run(): Promise<string | null> {
  await createProject(directory, options.bug ?? "correct", nodeJs);
  if (nodeJs !== undefined) log(`nodes and clients run on ${versionOf(nodeJs)}`);
  await start(names);
  await cluster.founded();
  const program = programIn(directory, join(directory, "clients.ts"), nodeJs);
  clients = new PaxosProcess([cluster.configFile, options.jobs, ...names], onClientLine, {}, program);
  return await clients.exited === 0 ? null : "see the clients' output above";
}

let clients: PaxosProcess | undefined;
const failure = await Promise.race([run().catch(String), aborted.promise]);
isOver = true;
await clients?.kill();
await cluster[Symbol.asyncDispose]();
log(failure === null ? "passed: no job was lost or completed twice" : `FAILED: ${failure}`);
Deno.exit(failure === null ? 0 : 1);
