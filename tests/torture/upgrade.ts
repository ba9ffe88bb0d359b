/**
 * Starts a rolling upgrade from an earlier release, rolls it back halfway, then completes it, while clients of both
 * versions write, read and watch:
 *
 *   deno task fault upgrade [--from VERSION] [--master] [--secret] [--stored MB] [--grow MB]
 *                           [--commands] [--timers] [--indexes | --actions] [--tokens] [--node-js]
 *
 * VERSION is 0.1 (the default), a later release, "previous" for the newest release, or a commit.
 *
 * With `--stored`, the old release (0.4 or later) first stores MB megabytes, and rewrites them during the upgrade. Each
 * restarted node must return all of them. If the protocol version stays the same, the complete upgrade is also rolled
 * back and repeated.
 *
 * With `--commands`, the nodes (0.5 or later) run the state machine in journal.ts, and the clients also send commands.
 * Each confirmed command must take effect exactly once, and no node may report that replicas or their code differ.
 *
 * `--timers` implies `--commands`. Each command then schedules a timer (0.6 or later), which must run exactly once.
 *
 * `--indexes` implies `--timers`. Commands and queries then depend on an index (0.7 or later). After the upgrade, the
 * store must lose the rows in which 0.7 kept it.
 *
 * `--actions` implies `--timers`. Each command then also schedules an action (0.8 or later), and every client runs a
 * worker. Some first attempts fail, and each worker has handlers in progress at every restart and when the protocol
 * version changes. Each action must succeed once and have that result recorded once, none may be left over, and workers
 * of both releases must finish actions before, during and after the upgrade.
 *
 * With `--node-js`, node A is embedded in Node.js and serves no HTTP. It changes between the old release's own npm
 * package (0.6 or later) and that of the last commit.
 *
 * With `--tokens`, one client of each version uses HTTPS and a named token that the old release (0.5 or later) has
 * added. Each node must refuse requests outside a token's rights after its restart, and again on the newest protocol
 * version.
 *
 * Fails if the client history is not linearizable, if a client or watcher is left behind, if a node does not stop
 * cleanly, or if writes stall for longer than an election takes. The cluster must then reach the newest protocol
 * version, and the store must get its quota and grow by MB megabytes (2 by default) under the same load. Finally all
 * nodes are killed and one is wiped, and each must return every old and new key.
 *
 * @module
 */
import { parseArgs } from "@std/cli/parse-args";
import { PaxosClient } from "../../src/client/client.ts";
import { DEFAULT_QUOTA_BYTES } from "../../src/node/state/limits.ts";
import { NEWEST_VERSION } from "../../src/node/state/rules.ts";
import { checkLinearizability, explainLinearizability } from "../../src/sim/checkers/linearizability.ts";
import { Cluster } from "../support/cluster.ts";
import { checkOut } from "../support/releases.ts";
import { sleep, until } from "../support/until.ts";
import { ActionLoad } from "./action_load.ts";
import { Ballast } from "./ballast.ts";
import { CommandLoad } from "./command_load.ts";
import { SteadyLoad } from "./steady_load.ts";
import { checkTimers } from "./timer_runs.ts";
import { TokenAccess } from "./token_access.ts";
import { installOnNodeJs, onDeno, withOwnLibrary } from "./upgrade_programs.ts";

interface UpgradeReport {
  /** Operations of clients, by kind and outcome. */
  readonly operations: Readonly<Record<string, number>>;
  /** With `--actions`, what the workers have done. */
  readonly actions: Readonly<Record<string, number>> | undefined;
  /** The longest interval without a chosen write, per step. */
  readonly gapsMs: Readonly<Record<string, number>>;
  readonly violations: readonly string[];
}

interface UpgradeOptions {
  readonly master: boolean;
  readonly secret: boolean;
  readonly commands: boolean;
  readonly timers: boolean;
  readonly indexes: boolean;
  readonly actions: boolean;
  readonly tokens: boolean;
  readonly nodeJs: boolean;
  /** The size of the store before the upgrade. */
  readonly storedBytes: number;
  /** What is added after the upgrade. */
  readonly growthBytes: number;
}

