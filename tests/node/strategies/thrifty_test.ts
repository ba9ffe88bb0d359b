// Under load, a leader asks only a quorum at once.
import { DEFAULT_SETTINGS, FollowingNode, MasterNode, Thrifty } from "../../../src/mod.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import { assert, assertEquals } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { ClosedLoop } from "../../support/closed_loop.ts";
import { type Answers, type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

function idle(options: ClusterOptions = {}) {
  const cluster = new VirtualCluster({ nodeClass: FollowingNode, latencyMs: 0.1, ...options });
  cluster.saveMs = 1;
  cluster.run(5000);
  const leader = cluster.masters[0] ?? "A";
  const { peers } = cluster.node(leader);
  cluster.delayMs = (_, to) => 0.1 + 0.01 * peers.indexOf(to);
  const count = (text: string) => cluster.trace.filter((line) => line.includes(text)).length;
  return { cluster, leader, quick: peers[0]!, spare: peers.at(-1)!, count };
}

/** One client writes, and the spare follower is ten instances behind. */
function busy(options: ClusterOptions = {}) {
  const setUp = idle(options);
  const { cluster, leader, spare } = setUp;
  const writer = new ClosedLoop(cluster, [leader], 1);
  const { answered } = cluster;
  cluster.answered = (response) => void (response.requestId.includes(".") && answered(response));
  const lag = () => cluster.node(leader).instanceNumber - cluster.node(spare).instanceNumber;
  assert(cluster.runUntil(() => lag() === 10, 200));
  cluster.trace.length = 0;
  return { ...setUp, writer, lag };
}

function assertAnswered(cluster: VirtualCluster, answers: Answers, withinMs: number, result: string) {
  cluster.runUntil(() => answers.length > 0, withinMs);
  assertEquals(answers[0]?.result, result);
}

Deno.test("a follower outside the quorum saves and answers once for many accepts, and needs no snapshot", () => {
  for (const nodes of [["A", "B", "C"], ["A", "B", "C", "D", "E"]]) {
    const { cluster, leader, quick, spare, count, lag } = busy({ nodes });
    assert(!cluster.runUntil(() => lag() > 26, 100));
    assert(5 * count(`${spare} saves`) < count(`${quick} saves`));
    assert(5 * count(`${spare} -> ${leader}`) < count(`${quick} -> ${leader}`));
    cluster.answered = () => {};
    cluster.run(13);
    assertEquals(lag(), 0);
    assertEquals(count("snapshot"), 0);
    assertEquals(count("prepare"), 0);
  }
});

Deno.test("a crashed follower in the thrifty quorum delays only one write, by a few milliseconds", () => {
  const { cluster, quick, writer, count } = busy();
  const rate = writer.rate(50);
  cluster.crash(quick);
  assert(writer.rate(50) > 0.85 * rate);
  assertEquals(count("wakes up to thrifty"), 1);
});

Deno.test("a slow follower is replaced in the thrifty quorum although it answers in time", () => {
  const { cluster, quick, writer } = busy();
  const rate = writer.rate(50);
  cluster.delayMs = (_, to) => to === quick ? 2 : 0.1;
  cluster.run(50);
  assert(writer.rate(50) > 0.9 * rate);
});

Deno.test("a follower outside the quorum does not lag while it has a watcher, even of another key", () => {
  const { cluster, spare, lag } = busy();
  const node = cluster.node(spare);
  const cancel = node.execution.watchers.subscribe({ key: "quiet" }, node.instanceNumber, () => {});
  cluster.run(30);
  assert(!cluster.runUntil(() => lag() > 2, 100));
  cancel!();
  cluster.saveMs = 5;
  assert(cluster.runUntil(() => lag() > 3, 1100));
});

Deno.test("a read at a follower outside the quorum does not wait for the next batch of accepts", () => {
  const { cluster, spare } = busy();
  assertAnswered(cluster, cluster.get(spare, { key: "k0" }), 6, "value");
});

Deno.test("a follower that has missed an accept gets later accepts at once, instead of in batches", () => {
  const { cluster, spare, lag } = busy();
  const missed = cluster.node(spare).instanceNumber + 3;
  cluster.isLost = (_, to, message) => to === spare && message.type === "accept" && message.instanceNumber === missed;
  cluster.run(60);
  assert(!cluster.runUntil(() => lag() > 2, 100));
});

sampledTest("storms with the fault `load` hold requests back, and break no invariant", (scale) => {
  let timeouts = 0;
  for (let seed = 1; seed <= scale(1, 12); seed++) {
    const subject = { nodeClass: FollowingNode, faults: ["load"], stormMs: MASTER_STORM_MS } as const;
    const storm = new Storm({ seed, forks: [] }, subject, (event) => {
      if (event.kind === "timer" && event.name === "thrifty") timeouts++;
    });
    assertEquals(storm.run().violation, null);
  }
  assert(timeouts > 0);
});

sampledTest("a busy master is replaced when its lease ends, even with Thrifty added", (scale) => {
  for (const nodeClass of [MasterNode, Thrifty(MasterNode)]) {
    for (let seed = 1; seed <= scale(2, 8); seed++) {
      const { cluster, leader } = idle({ nodeClass, seed });
      new ClosedLoop(cluster, [leader], 1);
      cluster.run(100 + 7 * seed);
      cluster.answered = () => {};
      cluster.crash(leader);
      assert(cluster.runUntil(() => cluster.masters.length > 0, DEFAULT_SETTINGS.leaseWindowMs + 200), `seed ${seed}`);
    }
  }
});

Deno.test("a write at a follower outside the quorum does not wait for the next batch of accepts", () => {
  const { cluster, spare, count } = busy();
  assertAnswered(cluster, cluster.propose(spare, "x"), 6, "proposed");
  assertEquals(count("prepare"), 0);
});

Deno.test("either follower takes over from a crashed thrifty leader without a retransmission", () => {
  for (const role of ["quick", "spare"] as const) {
    const { cluster, leader, count, [role]: successor } = busy();
    cluster.crash(leader);
    assertAnswered(cluster, cluster.propose(successor, "x"), 40, "proposed");
    assertEquals(count("wakes up to retransmit"), 0);
  }
});

Deno.test("a follower outside the quorum answers a prepare that arrives before its delayed accepts", () => {
  const { cluster, leader, quick, spare } = busy();
  cluster.isLost = (from, to, { type }) => type === "snapshot" || (from === spare && to === leader);
  const { instanceNumber } = cluster.node(leader);
  cluster.send(quick, spare, { type: "prepare", instanceNumber, proposalId: { number: 1000, node: quick } });
  assert(cluster.runUntil(() => cluster.trace.some((line) => line.includes(`${spare} -> ${quick} promise`)), 40));
});

Deno.test("a stream of reads polls one peer, and the other when that is silent", () => {
  const { cluster, leader, quick, spare, count } = idle();
  const read = (times: number, withinMs: number) => {
    while (times-- > 0) assertAnswered(cluster, cluster.get(leader), withinMs, "value");
  };
  read(20, 2);
  cluster.trace.length = 0;
  read(1000, 2);
  assert(count(`${leader} -> ${spare}`) < 15);
  cluster.crash(quick);
  read(10, 4);
});

Deno.test("a status during a stream of writes hears from every peer at once", () => {
  const { cluster, leader } = busy();
  assertAnswered(cluster, cluster.request(leader, { operation: "status", requestId: "s", reach: true }), 10, "status");
});

Deno.test("accepts are not delayed without load, on slow links, or for a follower that has not allowed it", () => {
  const arrangements: ((cluster: VirtualCluster, writer: ClosedLoop) => void)[] = [
    (_, writer) => writer.pauseMs = () => 60,
    (cluster) => cluster.delayMs = () => 30,
    // As with followers that lack this strategy.
    (cluster) => {
      for (const node of cluster.nodes) {
        const step = node.step.bind(node);
        node.step = (input) => {
          if (input.kind === "message") Reflect.deleteProperty(input.message, "mayLag");
          step(input);
        };
      }
    },
  ];
  for (const arrange of arrangements) {
    const { cluster, leader, spare, quick, count } = idle();
    arrange(cluster, new ClosedLoop(cluster, [leader], 1));
    const isHeld = () => count(`${leader} -> ${quick} accept`) !== count(`${leader} -> ${spare} accept`);
    cluster.runUntil(() => isHeld() || cluster.chain.size >= 30);
    assert(!isHeld());
  }
});
