/**
 * Upgrades three nodes from the previous release, one at a time, while clients of both releases write, read and watch:
 *
 *   deno task fault upgrade [--master] [--secret] [--commands] [--stored MB]
 *
 * The two releases do not cooperate. The first upgraded node must say so, and must be able to go back. Writes pause
 * when the second node stops, and resume when it is back. Nodes are stopped with SIGKILL, so the new program inherits
 * votes that are not settled. After the upgrade, one node loses its disk.
 *
 * The store has a quota of MB megabytes (4 by default), and is full throughout. With `--commands`, the nodes run
 * timed_journal.ts, and the clients also send commands, each of which schedules a timer.
 *
 * Fails if an acknowledged write, command or timer is lost or applied twice, if the history is not linearizable, if a
 * client or watcher is left behind, or if replicas differ. Prints the longest pause of writes in each step.
 *
 * @module
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { checksumText } from "../../src/node/replication/state_checksums.ts";
import { fnv1a } from "../../src/common/hash.ts";
import { MAX_QUOTA_BYTES } from "../../src/store/limits.ts";
import { serverOf } from "../bench/versions.ts";
import { Cluster } from "../support/cluster.ts";
import { HANG_MS, sleep, until } from "../support/until.ts";
import { log, optionsOf } from "./deploys/script.ts";
import { wholeStateOf } from "./losses.ts";
import { UpgradeLoad } from "./upgrade_load.ts";

type Release = "old" | "new";

/** How long the load runs after each step, once every client is served. */
const STEP_MS = 500;
/** Nodes compare checksums every second, and wait up to six seconds for a majority before they report. */
const VERDICT_MS = 8000;
/** Matches what a node logs or reports when its checksum differs from a peer's. */
const DIVERGENCE = /different states|have diverged/;

const { master, secret, commands, quotaBytes } = optionsOf("tests/torture/upgrade.ts", () => {
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    args: Deno.args,
    options: { master: flag, secret: flag, commands: flag, stored: { type: "string", default: "4" } },
  });
  const megabytes = Number(values.stored);
  if (Number.isInteger(megabytes) && megabytes >= 4 && megabytes <= 500) {
    return { ...values, quotaBytes: 1e6 * megabytes };
  }
  throw new Error("--stored takes a whole number of megabytes from 4 to 500");
});

await using stack = new AsyncDisposableStack();
const oldProgram = await serverOf("previous", stack);
const oldRoot = new URL(".", oldProgram.at(-1)).href;
const oldLibrary: { PaxosClient: typeof PaxosClient } = await import(`${oldRoot}src/client/client.ts`);

const releases: Record<string, Release> = { A: "old", B: "old", C: "old" };
const healthPorts = freePorts(3);
const violations: string[] = [];
const cluster: Cluster = stack.use(
  await Cluster.create({
    secret,
    program: (name) => releases[name] === "old" ? oldProgram : undefined,
    serveArgs: (name) => [
      ...["--quiet", "--metrics", healthAddress(name)],
      ...master ? ["--master"] : [],
      ...commands ? ["--node", `${import.meta.dirname}/timed_journal.ts`] : [],
    ],
    printed(name, line) {
      const hasWrongLibrary = line.startsWith("library: ") && line.includes(oldRoot) !== (releases[name] === "old");
      if (hasWrongLibrary || DIVERGENCE.test(line)) violations.push(`node ${name} printed: ${line}`);
    },
  }),
);

function healthAddress(name: string): string {
  return `127.0.0.1:${healthPorts[cluster.names.indexOf(name)]}`;
}

function statusOf(name: string): Promise<StatusResult> {
  return until(`node ${name} returns its status`, () => cluster.client.status(name));
}

async function awaitProbe(name: string, path: "/readyz" | "/serving", expected: 200 | 503): Promise<void> {
  await until(`${path} of node ${name} answers ${expected}`, async () => {
    const response = await fetch(`http://${healthAddress(name)}${path}`);
    return { status: response.status, text: await response.text() };
  }, { holds: ({ status }) => status === expected, intervalMs: 50, retryErrors: true });
}

/** Restarts a node with its files, and waits for `/readyz` as a deploy tool would. */
async function restart(name: string, release: Release, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  const { memory } = await statusOf(name);
  const [code] = await cluster.kill([name], signal);
  assert.equal(code, signal === "SIGTERM" ? 0 : 128 + 9, `node ${name} has exited with ${code} after ${signal}`);
  releases[name] = release;
  await cluster.start(name);
  await awaitProbe(name, "/readyz", 200);
  assert.equal((await statusOf(name)).memory, memory, `node ${name} has discarded its state`);
}

