// Replicas whose states differ.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { checksumText } from "../../../src/node/replication/state_checksums.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { fnv1a } from "../../../src/common/hash.ts";
import type { Snapshot } from "../../../src/store/chain_state.ts";
import { findingsOf, recoverySteps } from "../../../src/client/diagnosis/findings.ts";
import { ClusterLog } from "../../../src/server/host/cluster_log.ts";
import { Health } from "../../../src/server/http/health.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";
import { emptyState } from "../../support/states.ts";
import { putsOf } from "../../support/operations.ts";

function choose(cluster: VirtualCluster, value: string): void {
  const answers = cluster.propose(cluster.masters[0] ?? "A", value);
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(Object(answers[0]).outcome, "chosen");
}

function running(options: ClusterOptions = {}): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, ...options });
  cluster.run(3000);
  choose(cluster, "right");
  cluster.run(3000);
  return cluster;
}

const withValue = (value: string) => (snapshot: Snapshot): Snapshot =>
  JSON.parse(JSON.stringify(snapshot).replaceAll("right", value));

/** Changes a replica between two of its checksums, and has another instance chosen. */
function corrupt(cluster: VirtualCluster, name: string, edit = withValue("wrong")): void {
  const { state } = cluster.node(name);
  state.restore(edit(state.save()));
  cluster.propose(cluster.masters[0] ?? "A", "1", { key: "other" });
}

function withOutvotedC(): VirtualCluster {
  const cluster = running();
  corrupt(cluster, "C");
  assert(cluster.runUntil(() => cluster.node("C").isOutvoted, 10_000));
  cluster.run(10);
  return cluster;
}

/** Returns whom each node blames. */
const blamed = ({ nodes }: VirtualCluster) =>
  nodes.toSorted((a, b) => a.name < b.name ? -1 : 1).map(({ execution: { health } }) =>
    health.status(null).troubles.map(({ about }) => about)
  );

longTest("all nodes name the replica that a majority outvotes, and never another (M17)", () => {
  for (const nodeClass of [FollowingNode, MasterNode]) {
    for (const nodes of [[..."ABC"], [..."ABCDE"]]) {
      const cluster = running({ nodeClass, nodes });
      const odd = cluster.masters[0] ?? "C";
      corrupt(cluster, odd);
      assert(!cluster.runUntil(() => blamed(cluster).flat().some((about) => about !== odd), 15_000));
      assertEquals(blamed(cluster), nodes.map(() => [odd]));
      assertEquals(cluster.nodes.filter(({ membership: { voter } }) => !voter.hasVote).map(({ name }) => name), [odd]);
      assert(!cluster.masters.includes(odd));
      choose(cluster, "next");
    }
  }
});

longTest("under moderate load, a corrupt replica is outvoted long before the 1,024th instance", () => {
  const cluster = running();
  corrupt(cluster, "C");
  for (let count = 0; count < 300; count++) {
    cluster.propose("A", `${count}`, { key: "other" });
    cluster.run(30);
  }
  assert(cluster.node("C").isOutvoted);
});

Deno.test("a difference in any part of the replicated state is detected (M17)", () => {
  const lease = { id: "l", ttlMs: 3_600_000, createRevision: 1, revision: 1 };
  const store = { leases: [lease], leasesRevision: 1, deletions: [], floor: 1 };
  const edits: ((snapshot: Snapshot) => Partial<Snapshot>)[] = [
    () => ({ store }),
    () => ({ store: { ...store, leases: [{ ...lease, lockDelayMs: 3_600_000, delayedKeys: ["k"] }] } }),
    () => ({ sessions: [] }),
    () => ({ now: 2 ** 50 }),
    ({ members }) => ({ members: { ...members, removed: [{ name: "D", address: "D", memory: "d0", since: 0 }] } }),
  ];
  for (const edit of edits) {
    const cluster = running();
    corrupt(cluster, "C", (snapshot) => ({ ...snapshot, ...edit(snapshot) }));
    assert(cluster.runUntil(() => cluster.node("C").isOutvoted, 10_000), `${edit}`);
  }
});

Deno.test("an outvoted replica serves no client and no peer, also after a restart (M17)", () => {
  const cluster = withOutvotedC();
  const { instanceNumber } = cluster.node("C");
  const sent = new Set<string>();
  cluster.isLost = (from, _to, { type }) => (from === "C" && sent.add(type), false);
  for (const round of [1, 2]) {
    const answers = [
      cluster.get("C"),
      cluster.get("C", { local: true }),
      cluster.request("C", { operation: "open", requestId: `o${round}` }),
    ];
    for (const [answer] of answers) {
      assertStringIncludes(Object(answer).reason, "stop node C, move its state file away");
    }
    cluster.send("A", "C", { type: "sync", instanceNumber: 0 });
    cluster.send("A", "C", { type: "join", memory: "new", address: "A", instead: null });
    choose(cluster, `${round}`);
    cluster.run(3000);
    const watch = cluster.request("C", { operation: "watch", requestId: `w${round}`, from: 0, timeoutMs: 5000 });
    assertEquals([...cluster.propose("C", "x"), ...watch].map(({ result }) => result), ["redirected", "redirected"]);
    cluster.crash("C");
    cluster.start("C");
  }
  assertEquals([...sent].filter((type) => !type.startsWith("position") && type !== "probe"), ["hello"]);
  assertEquals([cluster.node("C").instanceNumber, cluster.node("C").state.store.read("")], [instanceNumber, "wrong"]);
});

