// Nodes that are apart keep their leader, and a node with a slow disk gives up the lead.
import { FollowingNode, MasterLease, MasterNode, PlainNode, StableLeader } from "../../../src/mod.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import { LEAVE } from "../../../src/node/strategies/lease/leadership_transfer.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { ClosedLoop } from "../../support/closed_loop.ts";
import { formatResult } from "../../support/story.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";
import { ADD_ONE, Tally } from "../tally.ts";

/** Returns how long a write takes after a pause. It follows redirections. */
function write(cluster: VirtualCluster, name: string, pauseMs = 1500): number {
  cluster.run(pauseMs);
  const { nowMs } = cluster;
  for (;;) {
    const answers = cluster.propose(name, cluster.options.createMachine ? ADD_ONE : "1");
    assert(cluster.runUntil(() => answers.length > 0, 5000));
    if (answers[0]!.result !== "redirected") {
      assert(formatResult(answers[0]!).startsWith("chosen"), formatResult(answers[0]!));
      return Math.round(cluster.nowMs - nowMs);
    }
    name = answers[0]!.master;
    cluster.run(0.1);
  }
}

/** A cluster with a round trip of 20 ms that A leads, and the messages that are sent from now on. */
function apart(options: ClusterOptions = {}, prepare = (_cluster: VirtualCluster) => {}) {
  const cluster = new VirtualCluster({
    nodeClass: FollowingNode,
    latencyMs: 10,
    settings: { keepsLeader: true },
    ...options,
  });
  prepare(cluster);
  write(cluster, "A", 10_000);
  const sent: string[] = [];
  cluster.isLost = (from, to, message) => {
    if (!["sync", "hello", "forward"].includes(message.type)) sent.push(`${message.type} ${from}${to}`);
    return false;
  };
  return { cluster, sent };
}

Deno.test("an occasional write takes one round trip at any of three nodes", () => {
  const { cluster, sent } = apart();
  assertEquals([..."ABCBA"].map((name) => write(cluster, name, 5000)), [20, 20, 20, 20, 20]);
  assertEquals(sent.filter((text) => !text.startsWith("accept")), []);
});

Deno.test("among five nodes, the votes also go to the follower that waits, and to no other", () => {
  const { cluster, sent } = apart({ nodes: [..."ABCDE"] });
  assertEquals(write(cluster, "B"), 30);
  const votes = () => sent.splice(0).filter((text) => text.startsWith("accepted")).map((text) => text.slice(-2)).sort();
  assertEquals(votes(), ["AB", "BA", "CA", "CB", "DA", "DB", "EA", "EB"]);
  assertEquals([write(cluster, "A"), votes()], [20, ["BA", "CA", "DA", "EA"]]);
});

Deno.test("without followersCountVotes, a follower waits for the leader's announcement", () => {
  assertEquals(write(apart({ settings: { keepsLeader: true, followersCountVotes: false } }).cluster, "B"), 40);
});

Deno.test("a follower answers only after it has saved its own vote", () => {
  const { cluster } = apart();
  cluster.saveMsOf.set("B", 7);
  assertEquals(write(cluster, "B"), 27);
});

Deno.test("the leader announces an occasional write at once", () => {
  const { cluster } = apart();
  write(cluster, "A");
  cluster.run(10.5);
  assertEquals(new Set(cluster.nodes.map(({ instanceNumber }) => instanceNumber)).size, 1);
});

Deno.test("a read sees a write that only the forwarding follower has learned, and fetches no snapshot", () => {
  for (let delayMs = 11; delayMs < 40; delayMs += 4) {
    const { cluster, sent } = apart();
    cluster.propose("B", "new");
    cluster.run(delayMs);
    const answers = cluster.get("C");
    cluster.run(200);
    assertEquals(answers.map((answer) => answer.result === "value" && answer.value), ["new"]);
    assertEquals(sent.filter((text) => !/^(accept|position)/.test(text)), [], `${delayMs} ms`);
  }
});

