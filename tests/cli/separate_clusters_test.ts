// What `status` and `doctor` advise when one configuration has two clusters, a clone or a removed member.
import { ClusterLog } from "../../src/server/host/cluster_log.ts";
import { COMPARE_CLUSTERS } from "../../src/client/diagnosis/clusters.ts";
import { findingsOf } from "../../src/client/diagnosis/findings.ts";
import type { NodeReport } from "../../src/client/diagnosis/reports.ts";
import { adviceOf, summaryOf } from "../../src/client/diagnosis/summary.ts";
import { parseConfiguration } from "../../src/system/config/configuration.ts";
import { FollowingNode } from "../../src/mod.ts";
import { diagnostic } from "../../src/protocol/diagnostic.ts";
import { Succession } from "../../src/node/membership/succession.ts";
import { decodeState, encodeState } from "../../src/node/node_state.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";
import { recoveredState } from "../../src/system/storage/recovery.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../assert.ts";
import { longTest, systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { paxos } from "./fake_terminal.ts";

function ask(cluster: VirtualCluster, names = "ABC"): NodeReport[] {
  return [...names].map((name) => {
    if (!cluster.isUp(name)) return { name, status: null };
    const answers = cluster.request(name, { operation: "status", requestId: `+${name} ${cluster.nowMs}`, reach: true });
    assert(cluster.runUntil(() => answers.length > 0) && answers[0]?.result === "status");
    return { name, status: answers[0] };
  });
}

function start(cluster: VirtualCluster, names: string): void {
  for (const name of names) cluster.start(name);
  cluster.run(10_000);
}

/** Returns a stopped cluster without disks, and the disks that it had. */
function unmounted() {
  const cluster = new VirtualCluster({ founded: false, recalls: true });
  start(cluster, "ABC");
  for (const name of "ABC") cluster.crash(name);
  const volumes = new Map(cluster.disks);
  cluster.disks.clear();
  // The next bootstrap begins another chain.
  cluster.chain.clear();
  return { cluster, mount: (name: string) => cluster.disks.set(name, volumes.get(name)!) };
}

Deno.test("a majority without its volumes serves nothing, and the cluster recovers once it has them", () => {
  const { cluster, mount } = unmounted();
  start(cluster, "AB");
  const answers = cluster.propose("A", "stray");
  cluster.run(10_000);
  assert(!answers.some((answer) => answer.result === "proposed" && answer.outcome === "chosen"));
  mount("C");
  start(cluster, "C");
  const [finding, ...others] = findingsOf(ask(cluster), {});
  assertEquals([finding?.kind, others], ["majority_lost", []]);
  assertStringIncludes(finding!.next, "as on an unmounted volume, restart them with it");

  for (const name of "AB") cluster.crash(name);
  for (const name of "AB") mount(name);
  start(cluster, "AB");
  assertEquals(findingsOf(ask(cluster), {}), []);
});

Deno.test("no node is blamed if it is unknown which of two clusters is the right one", () => {
  const { cluster, mount } = unmounted();
  start(cluster, "ABC");
  cluster.crash("C");
  mount("C");
  start(cluster, "C");
  const listed = summaryOf(ask(cluster)).map((line) => /^cluster .*: (.*) at instance \d+;/.exec(line)?.[1]);
  assertEquals(listed.sort(), ["A and B", "C"]);
  const nodes = Object.fromEntries([..."ABC"].map((host) => [host, { host, port: 1 }]));
  assertEquals(adviceOf(ask(cluster), parseConfiguration(JSON.stringify({ nodes }), "paxos.json")), []);
  for (const asked of ["ABC", "A", "C"]) {
    const steps = findingsOf(ask(cluster, asked), {}).filter(({ kind }) => kind !== "waiting").map(({ next }) => next);
    assertEquals(new Set(steps), new Set([COMPARE_CLUSTERS]));
  }
});

Deno.test("doctor reports a removed member as removed, and not as waiting for admission", () => {
  const cluster = new VirtualCluster();
  cluster.crash("C");
  const memory = cluster.node("B").membership.voter.storageId;
  cluster.request("A", { operation: "remove", requestId: "+r", member: "B", memory, force: true, timeoutMs: 2000 });
  cluster.run(5000);
  const finding = findingsOf(ask(cluster), {}).find(({ node }) => node === "B");
  assertEquals(finding?.text, "node B was removed, and stops once a majority of A, C knows that");
  assertMatch(finding!.next, /^start C, and leave B running/);
});

Deno.test("a clone logs once why it has no vote, and doctor says which process to stop", () => {
  const cluster = new VirtualCluster();
  const node = cluster.node("A");
  const found = diagnostic("duplicate_node", "A", "a copy of the state file of node A runs at X", "stop the copy at X");
  Object.defineProperty(node.membership.copies, "troubles", { value: [found] });
  const lines: string[] = [];
  const log = new ClusterLog(node, (change, text) => change === "trouble" && lines.push(text));
  log.check();
  log.check();
  assertEquals(lines, [found.text]);
  assertEquals(findingsOf(ask(cluster), {}).map(({ next }) => next), ["stop the copy at X"]);
});

/** It goes on beside a recovered cluster. */
const NeverEndsNode = withParts(FollowingNode, {
  Succession: class extends Succession {
    protected override reasonToEnd(): null {
      return null;
    }
  },
});

Deno.test("doctor reports two separately recovered clusters, and calls neither the successor", () => {
  const cluster = new VirtualCluster({ nodeClass: NeverEndsNode });
  for (const name of "ABC") cluster.crash(name);
  for (const [name, nowMs] of [["A", 1.8e12], ["B", 1.8e12 + 60_000]] as const) {
    const owner = { name, cluster: "test" };
    const state = recoveredState(decodeState(cluster.disks.get(name)!, owner), { name, address: name, nowMs });
    cluster.disks.set(name, encodeState(state, owner));
  }
  start(cluster, "AB");
  const [finding] = findingsOf(ask(cluster), {});
  assertStringIncludes(finding!.text, "were recovered separately");
  assertEquals(finding!.next, COMPARE_CLUSTERS);
});

function configure({ cluster, nodes, directory }: Servers, stateDir = directory): string[] {
  Deno.writeTextFileSync(`${directory}/paxos.json`, JSON.stringify({ cluster, nodes, stateDir, join: true }));
  return ["--config", `${directory}/paxos.json`];
}

longTest("recover keeps the directory's owner, and doctor then blames the nodes with old files", async () => {
  await using servers = new Servers();
  await Promise.all([..."ABC"].map((name) => servers.start(name)));
  await servers.until(
    "the cluster has an ID",
    () => [...servers.running.values()].every(({ node }) => node.state.clusterId),
  );
  for (const name of "ABC") await servers.stop(name);
  const old = [..."BC"].map((name) => [servers.stateFile(name), Deno.readFileSync(servers.stateFile(name))] as const);
  const directory = `${servers.directory}/${servers.cluster}`;
  const paths = () => [...Deno.readDirSync(directory)].map(({ name }) => `${directory}/${name}`);
  // Only root can give files away.
  if (Deno.build.os === "linux" && Deno.statSync(directory).uid === 0) {
    for (const path of [directory, ...paths()]) Deno.chownSync(path, 4711, 4711);
  }
  const config = configure(servers);
  assertEquals((await paxos(["recover", "A", ...config])).code, 0);
  assertEquals(new Set(paths().map((path) => Deno.statSync(path).uid)), new Set([Deno.statSync(directory).uid]));

  for (const [path, bytes] of old) Deno.writeFileSync(path, bytes);
  for (const name of "ABC") await servers.start(name, { join: true, nodeClass: NeverEndsNode });
  const { code, printed } = await paxos(["doctor", ...config]);
  assertEquals([code, printed.length], [1, 8]);
  assertStringIncludes(printed[5]!, "holds the keys of an earlier state file of node A");
  assertMatch(printed[4]!, /^ {2}code: separate_clusters /);
  assertMatch(printed[0]!, /^cluster \w+: A at instance \d{8,};/);
  assertMatch(printed[1]!, /^cluster \w+: B and C at instance \d+;/);
  assertStringIncludes(printed[2]!, "the cluster of A was recovered");
  assertStringIncludes(printed[3]!, "leave A running; stop B and C");
});

systemTest("with join and no state file, doctor names recovery from a backup instead of a bootstrap", async () => {
  await using servers = new Servers();
  const { findings } = JSON.parse((await paxos(["doctor", "--json", ...configure(servers)])).printed[0]!);
  assertEquals(findings.length, 3);
  for (const { next } of findings) assertMatch(next, /recover A --from BACKUP --config \S+$/);
});

longTest("doctor does not look locally for a remote node's state, and warns about a two-member cluster", async () => {
  await using servers = new Servers();
  await Promise.all([..."ABC"].map((name) => servers.start(name)));
  await servers.admitted("A", "B", "C");
  await servers.stop("C");
  const config = configure(servers, `${servers.directory}/host-of-A`);
  const { findings: [{ text, next }] } = JSON.parse((await paxos(["doctor", "--json", ...config])).printed[0]!);
  assertEquals(text, "node C is not running");
  assertMatch(next, /^on its own host, /);
  assertEquals((await paxos(["remove", "C", "--timeout", "20", ...config])).code, 0);
  const { code, printed } = await paxos(["doctor", ...config]);
  assertEquals(code, 0);
  assertStringIncludes(printed.join("\n"), "two members tolerate no failure");
});
