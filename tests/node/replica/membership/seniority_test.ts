// Which of two clusters with one name stays ready.
import { findingsOf } from "../../../../src/client/diagnosis/findings.ts";
import { clockInstance } from "../../../../src/node/protocol/instance_numbers.ts";
import { decodeState, encodeState } from "../../../../src/node/replica/node_state.ts";
import type { NodeOptions } from "../../../../src/node/replica/ports.ts";
import { ClusterLog } from "../../../../src/server/host/cluster_log.ts";
import { Health } from "../../../../src/server/http/health.ts";
import { recoveredState } from "../../../../src/system/storage/recovery.ts";
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../../assert.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

const NOW_MS = 1.8e12;
const DAY_MS = 86_400_000;
/** Long enough for a claim to lapse, and then the heartbeats that pass it on. */
const SETTLE_MS = 20_000;

const alone = (name: string): Partial<NodeOptions> => ({ founders: new Map([[name, name]]) });

function hosts(wallMs: (name: string) => number = () => NOW_MS): VirtualCluster {
  const cluster = new VirtualCluster({ founded: false, wallMs });
  // Two chains have different entries in one instance.
  cluster.chain.get = () => undefined;
  return cluster;
}

function start(cluster: VirtualCluster, names: string, options: Partial<NodeOptions> = {}): void {
  for (const name of names) cluster.start(name, options);
  cluster.run(SETTLE_MS);
}

/** A was the only member. While it is stopped, B and C bootstrap a cluster of three. */
function grown(cluster = hosts()): VirtualCluster {
  start(cluster, "A", alone("A"));
  cluster.crash("A");
  start(cluster, "BC");
  return cluster;
}

function reportsOf(cluster: VirtualCluster) {
  return cluster.nodes.map(({ name }) => name).sort().map((name) => {
    const answers = cluster.request(name, { operation: "status", requestId: `+${name}${cluster.nowMs}`, reach: true });
    assert(cluster.runUntil(() => answers.length > 0) && answers[0]?.result === "status");
    return { name, status: answers[0] };
  });
}

/** Returns the nodes that pass the probes, which must agree. */
async function ready(cluster: VirtualCluster): Promise<string> {
  let names = "";
  for (const { name, status } of reportsOf(cluster)) {
    const health = new Health({ status: () => Promise.resolve(status) } as never, name);
    const code = (await health.readyz(false)).status;
    assertEquals([(await health.readyz(false, "serving")).status, (await health.healthz()).status], [code, code]);
    if (code === 200) names += name;
  }
  return names;
}

Deno.test("the later of two clusters is not ready, and its log and doctor name the remedy", async () => {
  const cluster = grown();
  assertEquals(await ready(cluster), "BC");
  start(cluster, "A");
  assertEquals(await ready(cluster), "A");
  assert(cluster.node("A").voter.troubles.some(({ code }) => code === "separate_clusters"));
  const [finding] = findingsOf(reportsOf(cluster), {});
  assertStringIncludes(finding!.text, "the cluster of B and C seems to have been bootstrapped after that of A");
  assertStringIncludes(finding!.next, "start them with --join");
  const lines: string[] = [];
  new ClusterLog(cluster.node("B"), (change, text) => lines.push(`${change}: ${text}`)).check();
  assertMatch(lines.join("\n"), /^trouble: node B is not ready, because node A .* --join/);
  assert(!lines.some((line) => line.startsWith("ready")));

  for (const name of "BC") cluster.wipe(name);
  start(cluster, "BC", { join: true });
  assertEquals([await ready(cluster), findingsOf(reportsOf(cluster), {})], ["ABC", []]);
});

Deno.test("a later cluster's member that cannot reach the earlier one is not ready, also after a restart", async () => {
  const cluster = grown();
  cluster.cut("A", "C");
  start(cluster, "A");
  assertEquals(await ready(cluster), "A");
  for (const name of "BC") {
    cluster.crash(name);
    cluster.start(name);
    cluster.run(100);
    assertEquals(await ready(cluster), "A");
  }
});

