import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { hasPermissions, systemTest } from "../permissions.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { SHARED_CODE_CACHE } from "../support/paxos_process.ts";
import { until } from "../support/until.ts";

const Counter = machine({
  name: "counter",
  collections: { counts: collection<string, number>() },
  commands: {
    add({ counts }, amount: number) {
      counts.set("all", (counts.get("all") ?? 0) + amount);
      return counts.get("all");
    },
  },
});

function cluster(ports = freePorts(2)) {
  const stateDir = Deno.makeTempDirSync({ prefix: "paxos-test-" });
  const nodes = Object.fromEntries(ports.map((port, index) => ["AB"[index]!, { host: "127.0.0.1", port }]));
  return { config: { cluster: "inside", nodes }, stateDir };
}

systemTest("runNode accepts a state machine class, and rejects an instance that another node uses", async () => {
  const { config, stateDir } = cluster();
  const machine = new Counter();
  const alone = await runNode({ name: "A", config, stateDir, machine });
  const shared = () => runNode({ name: "B", config, stateDir, machine });
  await assertRejects(shared, Error, "Another node of this program uses the state machine");
  await alone.stop();
  Deno.removeSync(stateDir, { recursive: true });

  const two = cluster();
  const running = await Promise.all(["A", "B"].map((name) => runNode({ name, ...two, machine: Counter })));
  const client = await PaxosClient.open(two.config);
  assertEquals(await client.connect(Counter).do("add", 5), 5);
  client.close();
  await Promise.all(running.map((node) => node.stop()));
  Deno.removeSync(two.stateDir, { recursive: true });
});

systemTest("an embedded node logs when it is ready, and when it loses the quorum", async () => {
  const { config, stateDir } = cluster();
  const options = { config: { ...config, syncIntervalMs: 100 }, stateDir };
  const changes: unknown[] = [];
  const a = await runNode({ name: "A", ...options, log: (event) => "change" in event && changes.push(event.change) });
  const b = await runNode({ name: "B", ...options });
  await until("A is ready", () => changes.includes("ready"));
  await b.stop();
  await until("A has lost the quorum", () => changes.includes("quorum_lost"));
  await a.stop();
  Deno.removeSync(stateDir, { recursive: true });
});

systemTest("a log callback that throws or rejects is reported once, and the node goes on", async () => {
  const { error } = console;
  for (const log of [() => JSON.parse("{"), () => Promise.reject(new Error("closed"))]) {
    let reports = 0;
    console.error = () => reports++;
    try {
      const node = await runNode({ temporary: true, log });
      assertEquals([(await node.client.propose("x")).outcome, await node.stop(), reports], ["chosen", null, 1]);
    } finally {
      console.error = error;
    }
  }
});

systemTest("endReason distinguishes a stopped, a removed and a failed node", async () => {
  const { config, stateDir } = cluster();
  const [a, b] = await Promise.all(["A", "B"].map((name) => runNode({ name, config, stateDir })));
  const removed = b!.finished;
  using client = await PaxosClient.open(config);
  assertEquals([(await client.propose("x", { timeoutMs: 30_000 })).outcome, b!.endReason], ["chosen", null]);
  assertEquals((await client.remove("B", { timeoutMs: 30_000 })).outcome, "chosen");
  assertEquals([await removed, await a!.stop(), a!.endReason], [null, null, "it was stopped"]);
  assertStringIncludes(b!.endReason!, "removed");

  const troubles: string[] = [];
  const again = await runNode({
    name: "A",
    config,
    stateDir,
    log: (event) => event.kind === "trouble" && troubles.push(event.text),
  });
  Deno.removeSync(stateDir, { recursive: true });
  const { message } = (await again.finished)!;
  assertEquals([again.endReason, troubles.at(-1)], [message, `node A has ended: ${message}`]);
});

systemTest("runNode fails if the configuration names a state machine and none is passed", async () => {
  const { config, stateDir } = cluster();
  Deno.writeTextFileSync(`${stateDir}/paxos.json`, JSON.stringify({ ...config, node: "stock.ts" }));
  const start = () => runNode({ name: "A", config: `${stateDir}/paxos.json`, stateDir });
  await assertRejects(start, Error, `names the state machine ${stateDir}/stock.ts`);
  Deno.removeSync(stateDir, { recursive: true });
});