Deno.test("the watches and reads that wait at a replica get no value once it is outvoted", () => {
  const cluster = running();
  corrupt(cluster, "C");
  cluster.run(50);
  const from = cluster.node("C").instanceNumber;
  const watch = cluster.request("C", { operation: "watch", requestId: "w", from, timeoutMs: 30_000 });
  cluster.isLost = (_from, to, { type }) => to === "C" && type === "position";
  const read = cluster.get("C", { timeoutMs: 30_000 });
  assert(cluster.runUntil(() => cluster.node("C").isOutvoted, 10_000));
  cluster.heal();
  cluster.run(10_000);
  assertEquals([watch.map(({ result }) => result), read.filter(({ result }) => result === "value")], [
    ["redirected"],
    [],
  ]);
});

Deno.test("an outvoted replica is readmitted with a new state file", () => {
  const cluster = withOutvotedC();
  cluster.wipe("C");
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("C").membership.voter.hasVote, 10_000));
  assert(!cluster.runUntil(() => blamed(cluster).flat().length > 0, 15_000));
  assertEquals(cluster.node("C").state.store.read(""), "right");
});

Deno.test("without a matching majority, replicas report their difference, name nobody and keep voting (M17)", () => {
  for (const nodes of [[..."AB"], [..."ABC"]]) {
    const cluster = running({ nodes });
    for (const name of nodes.slice(1)) corrupt(cluster, name, withValue(name));
    cluster.run(15_000);
    assertEquals(blamed(cluster), nodes.map(() => [null]));
    assert(cluster.nodes.every(({ membership: { voter } }) => voter.hasVote));
  }
});

const codes = ({ nodes }: VirtualCluster) =>
  nodes.map(({ execution: { health } }) => health.status(null).troubles.map(({ code }) => code));

const findings = ({ nodes }: VirtualCluster) =>
  findingsOf(nodes.map(({ name, execution: { health } }) => ({ name, status: health.status(null) })), {});

/** Returns the status codes of `/healthz` and `/readyz` at node A, if all running nodes answer its poll. */
async function probes(cluster: VirtualCluster): Promise<number[]> {
  const status = { ...cluster.node("A").execution.health.status(null), voters: cluster.nodes.map(({ name }) => name) };
  const health = new Health({ status: () => Promise.resolve(status) } as unknown as PaxosClient, "A");
  return [(await health.healthz()).status, (await health.readyz(false)).status];
}

/** Returns a cluster whose nodes have the states that the letters stand for. The nodes with a dash are down. */
function split(states: string): VirtualCluster {
  const nodes = [..."ABCDE"].slice(0, states.length);
  const cluster = running({ nodes });
  for (const [index, name] of nodes.entries()) {
    if (states[index] === "-") cluster.crash(name);
    else cluster.node(name).state.restore(withValue(states[index]!)(cluster.node(name).state.save()));
  }
  cluster.propose("A", "1", { key: "other" });
  cluster.run(15_000);
  return cluster;
}

Deno.test("if no state can have a majority, all nodes report the divergence, and both probes fail", async () => {
  for (const states of ["xy", "xyz", "xxyy", "xxyyz", "wxyz-"]) {
    const cluster = split(states);
    assertEquals(codes(cluster), cluster.nodes.map(() => ["diverged"]), states);
    assertEquals(await probes(cluster), [503, 503]);
    const found = findings(cluster);
    assertEquals(found.map(({ kind }) => kind).filter((kind) => kind !== "agreement_broken"), ["diverged"]);
    for (const { next } of found) assertStringIncludes(next, "paxos recover NODE --from");
  }
});

Deno.test("if a member that is down could complete a majority, the nodes say so and stay ready", async () => {
  for (const states of ["xy-", "xxyy-", "xxy--"]) {
    const cluster = split(states);
    assertEquals([...new Set(codes(cluster).flat())], ["majority_unknown"], states);
    assertEquals(await probes(cluster), [503, 200]);
    for (const { next } of findings(cluster)) assertStringIncludes(next, "start or reconnect");
  }
});

Deno.test("a divergence outlasts a stopped node, and ends when the states are equal again", async () => {
  const cluster = split("xyz");
  cluster.crash("C");
  cluster.run(30_000);
  assertEquals(codes(cluster), [["diverged"], ["diverged"]]);
  choose(cluster, "same");
  cluster.run(15_000);
  assertEquals([codes(cluster), await probes(cluster)], [[[], []], [200, 200]]);
});

Deno.test("an outvoted replica does not break the tie if the other two diverge", () => {
  const cluster = withOutvotedC();
  corrupt(cluster, "B", withValue("other"));
  cluster.run(15_000);
  assertEquals(codes(cluster), [["diverged"], ["diverged"], ["outvoted"]]);
  assert(findings(cluster).every(({ next }) => next.includes("paxos recover")));
});