const restarts = (names: string, program: "old" | "new") => [...names].map((name) => [name, program] as const);
/** Which node restarts on which version, in order. */
const STEPS = [...restarts("AB", "new"), ...restarts("BA", "old"), ...restarts("ABC", "new")];
/** Possible only if the upgrade has not raised the protocol version. */
const LATE_ROLLBACK = [...restarts("ABC", "old"), ...restarts("ABC", "new")];
const LEASE_WINDOW_MS = 2000;
/** Protocol version 1 has no leadership transfer, so the lease must expire. The margin is for busy hosts. */
const LONGEST_ELECTION_MS = 1.5 * LEASE_WINDOW_MS;
/** How long clients write between two steps, in milliseconds. */
const STEP_MS = 1500;
/** A restarted node must vote within this time. */
const TIMEOUT_MS = 30_000;
/** A request may time out while a node restarts, but no more than this share of one client's reads or writes. */
const MAX_FAILED_SHARE = 0.05;
/** Keys that the old release writes, not in key order. */
const OLD_KEYS = ["old/z", "old/é", "old/a", "old/\u{1f600}"];
/** The key of the load, if it cannot use the default key. */
const REGISTER = "register";
/** Matches what a node logs or reports when its state or its machine's code differs from a peer's. */
const DIVERGENCE = /different states|has other code|other commands or collections/;
/** Idle nodes compare checksums every second, and wait up to six seconds for a majority before they report. */
const VERDICT_MS = 8000;

