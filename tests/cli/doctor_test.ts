// Each thing that the doctor names, done to real processes, sockets and files while other nodes run.
import type { Finding } from "../../src/cli/shared/findings.ts";
import { programName } from "../../src/cli/shared/self.ts";
import { openSocket } from "../../src/net/datagram_socket.ts";
import { join } from "../../src/platform/paths.ts";
import { newSecret } from "../../src/security/secret.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { PaxosProcess } from "../support/paxos_process.ts";
import { paxos } from "./fake_terminal.ts";

/** What the doctor finds; by default with the configuration of the whole cluster. */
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

/** Another configuration of the same nodes. */
function configure(cluster: Cluster, name: string, change: Record<string, unknown>): string {
  const file = join(cluster.directory, name);
  const { cluster: own, nodes, directory: stateDir, secretFile } = cluster;
  Deno.writeTextFileSync(file, JSON.stringify({ cluster: own, nodes, stateDir, secretFile, ...change }), {
    mode: 0o600,
  });
  return file;
}

const start = (cluster: Cluster, name: string) => `${programName()} serve ${name} --config ${cluster.configFile}`;

systemTest("the doctor finds nothing in a cluster that is well, and names what a silent node needs", async () => {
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
    { kind: "not_running", node: "C", text: "node C does not run", next: start(cluster, "C") },
  ]);
  const intruder = openSocket({ hostname: "127.0.0.1", port: cluster.nodes.C!.port });
  assertEquals(kinds(await findings(cluster)), ["port_in_use C"]);
  intruder.close();

  Deno.writeTextFileSync(cluster.stateFile("C"), "{}");
  const [damaged] = await findings(cluster);
  assertEquals([damaged?.kind, damaged?.next], [
    "damaged_state",
    `move the file away, and the others admit it anew: ${start(cluster, "C")}`,
  ]);
  Deno.removeSync(cluster.stateFile("C"));
  const [gone] = await findings(cluster);
  assertMatch(
    gone!.next,
    /^start it with the --state-dir that it had; if its state is lost, the others admit it anew: /,
  );
});

systemTest("the doctor never advises to begin anew when it does not find the state of a cluster", async () => {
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

systemTest("the doctor says on which side a secret is missing", async () => {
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

systemTest("the doctor names a node of another cluster, and one with another lease", async () => {
  const settings = (name: string) => ({ leaseWindowMs: name === "C" ? 3000 : 2000 });
  await using cluster = await Cluster.create({ serveArgs: ["--quiet"], settings });
  await cluster.start("A", "B");
  assertEquals((await cluster.client.propose("x")).outcome, "chosen");
  await cluster.startWith("C", "--master");
  assertEquals(kinds(await findings(cluster)), ["other_configuration C"]);
  await cluster.kill(["C"]);
  const [a] = await findings(cluster, configure(cluster, "name.json", { cluster: "other" }));
  assertEquals([a?.kind, a?.node], ["other_configuration", "A"]);
  assertMatch(a!.text, /^node A belongs to cluster "test", and the request is for "other"/);
});

systemTest("the doctor names a state directory that cannot be written", async () => {
  await using cluster = await Cluster.create();
  const file = join(cluster.directory, "file");
  Deno.writeTextFileSync(file, "");
  const found = await findings(cluster, configure(cluster, "file.json", { stateDir: "/proc/paxos" }));
  if (Deno.build.os === "linux") assertEquals([found[0]?.kind, found[0]?.node], ["unwritable_directory", null]);
});

systemTest("the doctor sees a state file of format 1, which the next start converts", async () => {
  await using cluster = await Cluster.create();
  Deno.copyFileSync(new URL("../promises/8854041/state/A.json", import.meta.url), join(cluster.directory, "A.json"));
  const found = await findings(cluster);
  assertEquals(found.find(({ node }) => node === "A")?.text, "node A does not run");
  assertStringIncludes(found.find(({ node }) => node === "B")!.text, "has no state of it");
});
