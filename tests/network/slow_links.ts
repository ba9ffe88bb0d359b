// Checks flow control on real nodes. On slow links, a large write or a refill takes at most three times its time on the
// wire, and crosses each link less than twice. Neither those nor a value that cannot be delivered make small writes
// fail.
import { parseArgs } from "node:util";
import { sleep } from "../support/until.ts";
import { Ballast } from "../torture/ballast.ts";
import { ShapedCluster } from "./shaped_cluster.ts";
import { DEFAULT_QUEUE_MS, enterPrivateNetwork } from "./shaping.ts";
import { besideSmallWrites, type Finding, measureTransfer } from "./slow_link_meter.ts";

const BLOCKED_BYTES = 100_000;

const SCENARIOS: Readonly<Record<string, (cluster: ShapedCluster) => Promise<void>>> = {
  "write": (cluster) => largeWrites(cluster, cluster.names.map((name) => [name])),
  "concurrent": (cluster) => largeWrites(cluster, [cluster.names.slice(0, 3)]),
  "refill": (cluster) => returningNode(cluster, { isWiped: true }),
  "catch-up": (cluster) => returningNode(cluster, { isWiped: false }),
  "blocked": (cluster) => blockedTcp(cluster, { isLate: false, isOneDown: false }),
  "blocked-down": (cluster) => blockedTcp(cluster, { isLate: false, isOneDown: true }),
  "cut": (cluster) => blockedTcp(cluster, { isLate: true, isOneDown: false }),
  "cut-down": (cluster) => blockedTcp(cluster, { isLate: true, isOneDown: true }),
};

const USAGE = `Usage: deno task fault slow-links [SCENARIO...] [--rate MBITS] [--queue MS] [--round-trip MS] [--nodes N]
  [--value-bytes N] [--store MB] [--master] [--secret] [--logs DIR]
Scenarios (default: all): ${Object.keys(SCENARIOS).join(" ")}`;

function refuse(why: string): never {
  console.error(`error: ${why}\n\n${USAGE}`);
  Deno.exit(2);
}

function readArguments() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        rate: { type: "string", default: "5" },
        queue: { type: "string", default: `${DEFAULT_QUEUE_MS}` },
        "round-trip": { type: "string", default: "0" },
        nodes: { type: "string", default: "3" },
        "value-bytes": { type: "string", default: "1000000" },
        store: { type: "string", default: "4" },
        master: { type: "boolean", default: false },
        secret: { type: "boolean", default: false },
        logs: { type: "string" },
      },
    });
  } catch (error) {
    refuse((error as Error).message);
  }
}

const { values, positionals } = readArguments();
const atLeast = (min: number, name: keyof typeof values) =>
  Number(values[name]) >= min ? Number(values[name]) : refuse(`--${name} takes a number of at least ${min}`);
const options = {
  ...{ nodes: Math.floor(atLeast(3, "nodes")), megabits: atLeast(1, "rate"), queueMs: atLeast(20, "queue") },
  ...{ roundTripMs: atLeast(0, "round-trip"), master: values.master, secret: values.secret },
};
const valueBytes = atLeast(1, "value-bytes");
const storeBytes = 1e6 * atLeast(0.1, "store");

function report(title: string, findings: readonly Finding[]): void {
  console.log(`  ${title}`);
  for (const { text, isOk } of findings) console.log(`    ${isOk ? "ok  " : "FAIL"} ${text}`);
  if (findings.some(({ isOk }) => !isOk)) Deno.exitCode = 1;
}

async function write(cluster: ShapedCluster, node: string, bytes: number, timeoutMs: number): Promise<void> {
  using client = await cluster.connect();
  const result = await client.propose("".padEnd(bytes, crypto.randomUUID()), { key: `large/${node}`, node, timeoutMs });
  if (result.outcome !== "chosen") throw new Error(`${result.outcome}: ${result.reason}`);
}

/** The nodes of each group get their writes at the same time. */
async function largeWrites(cluster: ShapedCluster, groups: readonly (readonly string[])[]): Promise<void> {
  await cluster.bootstrap();
  await cluster.slowDown();
  for (const group of groups) {
    const load = { bytes: group.length * valueBytes, receivers: cluster.names.length - 1 };
    const act = (timeoutMs: number) => Promise.all(group.map((node) => write(cluster, node, valueBytes, timeoutMs)));
    const findings = await besideSmallWrites(cluster, () => measureTransfer(cluster, load, act));
    report(`${valueBytes} bytes at ${group.join(", ")}`, findings);
  }
}

/** Spares the master, since a failover would pause the small writes too. */
async function killFollower(cluster: ShapedCluster): Promise<string> {
  using client = await cluster.connect();
  const master = (await client.status("A"))?.master;
  const name = cluster.names.findLast((name) => name !== master)!;
  await cluster.kill(name);
  return name;
}

async function returningNode(cluster: ShapedCluster, { isWiped }: { isWiped: boolean }): Promise<void> {
  await cluster.bootstrap();
  const name = await killFollower(cluster);
  if (isWiped) cluster.wipe(name);
  using client = await cluster.connect();
  const ballast = new Ballast(storeBytes);
  await ballast.store(client);
  const last = await client.propose("stored");
  if (last.outcome !== "chosen") throw new Error(last.reason);
  await cluster.slowDown();
  const load = { bytes: storeBytes, receivers: 1, prepare: () => cluster.start(name) };
  const act = (timeoutMs: number) =>
    cluster.until(name, "has caught up", (it) => it.votes && it.nodeInstanceNumber > last.instanceNumber, timeoutMs);
  const findings = await besideSmallWrites(cluster, () => measureTransfer(cluster, load, act));
  const damage = findings.every(({ isOk }) => isOk) ? await ballast.check(client, name) : [];
  report(`${storeBytes} bytes to ${name}`, [...findings, ...damage.map((text) => ({ text, isOk: false }))]);
}

async function blockedTcp(
  cluster: ShapedCluster,
  { isLate, isOneDown }: { isLate: boolean; isOneDown: boolean },
): Promise<void> {
  if (!isLate) await cluster.blockTcp();
  await cluster.bootstrap();
  if (isLate) {
    for (const node of cluster.names) await write(cluster, node, BLOCKED_BYTES, 30_000);
    // A node that had yet to learn one of those values could not vote afterwards.
    const hasAll = cluster.names.length * BLOCKED_BYTES;
    for (const node of cluster.names) {
      await cluster.until(node, "has all values", ({ usage }) => usage!.bytes >= hasAll);
    }
    await cluster.blockTcp();
  }
  await cluster.slowDown();
  if (isOneDown) await killFollower(cluster);
  for (const node of cluster.running.keys()) {
    const findings = await besideSmallWrites(cluster, async () => {
      const outcome = await write(cluster, node, BLOCKED_BYTES, 6000).then(() => "chosen", (error) => error.message);
      // The value must do no harm after its client has gone either.
      await sleep(2000);
      return [{ text: `the large write: ${outcome}`, isOk: true }];
    });
    report(`${BLOCKED_BYTES} bytes at ${node}`, findings);
  }
}

for (const name of positionals) if (!Object.hasOwn(SCENARIOS, name)) refuse(`there is no scenario "${name}"`);
await enterPrivateNetwork();
for (const name of positionals.length > 0 ? positionals : Object.keys(SCENARIOS)) {
  console.log(name);
  await using cluster = await ShapedCluster.create({ ...options, logs: values.logs && `${values.logs}/${name}` });
  await SCENARIOS[name]!(cluster).catch((error) => report("aborted", [{ text: error.message, isOk: false }]));
}
Deno.exit();