Deno.test("a vote that overtakes its accept causes no snapshot", () => {
  // A periodic sync that crosses a decision fetches a snapshot too.
  const { cluster, sent } = apart({ settings: { keepsLeader: true, syncIntervalMs: 4000 } });
  cluster.delayMs = (_from, _to, bytes) => bytes > 1000 ? 15 : 10;
  cluster.propose("A", "x");
  cluster.propose("B", "y".repeat(1000));
  cluster.run(200);
  assertEquals([cluster.node("B").state.store.read("")!.length, sent.filter((text) => !text.startsWith("accept"))], [
    1000,
    [],
  ]);
});

Deno.test("followers send their votes only to a master, even for updates that they have forwarded (L6)", () => {
  const { cluster, sent } = apart({ nodeClass: MasterLease(StableLeader(PlainNode)) });
  const master = cluster.node(cluster.masters[0]!);
  const { name, instanceNumber, peers: [peer] } = master;
  const updates = [{ kind: "put", key: "", value: "forwarded", session: [instanceNumber, "s", 1] }] as const;
  cluster.send(peer!, name, { type: "forward", instanceNumber, updates });
  cluster.run(100);
  assertEquals(master.state.store.read(""), "forwarded");
  assertEquals(sent.filter((text) => text.startsWith("accepted") && !text.endsWith(name)), []);
});

Deno.test("earlier slow writes do not lengthen the wait for a dead leader", () => {
  const { cluster } = apart({ latencyMs: 0.5 });
  for (let count = 0; count < 4; count++) write(cluster, "A", 0);
  for (const delayMs of [4, 12, 30]) {
    cluster.delayMs = () => delayMs;
    write(cluster, "B", 0);
  }
  cluster.delayMs = () => 0.5;
  write(cluster, "A", 0);
  cluster.run(450);
  cluster.crash("A");
  assertEquals(write(cluster, "B", 0), 12);
});

Deno.test("an occasional write does not wait for a leader that is distant or long gone", () => {
  const distant = apart({}, (cluster) => cluster.delayMs = (from, to) => from === "A" || to === "A" ? 50 : 1).cluster;
  assertEquals([write(distant, "B"), write(distant, "C"), write(distant, "A")], [4, 2, 100]);
  const { cluster } = apart();
  cluster.crash("A");
  assertEquals([write(cluster, "B", 10_000), write(cluster, "C")], [40, 20]);
});

Deno.test("the first write after the leader's crash takes four round trips, and after its removal two", () => {
  const { cluster } = apart({ nodes: [..."ABCDE"] });
  cluster.crash("A");
  assert(write(cluster, "B") <= 4 * 20 + 2 * cluster.settings.backoffMinMs);
  const { memory } = cluster.node("B").state.members.find("B")!;
  cluster.request("B", { operation: "remove", member: "B", memory, force: true, requestId: "+", timeoutMs: 5000 });
  assertEquals([write(cluster, "D"), cluster.retired.has("B")], [40, true]);
});

Deno.test("two occasional writes at about the same time cause no takeover", () => {
  for (let delayMs = 0; delayMs < 40; delayMs += 4) {
    const { cluster, sent } = apart({ nodes: [..."ABCDE"] }, (cluster) => cluster.saveMs = 5);
    cluster.propose("C", "x");
    write(cluster, "B", delayMs);
    assertEquals(sent.filter((text) => text.startsWith("prepare")), [], `${delayMs} ms`);
  }
});

Deno.test("a request that times out at an isolated leader has no effect when its peers return (M15)", () => {
  const requests = [
    [0, (cluster: VirtualCluster) => {
      const { memory } = cluster.node("A").state.members.find("C")!;
      cluster.request("A", { operation: "remove", member: "C", memory, force: true, requestId: "+", timeoutMs: 500 });
    }],
    [0, (cluster: VirtualCluster) => {
      cluster.request("A", { operation: "advance", instanceNumber: 1e6, requestId: "+", timeoutMs: 500 });
    }],
    [9000, (cluster: VirtualCluster) => cluster.propose("A", "late", {}, 500)],
  ] as const;
  for (const [afterMs, send] of requests) {
    const { cluster } = apart();
    const { instanceNumber } = cluster.node("A");
    cluster.run(1000);
    cluster.isolate("A");
    cluster.run(afterMs);
    send(cluster);
    cluster.run(5000);
    cluster.heal();
    cluster.run(5000);
    assertEquals(cluster.node("A").instanceNumber, instanceNumber, `${send}`);
  }
});

