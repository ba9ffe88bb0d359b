// Reproduces the faults that `paxos doctor` diagnoses, with real processes, sockets and files.
import type { Finding } from "../../src/client/diagnosis/findings.ts";
import { programName } from "../../src/cli/shared/self.ts";
import { openSocket } from "../../src/system/net/datagram_socket.ts";
import { join } from "../../src/system/platform/paths.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { newerFile } from "../system/storage/legacy/newer_file.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { serveHere } from "../support/serve_here.ts";
import { paxos } from "./fake_terminal.ts";

/** Runs `paxos doctor --json`, checks its exit code, and returns the findings. */
async function findings(cluster: Cluster, config = cluster.configFile, ...more: string[]): Promise<Finding[]> {
  const { code, printed, noted } = await paxos(["doctor", "--json", "--config", config, ...more]);
  assertEquals(noted, []);
  const { healthy, findings } = JSON.parse(printed[0]!);
  assertEquals([code, healthy], findings.length === 0 ? [0, true] : [1, false]);
  return findings;
}

/** `kind node`, for each finding. */
function kinds(found: readonly Finding[]): string[] {
  return found.map(({ kind, node }) => `${kind} ${node}`).sort();
}

/** Writes a modified copy of the cluster's configuration, and returns its path. */
function configure(cluster: Cluster, name: string, change: Record<string, unknown>): string {
  const file = join(cluster.directory, name);
  const { cluster: own, nodes, directory: stateDir, secretFile } = cluster;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: own, nodes, stateDir, secretFile, ...change }), {
    mode: 0o600,
  });
  return file;
}

const start = (cluster: Cluster, name: string) => `${programName()} serve ${name} --config ${cluster.configFile}`;

longTest("doctor passes a healthy cluster, and diagnoses a stopped, dead or damaged node", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  await cluster.start();
  await cluster.founded();
  assertEquals(await findings(cluster), []);

  const { pid } = cluster.running.get("C")!;
  Deno.kill(pid, "SIGSTOP");
  const [stopped] = await findings(cluster);
  Deno.kill(pid, "SIGCONT");
  if (Deno.build.os === "linux") assertEquals([stopped?.kind, stopped?.next], ["stopped", `kill -CONT ${pid}`]);

  await cluster.kill(["C"]);
  assertEquals(await findings(cluster), [
    { kind: "not_running", node: "C", text: "node C is not running", next: start(cluster, "C") },
  ]);
  const intruder = openSocket({ hostname: "127.0.0.1", port: cluster.nodes.C!.port });
  assertEquals(kinds(await findings(cluster)), ["port_in_use C"]);
  intruder.close();

  Deno.writeTextFileSync(cluster.stateFile("C"), "{}");
  const [damaged] = await findings(cluster);
  assertEquals([damaged?.kind, damaged?.next], [
    "damaged_state",
    `start it, and it heals from the other members, if those with intact states are a majority: ${start(cluster, "C")}`,
  ]);
  Deno.writeFileSync(cluster.stateFile("C"), newerFile());
  assertEquals((await findings(cluster))[0]?.next, "keep the file, and install that release");
  Deno.removeSync(cluster.stateFile("C"));
  const [gone] = await findings(cluster);
  assertMatch(
    gone!.next,
    /^start it with the --state-dir that it had; if its state is lost, the others readmit it: /,
  );
});

longTest("doctor advises looking for missing state files before bootstrapping a new cluster", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  const config = configure(cluster, "other.json", { stateDir: join(cluster.directory, "empty") });
  for (const { kind, next } of await findings(cluster, config)) {
    assertEquals(kind, "not_running");
    assertMatch(
      next,
      /^if it has run before, find its state first: .* doctor --config \S+ --state-dir DIR; a new cluster/,
    );
  }
  await cluster.start("A", "B");
  await cluster.kill();
  const [first] = await findings(cluster, config, "--state-dir", cluster.directory);
  assertEquals(first?.next, `${programName()} serve A --config ${config} --state-dir ${cluster.directory}`);
});

