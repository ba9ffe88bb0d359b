// The default node is textbook Paxos while idle, and Multi-Paxos under load.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { formatResult } from "../../support/story.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

/** Returns how long a proposal takes to be chosen. */
function write(cluster: VirtualCluster, name: string, value = "x"): number {
  const { nowMs } = cluster;
  const answers = cluster.propose(name, value);
  assert(cluster.runUntil(() => answers.length > 0, 5000));
  assert(formatResult(answers[0]!).startsWith("chosen"), formatResult(answers[0]!));
  return cluster.nowMs - nowMs;
}

/** A cluster whose node A has just proposed a series of values, and the messages that are sent from now on. */
function loaded(options: ClusterOptions = {}): { cluster: VirtualCluster; sent: string[] } {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, ...options });
  cluster.run(5000);
  for (let count = 0; count < 8; count++) write(cluster, "A");
  const sent: string[] = [];
  cluster.isLost = (from, _to, message) => {
    if (message.type !== "hello") sent.push(`${from} ${message.type}`);
    return false;
  };
  return { cluster, sent };
}

/** Runs closed-loop clients on each node, and returns how many writes each node has completed. */
function race(cluster: VirtualCluster, names: readonly string[], ms: number): number[] {
  const counts = names.map(() => 0);
  cluster.answered = ({ node }) => {
    counts[names.indexOf(node)]!++;
    cluster.schedule(0.1, () => cluster.propose(node, "x"));
  };
  for (const name of names) cluster.propose(name, "x");
  cluster.run(ms);
  return counts;
}

Deno.test("under load a write takes one round trip and four messages", () => {
  const { cluster, sent } = loaded();
  assertEquals([write(cluster, "A"), sent], [2, ["A accept", "A accept", "B accepted", "C accepted"]]);
});

Deno.test("once the cluster is idle, the former leader and the others run both phases again", () => {
  for (const name of ["A", "B"]) {
    const { cluster, sent } = loaded();
    cluster.run(1000);
    sent.length = 0;
    assertEquals([write(cluster, name), sent[0]], [4, `${name} prepare`]);
    assertEquals(cluster.nodes.map(({ state }) => state.store.read("")), ["x", "x", "x"]);
  }
});

Deno.test("under load a node forwards its update, and learns the decision from the leader's vote and its own", () => {
  const { cluster, sent } = loaded();
  assertEquals(write(cluster, "B"), 2);
  assertEquals(sent, ["B forward", "A accept", "A accept", "A accepted", "B accepted", "C accepted"]);
});

Deno.test("a busy leader announces a decision early only to a peer that has forwarded and counts no votes", () => {
  for (const followersCountVotes of [false, true]) {
    const { cluster } = loaded({ settings: { followersCountVotes } });
    const announcedTo: string[] = [];
    cluster.isLost = (_from, to, message) => {
      if (message.type === "sync" && message.decidedId) announcedTo.push(to);
      return false;
    };
    assertEquals(write(cluster, "B"), followersCountVotes ? 2 : 4);
    cluster.run(2);
    assertEquals(announcedTo.splice(0), followersCountVotes ? [] : ["B"]);
    cluster.run(20);
    assertEquals(announcedTo, ["B", "C"]);
  }
});

longTest("clients on all nodes make progress without a duel, even on slow disks and networks", () => {
  for (const [latencyMs, saveMs] of [[1, 0], [0.1, 10], [40, 1]] as const) {
    const { cluster, sent } = loaded({ latencyMs });
    cluster.saveMs = saveMs;
    const commitMs = 2 * latencyMs + saveMs;
    race(cluster, ["A", "B", "C"], 30 * commitMs);
    sent.length = 0;
    const counts = race(cluster, ["A", "B", "C"], 100 * commitMs);
    assert(Math.min(...counts) >= 30, `${counts} at ${latencyMs} ms`);
    assertEquals(sent.filter((text) => /prepare|nack/.test(text)), []);
  }
});

Deno.test("a node takes over from a dead leader within a few round trips", () => {
  const { cluster } = loaded();
  cluster.crash("A");
  assert(write(cluster, "B", "y") <= 20);
  assertEquals([write(cluster, "B"), write(cluster, "C")], [2, 2]);
});