Deno.test("a leader without a quorum accepts no write despite heartbeats from a node that lost its disk", () => {
  const { cluster } = apart();
  cluster.crash("B");
  cluster.crash("C");
  cluster.disks.delete("C");
  cluster.start("C");
  cluster.run(20_000);
  cluster.propose("A", "late", {}, 500);
  cluster.run(1000);
  assertEquals(cluster.node("A").paxos.acceptor.acceptedValue, null);
});

Deno.test("a follower of an idle leader proposes an instance skip itself, without dueling", () => {
  const { cluster, sent } = apart();
  cluster.run(1000);
  const answers = cluster.request("B", { operation: "advance", instanceNumber: 1e6, requestId: "+", timeoutMs: 5000 });
  assert(cluster.runUntil(() => answers.length > 0, 41));
  assertEquals(sent.filter((text) => text.startsWith("prepare")), ["prepare BA", "prepare BC"]);
});

Deno.test("a leader with steady writes does not starve a follower whose messages to it are lost", () => {
  for (const [latencyMs, saveMs, pauseMs] of [[10, 100, 230], [0.5, 100, 150]] as const) {
    const { cluster } = apart({ latencyMs }, (cluster) => cluster.saveMs = saveMs);
    for (let ms = 0; ms < 12_000; ms += pauseMs) cluster.schedule(ms, () => cluster.propose("A", "x"));
    cluster.run(6000);
    cluster.isLost = (from, to) => from === "B" && to === "A";
    assert(write(cluster, "B", 0) < 2500);
  }
});

function checkOneWayCuts(nodes: string, saveMs: number, keepsLeader: boolean): void {
  for (const cut of ["BA", "AB"]) {
    const { cluster } = apart({ nodes: [...nodes], settings: { keepsLeader } }, (cluster) => cluster.saveMs = saveMs);
    for (let ms = 0; ms < 20_000; ms += saveMs) cluster.schedule(ms, () => cluster.propose("A", "x"));
    cluster.run(1000);
    cluster.isLost = (from, to) => from + to === cut;
    for (let count = 0; count < 2; count++) write(cluster, "B", 333);
    const answers = cluster.request("B", {
      operation: "advance",
      instanceNumber: 1e6,
      requestId: "+",
      timeoutMs: 5000,
    });
    assert(cluster.runUntil(() => answers.length > 0, 5000), `${nodes}, ${cut}, saves of ${saveMs} ms`);
  }
}

Deno.test("a leader that never pauses does not starve a follower behind a one-way cut", () => {
  checkOneWayCuts("ABC", 50, true);
});

repeatedTest("a one-way cut starves no follower at any disk speed, with five nodes, or without keepsLeader", () => {
  for (const nodes of ["ABC", "ABCDE"]) {
    for (const saveMs of [20, 50, 100]) for (const keeps of [true, false]) checkOneWayCuts(nodes, saveMs, keeps);
  }
});

Deno.test("a key lease that is almost over when an outage begins gets time for a renewal afterwards (C7)", () => {
  const { cluster } = apart();
  cluster.propose("A", null, { steps: [{ op: "grant", lease: "L", ttlMs: 10_000 }] });
  cluster.run(9500);
  cluster.isLost = () => true;
  cluster.run(20_000);
  cluster.heal();
  cluster.run(5000);
  assert(cluster.nodes.every(({ state }) => state.store.leases.get("L") !== undefined));
});

Deno.test("a node proposes an occasional command itself, so that one that loops stops no other node", () => {
  const { cluster, sent } = apart({ createMachine: () => new Tally() });
  assertEquals([write(cluster, "B"), sent[0], write(cluster, "B")], [40, "prepare BA", 20]);
});

Deno.test("the leader does not change if all disks are equally slow", () => {
  const { cluster, sent } = apart({ latencyMs: 0.5 }, (cluster) => cluster.saveMs = 40);
  for (let count = 0; count < 5; count++) write(cluster, "A");
  assertEquals([..."BCBC"].map((name) => write(cluster, name)), [41, 41, 41, 41]);
  assertEquals(sent.filter((text) => text.startsWith("prepare")), []);
});