/** The first upgraded node has no quorum, but must let the deploy go on. */
async function upgradeFirst(name: string, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  await restart(name, "new", signal);
  await until(`node ${name} reports other_protocol`, () => statusOf(name), {
    holds: ({ troubles }) => troubles.some(({ code }) => code === "other_protocol"),
    intervalMs: 50,
  });
  await awaitProbe(name, "/serving", 503);
}

async function rejoinMajority(name: string, release: Release, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
  await restart(name, release, signal);
  await awaitProbe(name, "/serving", 200);
}

async function loseDisk(name: string): Promise<void> {
  await cluster.kill([name]);
  cluster.wipe(name);
  await cluster.start(name);
  await awaitProbe(name, "/serving", 200);
}

const STEPS: Readonly<Record<string, () => Promise<void>>> = {
  "all nodes run the previous release": () => Promise.resolve(),
  "A is upgraded": () => upgradeFirst("A", "SIGTERM"),
  "A goes back": () => rejoinMajority("A", "old", "SIGTERM"),
  "A is killed and upgraded": () => upgradeFirst("A", "SIGKILL"),
  "B is killed and upgraded": () => rejoinMajority("B", "new", "SIGKILL"),
  "C is killed and upgraded": () => rejoinMajority("C", "new", "SIGKILL"),
  // A refill would repair a replica. B and C keep theirs, because they may have settled the same vote differently.
  "A loses its disk": () => loseDisk("A"),
};

async function setQuota(bytes: number): Promise<void> {
  await until(`the quota is ${bytes} bytes`, () => cluster.client.setQuota(bytes, { timeoutMs: HANG_MS }), {
    holds: ({ outcome }) => outcome === "chosen",
    intervalMs: 100,
  });
}

async function checkVerdicts(): Promise<void> {
  await sleep(VERDICT_MS);
  for (const name of cluster.names) {
    const { votes, troubles } = await statusOf(name);
    if (!votes) violations.push(`node ${name} does not vote`);
    for (const { text } of troubles) if (DIVERGENCE.test(text)) violations.push(`node ${name} reports: ${text}`);
  }
}

/** Nodes that have never compared their checksums report no difference either, so this compares their files. */
async function compareChecksums(): Promise<void> {
  const states = await until("all nodes have saved the same instance", () => {
    return cluster.names.map((name) => wholeStateOf(cluster, name));
  }, { holds: (states) => new Set(states.map(({ instanceNumber }) => instanceNumber)).size === 1, intervalMs: 100 });
  const sums = states.map(({ snapshot }) => fnv1a(checksumText(snapshot)));
  log(`the checksums before instance ${states[0]!.instanceNumber} are ${sums.join(", ")}`);
  if (new Set(sums).size > 1) violations.push("the checksums of the saved states differ");
}

async function run(): Promise<void> {
  await cluster.start();
  await cluster.founded();
  await setQuota(quotaBytes);
  const libraries = [oldLibrary.PaxosClient, PaxosClient];
  const clients = await Promise.all(libraries.map((library) => library.fromConfig(cluster.configFile)));
  for (const client of clients) stack.use(client);
  const load = await UpgradeLoad.start(clients, commands);
  const pausesMs: number[] = [];
  for (const [title, step] of Object.entries(STEPS)) {
    await step();
    await load.awaitService();
    await sleep(STEP_MS);
    pausesMs.push(Math.round(load.takeLongestPauseMs()));
    log(`${title}: writes paused for at most ${pausesMs.at(-1)} ms`);
  }
  await load.end();
  // The remaining timers need space.
  await setQuota(MAX_QUOTA_BYTES);
  const [found] = await Promise.all([load.check(cluster), checkVerdicts()]);
  violations.push(...found);
  await compareChecksums();
  log(`outcomes: ${JSON.stringify(load.counts)}`);
  log(`the longest pause of writes was ${Math.max(...pausesMs)} ms`);
}

await run().catch((error) => violations.push(error.message));
for (const violation of violations) log(`FAILED: ${violation}`);
if (violations.length === 0) log("passed: nothing acknowledged was lost or applied twice, and the replicas agree");
else for (const [name, { tail }] of cluster.running) console.log(`\nThe last output of node ${name}:\n${tail}`);
await stack.disposeAsync();
// After a failure, the load is still running.
Deno.exit(violations.length === 0 ? 0 : 1);
