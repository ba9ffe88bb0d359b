// When a cluster may have a quota, and what it says otherwise.
import type { NodeOptions } from "../../../src/node/replica/ports.ts";
import { Values } from "../../../src/node/state/values.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

function clusterOf(hosts: Record<string, Partial<NodeOptions>> = {}, options: ClusterOptions = {}): VirtualCluster {
  const cluster = new VirtualCluster({ ...options, founded: false });
  for (const name of ["A", "B", "C"]) cluster.start(name, hosts[name]);
  cluster.run(5000);
  return cluster;
}

/** Returns `chosen`, or the reason for the refusal. */
function setQuota(cluster: VirtualCluster, quota: number): string {
  const answers = cluster.propose("A", null, { steps: [], quota });
  cluster.run(500);
  const answer = answers[0]!;
  return answer.result === "proposed" ? answer.outcome : answer.result === "refused" ? answer.reason : answer.result;
}

class Observing extends Values {
  override read(key: string): string | null {
    return super.read(key);
  }
}

class Saving extends Values {
  override save(): ReturnType<Values["save"]> {
    return super.save();
  }
}

Deno.test("a first quota is refused with the reason that the status gives", () => {
  const cases: [VirtualCluster, RegExp][] = [
    [clusterOf({ C: { logsChanges: false } }), /^node C cannot hold a large store: run it with paxos serve/],
    [clusterOf({ B: { newestVersion: 3 } }), /needs protocol version 4, .* version 3: start or upgrade B,/],
    [clusterOf({}, { createMachine: () => new Saving() }), /overrides save or restore/],
  ];
  for (const [cluster, reason] of cases) {
    assertMatch(setQuota(cluster, 5000), reason);
    assertMatch(cluster.node("A").health.status(null).noQuota!, reason);
    assertEquals(cluster.node("A").state.quota, undefined);
  }
});

Deno.test("a subclass of Values gets a quota on request, once every member is heard", () => {
  const cluster = clusterOf({}, { createMachine: () => new Observing() });
  assertMatch(cluster.node("A").health.status(null).noQuota!, /set one with `paxos quota 256MB`/);
  cluster.isolate("C");
  cluster.run(10_000);
  assertMatch(setQuota(cluster, 5000), /node A does not hear C/);
  cluster.heal();
  cluster.run(20_000);
  assertEquals(setQuota(cluster, 5000), "chosen");
  assertEquals(cluster.node("C").state.quota, 5000);
});

Deno.test("a member that is down blocks no change of the quota, and one that cannot hold it blocks only a raise", () => {
  const cluster = clusterOf();
  cluster.wipe("C");
  cluster.run(10_000);
  assertEquals(setQuota(cluster, 300_000_000), "chosen");
  cluster.start("C", { logsChanges: false });
  cluster.run(20_000);
  assertMatch(setQuota(cluster, 300_000_001), /^node C cannot hold/);
  assertEquals(setQuota(cluster, 5000), "chosen");
  const troublesOf = (name: string) => cluster.node(name).health.status(null).troubles.map(({ text }) => text);
  assertMatch(troublesOf("C").join(), /^node C .* cannot hold the quota of 5000 bytes: run it/);
  assertEquals(troublesOf("A"), []);
});

Deno.test("a node that receives the store sends clients elsewhere, instead of applying the limits of an empty disk", () => {
  const cluster = clusterOf();
  for (const key of ["a", "b", "c", "d"]) cluster.propose("A", "x".repeat(700_000), { key });
  cluster.run(500);
  cluster.wipe("C");
  cluster.isLost = (_from, _to, message) => "fetch" in message;
  cluster.start("C", { logsChanges: true });
  assert(cluster.runUntil(() => cluster.node("C").transfer.report !== null));
  for (const update of [{ key: "k".repeat(1024) }, { steps: [] }, { steps: [], quota: 5000 }]) {
    const answers = cluster.propose("C", null, update);
    cluster.run(1);
    const [answer] = answers;
    assertEquals(answer?.result, "redirected");
  }
});