/** Runs the rolling upgrade, starting from the checkout at `old`. */
async function upgrade(old: URL, options: UpgradeOptions): Promise<UpgradeReport> {
  const { master, secret, commands, timers, indexes, actions, tokens, nodeJs, storedBytes, growthBytes } = options;
  const programs = new Map<string, "old" | "new">();
  const violations: string[] = [];
  const isEmbedded = (name: string) => nodeJs && name === "A";
  const installed = (name: string) => (isEmbedded(name) ? embedded! : standalone)[programs.get(name) ?? "old"];
  const machineFile = `${actions ? "action_" : indexes ? "indexed_" : timers ? "timed_" : ""}journal.ts`;
  await using cluster: Cluster = await Cluster.create({
    secret,
    program: (name) => installed(name).program,
    serveArgs: (name) => [
      "--quiet",
      ...(master ? ["--master"] : []),
      ...(commands ? ["--node", `${installed(name).directory}/${machineFile}`] : []),
      ...accessTo(name)?.serveArgs(name) ?? [],
    ],
    printed: (name, line) => {
      const hasWrongLibrary = line.startsWith("library: ") &&
        line.includes(old.href) === (programs.get(name) === "new");
      if (hasWrongLibrary || DIVERGENCE.test(line)) violations.push(`node ${name} printed: ${line}`);
    },
    settings: () => ({ leaseWindowMs: LEASE_WINDOW_MS }),
  });
  const standalone = onDeno(old, commands);
  const embedded = nodeJs ? await installOnNodeJs(old, cluster.directory) : null;
  const access = tokens ? new TokenAccess(cluster.directory, cluster.names.filter((name) => !isEmbedded(name))) : null;
  const accessTo = (name: string) => isEmbedded(name) ? null : access;
  await access?.writeFiles(withOwnLibrary(old), REGISTER);
  await cluster.start();
  await cluster.founded();
  const { PaxosClient: OldClient } = await import(new URL("src/client/client.ts", old).href);
  const { secretFile } = cluster;
  const configuration = { cluster: cluster.cluster, nodes: cluster.nodes, ...(secretFile && { secretFile }) };
  const libraries: (typeof PaxosClient)[] = [PaxosClient, OldClient];
  const clients = await Promise.all(
    libraries.flatMap((
      library,
    ) => [access?.open(library, "app") ?? library.open(configuration), library.open(configuration)]),
  );
  for (const key of OLD_KEYS) await clients.at(-1)!.propose(`value of ${key}`, { key, timeoutMs: TIMEOUT_MS });
  const stored = new Ballast(storedBytes);
  const steps = [...STEPS];
  if (storedBytes > 0) {
    await awaitQuota(cluster);
    const status = await cluster.client.status("A", { timeoutMs: TIMEOUT_MS });
    if (status!.rules?.version === NEWEST_VERSION) steps.push(...LATE_ROLLBACK);
    await stored.store(clients.at(-1)!);
  }
  let isUpgraded = false;
  const churn = stored.churn(clients.at(-1)!, () => isUpgraded);
  // A state machine takes each write to the default key for a command, and a right to that key covers every key.
  const target = commands || tokens ? { key: REGISTER } : {};
  const load = new SteadyLoad(clients, target);
  const commandLoad = commands ? new CommandLoad(clients) : null;
  const actionLoad = actions ? new ActionLoad(clients, OldClient, TIMEOUT_MS) : null;
  const gapsMs: Record<string, number> = {};
  const watched: (string | null)[] = clients.map(() => null);
  for (const [index, client] of clients.entries()) {
    (async () => {
      for await (const event of client.watch(target)) if (event.kind === "update") watched[index] = event.value;
    })().catch((error) => violations.push(`the watch of client ${index} failed: ${error}`));
  }
  const checkGap = async (step: string) => {
    // A gap can only be measured once the next write ends it.
    await load.nextWrite(TIMEOUT_MS);
    gapsMs[step] = Math.round(load.longestGapMs);
    if (load.longestGapMs > LONGEST_ELECTION_MS) violations.push(`${step}: no write was chosen for ${gapsMs[step]} ms`);
    load.longestGapMs = 0;
  };
  for (const [index, [name, program]] of steps.entries()) {
    const step = `${index + 1}: ${name} ${program}`;
    await sleep(STEP_MS);
    await actionLoad?.beforeRestart();
    const [code] = await cluster.kill([name], "SIGTERM");
    if (code !== 0) violations.push(`${step}: the stopped node exited with ${code}`);
    programs.set(name, program);
    await cluster.start(name);
    await cluster.until(name, "it votes", ({ votes }) => votes, TIMEOUT_MS);
    await checkGap(step);
    if (commands) violations.push(...await reportedDivergence(cluster));
    violations.push(...await accessTo(name)?.checkRefusals(name, libraries, commands) ?? []);
    if (storedBytes > 0) violations.push(...await stored.check(cluster.client, name));
  }
  isUpgraded = true;
  const rewrites = await churn;
  if (storedBytes > 0) violations.push(...checkOutcomes("the old client's rewrites", rewrites));
  for (const name of cluster.names) {
    await cluster.until(name, "the upgrade is complete", ({ rules }) => rules?.version === NEWEST_VERSION, TIMEOUT_MS);
    violations.push(...await accessTo(name)?.checkRefusals(name, libraries, commands) ?? []);
  }
  await actionLoad?.afterUpgrade();
  if (indexes) await awaitNoIndexRows(cluster);
  const confirmedBefore = commandLoad?.confirmed;
  await awaitQuota(cluster);
  const ballast = new Ballast(storedBytes + growthBytes);
  await ballast.store(cluster.client, stored.keys);
  await sleep(STEP_MS);
  await checkGap(`growth by ${growthBytes / 1e6} MB`);
  const [history] = await Promise.all([load.end(), commandLoad?.end()]);
  for (
    const [what, calls] of Map.groupBy(history, ({ client, operation }) => `client ${client}'s ${operation.type}s`)
  ) {
    violations.push(...checkOutcomes(what, calls.map(({ outcome }) => outcome.type)));
  }
  for (const [index, client] of clients.entries()) {
    const { outcome } = await client.propose(`client ${index} is done`, { ...target, timeoutMs: TIMEOUT_MS });
    if (outcome !== "chosen") violations.push(`the last write of client ${index} ended as ${outcome}`);
  }
  const last = `client ${clients.length - 1} is done`;
  const holds = (values: typeof watched) => values.every((value) => value === last);
  await until(`the watchers see "${last}"`, () => watched, { holds, timeoutMs: TIMEOUT_MS })
    .catch((error) => violations.push(error.message));
  await actionLoad?.end(cluster.client);
  for (const client of clients) client.close();
  if (commandLoad !== null) {
    if (commandLoad.confirmed === confirmedBefore) violations.push("no command was confirmed after the upgrade");
    for (const [index, outcomes] of commandLoad.outcomes.entries()) {
      violations.push(...checkOutcomes(`client ${index}'s commands`, outcomes));
    }
    // A restart would clear the checksums, and a refill would repair a replica.
    await sleep(VERDICT_MS);
    violations.push(...await reportedDivergence(cluster));
    violations.push(...await commandLoad.check(cluster.client, cluster.names, TIMEOUT_MS));
  }
  violations.push(...await restartAndCheck(cluster, ballast));
  violations.push(...await commandLoad?.check(cluster.client, cluster.names, TIMEOUT_MS) ?? []);
  if (timers) violations.push(...await checkTimers(cluster.client, cluster.names, TIMEOUT_MS));
  violations.push(...await actionLoad?.check(cluster.client, cluster.names) ?? []);
  const checked = checkLinearizability(history, 1_000_000);
  if (checked.verdict !== "LINEARIZABLE") violations.push(explainLinearizability(checked));
  const kinds = Map.groupBy([
    ...history.map(({ operation, outcome }) => `${operation.type} ${outcome.type}`),
    ...commandLoad?.outcomes.flat().map((outcome) => `command ${outcome}`) ?? [],
  ], (kind) => kind);
  const operations = Object.fromEntries([...kinds].map(([kind, { length }]) => [kind, length]));
  return { operations, actions: actionLoad?.counts, gapsMs, violations };
}