systemTest("runNode prints a fatal error if the program uses neither log nor finished", async () => {
  const { config, stateDir } = cluster();
  const { error } = console;
  const { promise, resolve } = Promise.withResolvers<string>();
  console.error = resolve;
  try {
    await runNode({ name: "A", config, stateDir });
    Deno.removeSync(stateDir, { recursive: true });
    assertStringIncludes(await promise, "Node A has ended: ");
  } finally {
    console.error = error;
  }
});

systemTest("runNode works without --unstable-net", async () => {
  const { config, stateDir } = cluster();
  const program = `import { PaxosClient } from "@paxos/paxos/client";
import { runNode } from "@paxos/paxos/server";
const config = ${JSON.stringify({ ...config, stateDir })};
const nodes = await Promise.all(["A", "B"].map((name) => runNode({ name, config })));
using client = await PaxosClient.open(config);
console.log(typeof Deno.listenDatagram, (await client.propose("x", { timeoutMs: 30000 })).outcome);
await Promise.all(nodes.map((node) => node.stop()));`;
  Deno.writeTextFileSync(`${stateDir}/program.ts`, program);
  const args = [
    "run",
    "-A",
    "--no-config",
    `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`,
    `${stateDir}/program.ts`,
  ];
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, env: SHARED_CODE_CACHE }).output();
  Deno.removeSync(stateDir, { recursive: true });
  assertEquals(new TextDecoder().decode(stdout), "undefined chosen\n", new TextDecoder().decode(stderr));
});

// `freePorts` may open a socket that locks a new range, which the sanitizer would take for a leak.
const earlyPorts = hasPermissions ? freePorts(2) : [];

systemTest("a node's client reaches the other nodes, with the cluster's secret", async () => {
  const { config: plain, stateDir } = cluster(earlyPorts);
  const config = { ...plain, secretFile: `${stateDir}/secret` };
  Deno.writeTextFileSync(config.secretFile, newSecret(), { mode: 0o600 });
  const nodes = await Promise.all(["A", "B"].map((name) => runNode({ name, config, stateDir, master: true })));
  for (const { client } of nodes) {
    assertEquals((await client.propose("x", { timeoutMs: 30_000 })).outcome, "chosen");
    for (const name of ["A", "B"]) assertEquals((await client.status(name))?.votes, true);
  }
  await Promise.all(nodes.map((node) => node.stop()));
  Deno.removeSync(stateDir, { recursive: true });
}, { sanitizeOps: true, sanitizeResources: true });

systemTest("runNode needs only the nodes' own ports and the state directory", async () => {
  const { config, stateDir } = cluster();
  const program = `import { runNode } from "@paxos/paxos/server";
const node = await runNode(${JSON.stringify({ name: "A", config, stateDir })});
console.log((await node.client.status("A")).result, await node.stop());`;
  Deno.writeTextFileSync(`${stateDir}/program.ts`, program);
  const ports = Object.values(config.nodes).map(({ host, port }) => `${host}:${port}`);
  const flags = ["--no-prompt", "--no-config", "--unstable-net", `-N=${ports}`, `-R=${stateDir}`, `-W=${stateDir}`];
  const map = `--import-map=${import.meta.resolve("../../src/npm_import_map.json")}`;
  const args = ["run", ...flags, map, `${stateDir}/program.ts`];
  const env = { ...SHARED_CODE_CACHE, NO_COLOR: "1" };
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), { args, env }).output();
  Deno.removeSync(stateDir, { recursive: true });
  assertEquals(new TextDecoder().decode(stdout), "status null\n", new TextDecoder().decode(stderr));
});

systemTest("runNode refuses an option that it would ignore or misread", async () => {
  const refused: [object, string][] = [
    [{ statedir: "data" }, "no option statedir: did you mean stateDir?"],
    [{ temporary: true, dataDir: "data" }, "no option dataDir: leave it out"],
    [{ temporary: true, guardQueries: false }, "no option guardQueries: leave it out"],
    [{ temporary: true, secure: true }, "no option secure: leave it out"],
    [{ temporary: "false" }, "temporary has the type string: pass a boolean"],
    [{ temporary: true, http: { port: 3000 } }, "http has the type object: pass a string or number"],
    [{ temporary: true, stateDir: "data" }, "leave out temporary or stateDir"],
    [{ temporary: true, config: "paxos.json" }, "leave out temporary or config"],
    [{ temporary: true, name: "A" }, "leave out temporary or name"],
  ];
  for (const [options, error] of refused) await assertRejects(() => runNode(options), Error, error);
});