const warnings = ({ trace }: VirtualCluster) => trace.filter((line) => line.includes("what else uses its disk"));

Deno.test("no disk is reported as slow compared with restarted nodes that have not saved yet", () => {
  const { cluster } = apart({ latencyMs: 0.5 }, (cluster) => cluster.saveMs = 30);
  for (let count = 0; count < 5; count++) write(cluster, "A");
  for (const name of "BC") {
    cluster.crash(name);
    cluster.start(name);
    cluster.run(8000);
  }
  assertEquals(warnings(cluster), []);
});

Deno.test("a master with a slow disk hands its lease over, and says why", () => {
  const { cluster } = apart({ nodeClass: MasterNode, latencyMs: 0.5 });
  const [master] = cluster.masters as [string];
  const [peer] = cluster.node(master).peers as [string];
  cluster.saveMsOf.set(master, 300);
  for (const untilMs = cluster.nowMs + 10_000; cluster.nowMs < untilMs;) write(cluster, peer, 200);
  assert(write(cluster, peer) <= 1);
  assertEquals(warnings(cluster).length, 1);
  assert(warnings(cluster)[0]!.includes(`the saves of node ${master} take 300 ms, and those of a quorum 0 ms`));
});

longTest("a slow disk on the leader or master does not delay the other nodes, whether or not it has clients", () => {
  for (const nodeClass of [FollowingNode, MasterNode]) {
    for (const nodes of [[..."ABC"], [..."ABCDE"]]) {
      for (const saveMs of [40, 100, 300, 700]) {
        for (const pauseMs of [80, 1500]) {
          const { cluster } = apart({ nodeClass, nodes, latencyMs: 0.5 }, (cluster) => cluster.saveMs = 1);
          const slow = cluster.masters[0] ?? "A";
          const { peers } = cluster.node(slow);
          cluster.saveMsOf.set(slow, saveMs);
          for (let ms = 0; ms < 25_000; ms += 330) cluster.schedule(ms, () => cluster.propose(slow, "x"));
          const timesMs: number[] = [];
          for (const startMs = cluster.nowMs; cluster.nowMs < startMs + 25_000;) {
            const tookMs = write(cluster, peers[timesMs.length % peers.length]!, pauseMs);
            if (cluster.nowMs > startMs + 15_000) timesMs.push(tookMs);
          }
          const which = `${nodeClass.name}, ${nodes.length} nodes, saves of ${saveMs} ms, pauses of ${pauseMs} ms`;
          assert(Math.max(...timesMs) < 25, `${which}: ${timesMs}`);
        }
      }
    }
  }
});

longTest("a master stays through single stalls, and if all disks slow down together", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { cluster } = apart({ nodeClass: MasterNode, latencyMs: 2, seed });
    const random = new Random(seed);
    const [master] = cluster.masters as [string];
    new ClosedLoop(cluster, [master], 1).pauseMs = () => 50;
    for (let ms = 0; ms < 10_000; ms += 100) {
      cluster.saveMsOf.set(master, random.chance(0.3) ? 200 : 1);
      cluster.run(100);
    }
    cluster.saveMsOf.clear();
    cluster.saveMs = 100;
    cluster.run(15_000);
    assertEquals([cluster.masters, warnings(cluster)], [[master], []], `seed ${seed}`);
  }
});

longTest("storms break no invariant if every master hands its lease over and keeps running (L11)", () => {
  let transfers = 0;
  class Restless extends MasterNode {
    override tendLease() {
      super.tendLease();
      if (this.isMaster && this.env.now() % 100 < 10 && ++transfers) this.out.setTimer(LEAVE, 50);
    }
  }
  for (let seed = 1; seed <= 60; seed++) {
    const { violation } = runStorm({ seed, forks: [] }, { nodeClass: Restless, stormMs: 6000, aimed: seed % 2 === 0 });
    assertEquals(violation, null, `seed ${seed}`);
  }
  assert(transfers > 100, `${transfers}`);
});