/** Asks each node whether replicas differ. Returns the violations. */
async function reportedDivergence({ client, names }: Cluster): Promise<string[]> {
  const violations = await Promise.all(names.map(async (name) => {
    const status = await client.status(name, { timeoutMs: TIMEOUT_MS });
    if (status === null) return [`node ${name} did not return its status`];
    return status.troubles.filter(({ text }) => DIVERGENCE.test(text)).map(({ text }) =>
      `node ${name} reports: ${text}`
    );
  }));
  return violations.flat();
}

/** A history of requests that all fail is linearizable, so failures need their own check. Returns the violations. */
function checkOutcomes(what: string, outcomes: readonly string[]): string[] {
  const failed = outcomes.filter((outcome) => outcome !== "chosen" && outcome !== "ok").length;
  return failed < MAX_FAILED_SHARE * outcomes.length ? [] : [`${failed} of ${what} failed, out of ${outcomes.length}`];
}

function awaitQuota(cluster: Cluster) {
  return cluster.until("A", "it has the quota", ({ usage }) => usage?.quota === DEFAULT_QUOTA_BYTES, TIMEOUT_MS);
}

function awaitNoIndexRows({ client }: Cluster) {
  return until("the index has no stored rows", () => client.kv.list("_machine/.index", { limit: 1 }), {
    holds: (page) => "entries" in page && page.entries.length === 0,
    timeoutMs: TIMEOUT_MS,
  });
}

/** Kills all nodes, and restarts one of them without its files. Returns the violations. */
async function restartAndCheck(cluster: Cluster, ballast: Ballast): Promise<string[]> {
  const { client, names } = cluster;
  await cluster.kill();
  cluster.wipe("C");
  await cluster.start();
  const violations: string[] = [];
  for (const node of names) {
    await cluster.until(node, "it votes", ({ votes }) => votes, TIMEOUT_MS);
    for (const key of OLD_KEYS) {
      const read = await client.get({ key, node, timeoutMs: TIMEOUT_MS });
      if (read.outcome === "value" && read.value === `value of ${key}`) continue;
      violations.push(`after the upgrade, node ${node} reads ${key} as ${JSON.stringify(read)}`);
    }
    violations.push(...await ballast.check(client, node));
  }
  return violations;
}

if (import.meta.main) {
  const given = parseArgs(Deno.args, {
    string: ["from", "stored", "grow"],
    boolean: ["master", "secret", "commands", "timers", "indexes", "actions", "tokens", "node-js"],
    default: { from: "0.1", stored: "0", grow: "2" },
  });
  const { from, stored, grow, master, secret, commands, timers, indexes, actions, tokens, "node-js": nodeJs } = given;
  if (!(Number(grow) > 0)) throw new Error(`--grow takes a number of megabytes, not ${grow}`);
  if (!(Number(stored) >= 0)) throw new Error(`--stored takes a number of megabytes, not ${stored}`);
  if (indexes && actions) throw new Error("--indexes and --actions run different state machines: give only one");
  const options = {
    master,
    secret,
    commands: commands || timers || indexes || actions,
    timers: timers || indexes || actions,
    indexes,
    actions,
    tokens,
    nodeJs,
    storedBytes: Number(stored) * 1e6,
    growthBytes: Number(grow) * 1e6,
  };
  const directory = await Deno.makeTempDir({ prefix: "paxos-upgrade-" });
  try {
    const report = await upgrade(await checkOut(from, directory), options);
    console.log(JSON.stringify(report, null, 2));
    Deno.exitCode = report.violations.length === 0 ? 0 : 1;
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}