Deno.test("the log reports a divergence once, although writes go on", () => {
  const cluster = split("xyz");
  const lines: string[] = [];
  const log = new ClusterLog(cluster.node("A"), (change, text) => change === "trouble" && lines.push(text));
  for (let count = 0; count < 20; count++) {
    cluster.propose("A", `${count}`, { key: "other" });
    cluster.run(700);
    log.check();
  }
  assertEquals(lines.map((line) => line.split(",")[0]), ["the replicas have diverged"]);
});

Deno.test("doctor names only the outvoted replica, and never advises recovering from it", () => {
  const { nodes } = withOutvotedC();
  const reports = nodes.toReversed().map(({ name, execution: { health } }) => ({ name, status: health.status(null) }));
  assertEquals(findingsOf(reports, {}).map(({ node, next }) => [node, next]), [
    ["C", "stop node C and move its state file away, and the others readmit it: paxos serve C"],
  ]);
  const ahead = reports.map(({ name, status }) => ({
    name,
    status: { ...status, nodeInstanceNumber: name === "C" ? 9 : 8 },
  }));
  assertStringIncludes(recoverySteps(ahead, {}), "paxos recover B");
});

Deno.test("the checksum does not depend on the order of fields", () => {
  const members = { members: [{ name: "A", address: "A", memory: "a0", since: 0 }], removed: [] };
  const snapshot = { ...emptyState().save(), members };
  const reordered = { ...snapshot, members: { removed: [], members: members.members } };
  assertEquals(checksumText(reordered), checksumText(snapshot));
  assertEquals(fnv1a("foobar"), 0xbf9cf968);
});

longTest("nodes that are outvoted at different instances leave a quorum (M17)", () => {
  let returns = 0;
  for (let seed = 1; seed <= 40; seed++) {
    /** Stores its host's clock in place of each value, so differences come and go. */
    class ClockWritingNode extends FollowingNode {
      protected override applyChosenEntry(entry: Entry) {
        const value = `${Math.floor((cluster.nowMs + 8 * cluster.random()) / 10)}`;
        const operations = putsOf(entry).map((put) => ({ ...put, value }));
        return super.applyChosenEntry({ ...entry, operations });
      }
    }
    const cluster: VirtualCluster = new VirtualCluster({ nodeClass: ClockWritingNode, seed, latencyMs: 20 });
    for (const name of "ABC") {
      cluster.run(700 * cluster.random());
      cluster.crash(name);
      cluster.start(name);
    }
    for (let index = 0; index < 60; index++) {
      cluster.propose("ABC"[index % 3]!, "x");
      cluster.run(400 * cluster.random());
    }
    cluster.run(5000);
    returns += Number(cluster.trace.some((line) => line.includes("serves again")));
    assert(cluster.nodes.filter(({ isOutvoted }) => isOutvoted).length <= 1, `seed ${seed}`);
  }
  assert(returns > 0, "in no run were two nodes outvoted");
});

Deno.test("the checksum ignores the wording of results, and configured addresses of members that never ran (M17)", () => {
  const snapshot = running().node("A").state.save();
  const text = (address: string, memory: string | null, applied: boolean, result: string) => {
    const members = { ...snapshot.members, removed: [{ name: "D", address, memory, since: 1 }] };
    return checksumText({ ...snapshot, members, sessions: [[0, "s", 1, 1, applied, result]] });
  };
  assertEquals(text("localhost:1", null, false, "full"), text("127.0.0.1:1", null, false, "it is full"));
  assert(text("a:1", "d", false, "") !== text("b:1", "d", false, ""));
  assert(text("a:1", "d", false, "") !== text("a:1", "d", true, ""));
});

Deno.test("a node that installs a snapshot keeps only the checksums that a majority shares", () => {
  const cluster = running();
  const shared = cluster.node("C").replication.stateChecksums.newest;
  cluster.isolate("C");
  // C takes one more checksum, which no peer confirms, and then misses an instance.
  cluster.node("C").replication.stateChecksums.applied(1023);
  for (const value of ["1", "2"]) choose(cluster, value);
  const { instanceNumber } = cluster.node("A");
  const snapshot = cluster.node("A").state.save();
  cluster.node("C").catchUp("A", { type: "snapshot", instanceNumber, snapshot, lease: "none", answers: null });
  assertEquals(cluster.node("C").replication.stateChecksums.newest, shared);
  assert(shared !== undefined);
});

Deno.test("a burst of checksums does not displace the regular ones from a heartbeat", () => {
  const cluster = running();
  for (let count = 0; count < 30; count++) {
    choose(cluster, `${count}`);
    cluster.run(2000);
  }
  const { earlierChecksums = [], checksum } = cluster.node("A").replication.stateChecksums.heartbeatFields();
  assert(checksum!.instanceNumber > 15 + 10 && earlierChecksums.some(([instanceNumber]) => instanceNumber === 15));
});