longTest("doctor tells apart a log directory with data from an empty one, as serve does", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  const config = configure(cluster, "lone.json", { nodes: { A: cluster.nodes.A } });
  const node = new PaxosProcess(["serve", "A", "--config", config]);
  const { code } = await paxos(["kv", "put", "k", "v", "--config", config, "--timeout", "60s"]).finally(() =>
    node.kill()
  );
  assertEquals(code, 0);
  Deno.mkdirSync(cluster.stateFile("A").replace(/json$/, "empty.log"));
  const { printed } = await paxos(["doctor", "--config", config]);
  assert(!printed.join().includes("holds the keys"), printed.join("\n"));

  Deno.removeSync(cluster.stateFile("A"));
  const [lone] = await findings(cluster, config);
  assertMatch(
    lone!.next,
    /^it has data in \S+\.log, so it starts no new cluster: put its state file back; .* recover A/,
  );
});

longTest("doctor reports whether the node or the client lacks the secret", async () => {
  await using open = await Cluster.create({ serveArgs: ["--quiet"] });
  await open.start();
  const secretFile = join(open.directory, "secret");
  Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
  const mine = await findings(open, configure(open, "secret.json", { secretFile }));
  assertEquals(
    mine.map(({ text }) => text),
    ["A", "B", "C"].map((name) => `node ${name} runs without a secret, and this configuration has one`),
  );

  await using secret = await Cluster.create({ serveArgs: ["--quiet"], secret: true });
  await secret.start("A", "B");
  const theirs = await findings(secret, configure(secret, "open.json", { secretFile: undefined }));
  for (const { kind, text } of theirs.slice(0, 2)) {
    assertEquals(kind, "wrong_secret");
    assertStringIncludes(text, "has a secret, and this configuration has none");
  }
  const other = join(secret.directory, "other");
  Deno.writeTextFileSync(other, newSecret(), { mode: 0o600 });
  const node = new PaxosProcess(["serve", "C", "--config", configure(secret, "other.json", { secretFile: other })]);
  secret.running.set("C", node);
  await node.line(/listens/);
  assert(kinds(await findings(secret)).includes("wrong_secret C"));
});

longTest("doctor reports a mismatched cluster name", async () => {
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"] });
  for (const name of "AB") await cluster.startWith(name);
  assertEquals((await cluster.client.propose("x")).outcome, "chosen");
  const [a] = await findings(cluster, configure(cluster, "name.json", { cluster: "other" }));
  assertEquals([a?.kind, a?.node], ["other_configuration", "A"]);
  assertMatch(a!.text, /^node A belongs to cluster "test", and the request is for "other"/);
});

systemTest("doctor reports an unwritable state directory", async () => {
  await using cluster = await Cluster.create();
  const file = join(cluster.directory, "file");
  Deno.writeTextFileSync(file, "");
  const found = await findings(cluster, configure(cluster, "file.json", { stateDir: "/proc/paxos" }));
  if (Deno.build.os === "linux") assertEquals([found[0]?.kind, found[0]?.node], ["unwritable_directory", null]);
});

systemTest("doctor ignores a state directory that is missing on its own host while all nodes answer", async () => {
  await using cluster = await Cluster.create({ names: ["A", "B"] });
  await using _a = await serveHere(["A", "--config", cluster.configFile]);
  await using _b = await serveHere(["B", "--config", cluster.configFile]);
  const config = configure(cluster, "remote.json", { stateDir: "/proc/paxos" });
  assertEquals(kinds(await findings(cluster, config)).filter((kind) => kind.startsWith("unwritable")), []);
});

systemTest("doctor names the command that converts an old state file", async () => {
  await using cluster = await Cluster.create();
  Deno.copyFileSync(new URL("../promises/8854041/state/A.json", import.meta.url), join(cluster.directory, "A.json"));
  const found = await findings(cluster);
  const { text, next } = found.find(({ node }) => node === "A")!;
  assertStringIncludes(text, "must be converted");
  assertStringIncludes(next, `paxos recover A --from ${join(cluster.directory, "A.json")}`);
  assertStringIncludes(found.find(({ node }) => node === "B")!.text, "has no state file for it");
});