Deno.test("the later cluster is ready again once the earlier one has stopped", async () => {
  const cluster = grown();
  start(cluster, "A");
  cluster.crash("A");
  cluster.run(SETTLE_MS);
  assertEquals(await ready(cluster), "BC");
});

Deno.test("a later cluster stays unready when load keeps it from sending syncs", () => {
  const cluster = grown();
  cluster.isLost = (_from, to, message) => to === "A" && !("hello" in message);
  start(cluster, "A", alone("A"));
  const isUnready = () => cluster.node("B").voter.troubles.some(({ code }) => code === "later_cluster");
  assert(cluster.runUntil(isUnready, 70_000));
  assert(!cluster.runUntil(() => !isUnready(), 70_000));
});

for (const [clock, offsetMs, expected] of [["right", 0, "AC"], ["a day behind", -DAY_MS, "ABC"]] as const) {
  Deno.test(`a member that bootstraps alone leaves the others ready, if its clock is ${clock}`, async () => {
    let wallMs = NOW_MS;
    const cluster = hosts(() => wallMs);
    start(cluster, "ABC");
    cluster.wipe("B");
    wallMs += offsetMs;
    start(cluster, "B", alone("B"));
    assertEquals(await ready(cluster), expected);
  });
}

Deno.test("a cluster stays ready beside a later one of a member that it has never admitted", async () => {
  const cluster = hosts();
  start(cluster, "BC");
  start(cluster, "A", alone("A"));
  assertEquals(await ready(cluster), "ABC");
});

Deno.test("a cluster whose ID has no time counts as the earlier one", async () => {
  const cluster = grown(hosts((name) => name === "A" ? -Infinity : NOW_MS));
  start(cluster, "A");
  assertEquals(await ready(cluster), "A");
});

Deno.test("an old node without a majority leaves a new cluster ready", async () => {
  const cluster = hosts();
  start(cluster, "ABC");
  cluster.crash("A");
  for (const name of "BC") cluster.wipe(name);
  start(cluster, "BC");
  start(cluster, "A");
  assertEquals(await ready(cluster), "BC");
});

Deno.test("a cluster that was restored stays ready when the old one returns", async () => {
  const cluster = grown();
  cluster.request("B", {
    operation: "advance",
    requestId: "+a",
    instanceNumber: clockInstance(NOW_MS),
    timeoutMs: 5000,
  });
  start(cluster, "A");
  assertEquals(await ready(cluster), "ABC");
});

Deno.test("a recovered node stays ready beside an old majority that goes on", async () => {
  const cluster = hosts();
  start(cluster, "ABC");
  const file = cluster.exportState("A");
  cluster.wipe("A");
  const owner = { name: "A", cluster: "test" };
  const { predecessors: _, ...state } = recoveredState(decodeState(file, owner), {
    name: "A",
    address: "A",
    nowMs: NOW_MS + cluster.nowMs,
  });
  cluster.disks.set("A", encodeState(state, owner));
  start(cluster, "A");
  assertEquals(await ready(cluster), "ABC");
});

Deno.test("the earlier cluster stays ready while the nodes of the later one join it one by one", async () => {
  for (const lateMs of [0, 300, 1000]) {
    const cluster = grown();
    start(cluster, "A");
    cluster.wipe("B");
    // B meets its former peer first, and takes the ID of the later cluster.
    cluster.crash("A");
    cluster.start("B", { join: true });
    cluster.run(lateMs);
    cluster.start("A");
    for (let step = 0; step < 150; step++) {
      cluster.run(100);
      const codes = cluster.node("A").voter.troubles.map(({ code }) => code);
      assert(!codes.includes("later_cluster"), `A yields after ${step * 100} ms`);
    }
    assertStringIncludes(await ready(cluster), "A");
  }
});