longTest("a busy leader does not starve a node whose forwarded updates are lost", () => {
  const { cluster } = loaded();
  cluster.isLost = (_from, _to, message) => message.type === "forward";
  const counts = race(cluster, ["A", "B"], 1000);
  assert(Math.min(...counts) >= 3, `${counts}`);
});

Deno.test("a node that has missed instances votes again while the proposer never pauses", () => {
  for (const nodeClass of [FollowingNode, MasterNode]) {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(1000);
    const [leader = "A"] = cluster.masters;
    const [slow] = cluster.node(leader).peers;
    for (let ms = 0; ms < 300; ms += 0.7) cluster.schedule(ms, () => cluster.propose(leader, "x"));
    cluster.run(50);
    cluster.isolate(slow!);
    cluster.run(50);
    cluster.heal();
    cluster.run(100);
    const sent = new Set<string>();
    cluster.isLost = (from, _to, { type }) => from === slow && !sent.add(type);
    cluster.run(90);
    assertEquals([...sent], ["accepted"], nodeClass.name);
  }
});

Deno.test("a read on another node sees the last write without a snapshot or a prepare", () => {
  const { cluster, sent } = loaded();
  write(cluster, "A", "y");
  const answers = cluster.get("B");
  cluster.run(3);
  assertEquals(answers.map((answer) => answer.result === "value" && answer.value), ["y"]);
  assertEquals(sent.filter((text) => /prepare|snapshot/.test(text)), []);
});

/** Keeps A busy, and puts E 10 ms farther away than the others. */
function withDistantNode(): VirtualCluster {
  const { cluster } = loaded({ nodes: [..."ABCDE"], latencyMs: 0.5 });
  let isDelayed = false;
  cluster.isLost = (from, to, message) => {
    if (isDelayed || (from !== "E" && to !== "E")) return false;
    cluster.schedule(10, () => {
      isDelayed = true;
      cluster.send(from, to, message);
      isDelayed = false;
    });
    return true;
  };
  cluster.answered = ({ node }) => void (node === "A" && cluster.schedule(5, () => cluster.propose("A", "x")));
  cluster.propose("A", "x");
  cluster.run(200);
  return cluster;
}

Deno.test("under load a distant node gets a removal, a forced removal and a skip chosen by the leader", () => {
  const cluster = withDistantNode();
  const removal = (member: string) =>
    ({ operation: "remove", member, memory: cluster.node("A").state.members.find(member)!.memory }) as const;
  const requests = [removal("D"), { operation: "advance", instanceNumber: 1e7 }, {
    ...removal("C"),
    force: true,
  }] as const;
  for (const [index, request] of requests.entries()) {
    // Without answers to its poll, only force removes C.
    const { isLost } = cluster;
    if ("force" in request) {
      cluster.isLost = (from, to, message) => message.type === "position" || isLost(from, to, message);
    }
    const answers = cluster.request("E", { ...request, requestId: `+${index}`, timeoutMs: 5000 });
    assert(cluster.runUntil(() => answers.length > 0, 500), request.operation);
    assert(formatResult(answers[0]!).startsWith("chosen"), formatResult(answers[0]!));
  }
  assertEquals(cluster.node("A").state.members.names, ["A", "B", "E"]);
});

longTest("a busy leader does not starve a node whose forwarded skip is lost", () => {
  const { cluster } = loaded();
  cluster.isLost = (_from, _to, message) => "skipTo" in message;
  const answers = cluster.request("C", { operation: "advance", instanceNumber: 1e7, requestId: "+", timeoutMs: 5000 });
  race(cluster, ["A"], 1000);
  assert(formatResult(answers[0]!).startsWith("chosen"));
});

Deno.test("followers learn a write within a second if the busy leader crashes after acknowledging it (C9)", () => {
  const { cluster } = loaded();
  write(cluster, "A", "last");
  cluster.crash("A");
  assertEquals(cluster.node("B").state.store.read(""), "x");
  assert(cluster.runUntil(() => cluster.nodes.every(({ state }) => state.store.read("") === "last"), 1000));
});
