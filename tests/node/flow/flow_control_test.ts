// Large values on uplinks of 5 Mbit/s, in virtual time.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { isFlowMessage } from "../../../src/protocol/chunks.ts";
import type { PeerMessage } from "../../../src/protocol/messages.ts";
import { Bandwidth } from "../../../src/sim/world/bandwidth.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { ClosedLoop } from "../../support/closed_loop.ts";
import { isChosen, SlowCluster } from "../../support/slow_cluster.ts";

const MB = 1_000_000;
const LARGE = "x".repeat(MB);
/** The time of 1 MB on one link. */
const WIRE_MS = 1600;
const MODES = [FollowingNode, MasterNode];

const write = (cluster: SlowCluster, at = "A", value = LARGE, key = "large") =>
  cluster.propose(cluster.at(at), value, { key }, 60_000);
const valuesOf = ({ nodes }: SlowCluster) => nodes.map(({ state }) => state.store.rows.get("large")?.[1]);
const isProposal = (message: PeerMessage) => message.type === "chunk" && message.kind === "proposal";
const isUpdate = (message: PeerMessage) => message.type === "chunk" && message.kind === "update";

/** Loses further messages, and returns a function that ends that. */
function lose(cluster: SlowCluster, isLost: SlowCluster["isLost"]) {
  const before = cluster.isLost;
  cluster.isLost = (...message) => isLost(...message) || before(...message);
  return () => void (cluster.isLost = before);
}

function assertFlows(cluster: SlowCluster, isDone: () => boolean, wireMs: number, bytes: number) {
  const { tookMs, slowestMs } = cluster.writeUntil(isDone);
  cluster.run(3000);
  const text = JSON.stringify({ tookMs, slowestMs, busiest: cluster.busiest, ...cluster.options });
  assert(
    tookMs < 2 * wireMs && slowestMs < 700 + 16 * cluster.options.latencyMs! && cluster.busiest < 1.7 * bytes,
    text,
  );
  cluster.links.sent.clear();
}

longTest("a large write and a state transfer run near link speed, while small writes continue (A6)", () => {
  for (const nodeClass of MODES) {
    for (const [names, latencyMs, blocksTcp] of [["ABC", 1], ["ABC", 50], ["ABCDE", 1], ["ABC", 1, true]] as const) {
      const cluster = new SlowCluster({ nodeClass, latencyMs, nodes: [...names] });
      cluster.links.blocksTcp = blocksTcp ?? false;
      for (const at of "AB") {
        const answers = write(cluster, at, LARGE, at);
        assertFlows(cluster, () => isChosen(answers), WIRE_MS * (names.length - 1), MB);
      }
      const wiped = cluster.at("A") === "C" ? "B" : "C";
      // The donor refers to the updates that it has sent ahead, until it has forgotten them.
      for (const idleMs of [0, 35_000]) {
        cluster.run(idleMs);
        cluster.links.sent.clear();
        cluster.wipe(wiped);
        cluster.start(wiped);
        assertFlows(cluster, () => cluster.node(wiped).instanceNumber > 1, 2 * WIRE_MS, 2 * MB);
      }
    }
  }
});

Deno.test("escapes and wide characters arrive intact and are not escaped twice, over TCP and UDP", () => {
  for (const [filler, bytes] of [['"\\', 4], ["€😀`^\n\ud800", 17]] as const) {
    for (const blocksTcp of [false, true]) {
      const cluster = new SlowCluster();
      cluster.links.blocksTcp = blocksTcp;
      const value = filler.repeat(100_000 / bytes);
      write(cluster, "A", value);
      assert(cluster.runUntil(() => valuesOf(cluster).every((other) => other === value), 3000));
      assert(cluster.busiest < 1.7 * 100_000, `${cluster.busiest} bytes`);
    }
  }
});

Deno.test("a value that reaches no peer delays no small write, and ends as unknown", () => {
  for (const nodeClass of MODES) {
    const cluster = new SlowCluster({ nodeClass });
    lose(cluster, (_from, _to, message) => isUpdate(message));
    const answers = cluster.propose(cluster.at("A"), LARGE, { key: "large" });
    assert(cluster.writeUntil(() => answers.length > 0).slowestMs < 100);
    assertEquals(answers.map((answer) => "outcome" in answer ? answer.outcome : answer.result), ["unknown"]);
  }
});

Deno.test("a value of any size is chosen after TCP was blocked, also with a node down", () => {
  for (const bytes of [1300, 5000, 40_000, 100_000]) {
    const cluster = new SlowCluster();
    cluster.links.blocksTcp = true;
    cluster.crash("C");
    const answers = write(cluster, "A", "x".repeat(bytes));
    assert(cluster.runUntil(() => isChosen(answers), 1500), `${bytes} bytes`);
  }
});

Deno.test("with TCP blocked, large writes through two nodes hold up no small write", () => {
  const cluster = new SlowCluster();
  cluster.links.blocksTcp = true;
  cluster.links.bytesPerMs = 1250;
  const writes = [..."AB"].map((at) => write(cluster, at, at.repeat(600_000), at));
  const { slowestMs } = cluster.writeUntil(() => writes.every(isChosen));
  assert(slowestMs < 300, `${slowestMs} ms`);
});

Deno.test("a peer that misses the accept of an update that it has does not fetch the value again", () => {
  const cluster = new SlowCluster();
  const stop = lose(cluster, (_from, to, message) => to === "C" && isProposal(message));
  const answers = write(cluster);
  cluster.runUntil(() => isChosen(answers));
  stop();
  cluster.links.sent.clear();
  assert(cluster.runUntil(() => valuesOf(cluster)[2] === LARGE, 3000));
  assert(cluster.busiest < MB / 20);
});

Deno.test("an accepted large value is chosen although its proposer is gone and its only holder has restarted", () => {
  const cluster = new SlowCluster();
  const stop = lose(cluster, (_from, to, message) => (to === "C" && isUpdate(message)) || message.type === "accepted");
  write(cluster);
  cluster.runUntil(() => cluster.node("B").paxos.acceptor.acceptedValue !== null);
  cluster.run(5);
  for (const name of "AB") cluster.crash(name);
  stop();
  cluster.start("B");
  cluster.run(100);
  cluster.links.sent.clear();
  const answers = cluster.propose("C", "small");
  assert(cluster.runUntil(() => isChosen(answers), 3 * WIRE_MS));
  assert(valuesOf(cluster).every((value) => value === LARGE) && cluster.busiest < 1.5 * MB);
});

Deno.test("only a node that has referred to an update answers a request for it", () => {
  const cluster = new SlowCluster();
  let id = "";
  lose(cluster, (_from, _to, message) => {
    if (message.type === "chunk" && message.kind === "update") id = message.id;
    return false;
  });
  write(cluster, "A", "x".repeat(100_000));
  cluster.run(2000);
  cluster.links.sent.clear();
  for (const name of "AB") cluster.send("C", name, { type: "wants", id });
  cluster.run(500);
  assertEquals([..."AB"].map((name) => (cluster.links.sent.get(`${name} to C`) ?? 0) > 5000), [true, false]);
});

Deno.test("a retried large write resumes its upload, but starts over for a peer that has restarted", () => {
  for (const restarts of [false, true]) {
    const cluster = new SlowCluster();
    cluster.crash("C");
    const update = { key: "large", session: [1, "retried", 1] } as const;
    cluster.propose("A", LARGE, update, 1000);
    cluster.run(1300);
    if (restarts) (cluster.crash("B"), cluster.start("B"));
    const answers = cluster.propose("A", LARGE, update);
    assert(cluster.runUntil(() => isChosen(answers), restarts ? 2500 : 1000));
  }
});

Deno.test("replicas agree if a faulty client sends different large values with one session tag", () => {
  const cluster = new SlowCluster();
  for (const name of "ABC") {
    cluster.propose(name, name.repeat(100_000), { key: "large", session: [1, "reused", 1] });
    cluster.run(100);
  }
  cluster.run(5000);
  assertEquals([...new Set(valuesOf(cluster))].map((value) => value?.length), [100_000]);
});

Deno.test("a member without flow control gets whole messages, also if it had it before its restart", () => {
  let hasRestarted = false;
  const cluster = new SlowCluster({ hasFlowControl: (name) => name !== "C" || !hasRestarted });
  cluster.links.bytesPerMs = 100_000;
  hasRestarted = true;
  for (const name of "BC") cluster.crash(name);
  cluster.start("C");
  cluster.run(4000);
  lose(cluster, (_from, to, message) => (assert(to !== "C" || !isFlowMessage(message)), false));
  for (const at of "AC") {
    const answers = write(cluster, at);
    assert(cluster.runUntil(() => isChosen(answers), 1000));
  }
});

Deno.test("heartbeats without an echo from another program do not interrupt a large write", () => {
  const cluster = new SlowCluster({ nodeClass: MasterNode, program: "first" });
  const [peer, other] = [..."ABC"].filter((name) => name !== cluster.at("A")) as [string, string];
  cluster.crash(peer);
  cluster.start(peer, { program: "second" });
  cluster.run(4000);
  cluster.crash(other);
  lose(cluster, (_from, to, message) => to === peer && message.type === "hello");
  cluster.run(10_000);
  const answers = write(cluster);
  assert(cluster.runUntil(() => isChosen(answers), 2 * WIRE_MS));
});

Deno.test("a node that reaches no majority sends the client of a large write to one that does", () => {
  const cluster = new SlowCluster({ nodes: [..."ABCDE"] });
  for (const peer of "CDE") cluster.cut("A", peer);
  const answers = write(cluster, "A", "x".repeat(100_000));
  cluster.run(5000);
  assertEquals(answers.map(({ result }) => result), ["redirected"]);
});

Deno.test("a large write with a long timeout is not starved by small ones with short timeouts", () => {
  const cluster = new SlowCluster();
  const answers = write(cluster, "A", "x".repeat(100_000));
  for (let count = 0; count < 1000 && answers.length === 0; count++) {
    cluster.propose("A", "small");
    cluster.run(2);
  }
  assert(isChosen(answers));
});

longTest("a minute of large writes fills the link, but not its queue", () => {
  for (const names of ["ABC", "ABCDE"]) {
    const cluster = new SlowCluster({ nodeClass: MasterNode, nodes: [...names] });
    const clients = new ClosedLoop(cluster, cluster.masters, 4, "x".repeat(200_000));
    cluster.run(2000);
    const { delayMs } = cluster;
    let longestMs = 0;
    cluster.delayMs = (...message) => (longestMs = Math.max(longestMs, delayMs(...message)), delayMs(...message));
    const share = clients.rate(60_000) * 200 * (names.length - 1) / cluster.links.bytesPerMs;
    assert(share > 0.75 && longestMs < 400, `${share} of the bandwidth, with a queue of ${longestMs} ms`);
  }
});

Deno.test("the window recovers when the round trip grows for another reason than its own traffic", () => {
  for (const oneWayMs of [20, 25, 40, 100]) {
    const cluster = new SlowCluster();
    cluster.links.bytesPerMs = 1e6;
    cluster.delayMs = () => oneWayMs;
    const answers = write(cluster);
    assert(cluster.runUntil(() => isChosen(answers), 20 * oneWayMs), `at ${oneWayMs} ms`);
  }
});

Deno.test("a large update can still be fetched after its accept has waited 35 s for a save", () => {
  const cluster = new SlowCluster();
  let isPrepared = false, hasHung = false;
  lose(cluster, (from, to, message) => {
    isPrepared ||= message.type === "prepare";
    return from + to === "AC" && isProposal(message);
  });
  cluster.saveFate = (name) => {
    const hangs = name === "B" && isPrepared && !hasHung;
    hasHung ||= hangs;
    cluster.saveMs = hangs ? 35_000 : 2;
    return "done";
  };
  write(cluster, "A", "x".repeat(30_000));
  cluster.runUntil(() => cluster.node("A").paxos.proposer.accept !== null);
  cluster.crash("A");
  cluster.run(34_000);
  const answers = write(cluster, "C", "y".repeat(30_000), "other");
  assert(cluster.runUntil(() => isChosen(answers), 8000));
  assertEquals(valuesOf(cluster).map((value) => value?.length), [30_000, 30_000]);
});

longTest("a burst of large writes is decided as it is sent, not afterwards", () => {
  for (const bytes of [20_000, 100_000]) {
    const cluster = new SlowCluster();
    cluster.links.bytesPerMs = 12_500;
    const answers = Array.from({ length: 10 * MB / bytes }, () => write(cluster, "A", "x".repeat(bytes)));
    cluster.run(WIRE_MS / 2);
    assert(answers.filter(isChosen).length > answers.length / 3, `${bytes} bytes`);
  }
});

Deno.test("a distant member does not delay each large write", () => {
  const cluster = new SlowCluster();
  cluster.links.bytesPerMs = 1e6;
  cluster.delayMs = (from, to) => (from + to).includes("C") ? 40 : 1;
  assert(new ClosedLoop(cluster, ["A"], 1, "x".repeat(70_000)).rate(400) > 60);
});

Deno.test("a member that has just joined gets no large update in an accept", () => {
  const cluster = new SlowCluster();
  cluster.start("D", { join: true });
  assert(cluster.runUntil(() => cluster.node("D").membership.voter.hasVote));
  lose(cluster, (_from, _to, message) => (assert(JSON.stringify(message).length < 100_000), false));
  const answers = write(cluster, "A", "x".repeat(200_000));
  assert(cluster.runUntil(() => isChosen(answers), 3000));
});

Deno.test("a member behind a slow link gets each large value once, although the majority is fast", () => {
  const cluster = new SlowCluster();
  const downlink = new Bandwidth(625);
  let queuedMs: number | null = 0;
  cluster.isLost = (_from, to, message) =>
    (queuedMs = to === "C" ? downlink.delayMs("peers", to, message, cluster.nowMs) : 0) === null;
  cluster.delayMs = () => queuedMs! + 1;
  for (const value of ["a", "b", "c"].map((letter) => letter.repeat(MB / 4))) {
    write(cluster, "A", value);
    for (let count = 0; count < 6; count++) {
      cluster.propose("A", "small");
      cluster.run(100);
    }
    assert(valuesOf(cluster)[2] === value);
  }
  assert(downlink.sent.get("peers to C")! < MB);
});

Deno.test("a node that returns gets the large values that it has missed only from its donor", () => {
  const cluster = new SlowCluster();
  cluster.links.bytesPerMs = 1e6;
  cluster.crash("C");
  for (const key of "abcd") {
    const answers = write(cluster, "A", key.repeat(MB / 4), key);
    assert(cluster.runUntil(() => isChosen(answers)));
  }
  cluster.run(1500);
  cluster.links.bytesPerMs = 1250;
  cluster.links.sent.clear();
  cluster.start("C");
  cluster.run(3000);
  assertEquals(cluster.node("C").instanceNumber, cluster.node("A").instanceNumber);
  assert(cluster.links.sent.get("A to C")! + cluster.links.sent.get("B to C")! < 1.3 * MB);
});

Deno.test("small writes pause only briefly if a busy link suddenly slows down and blocks TCP", () => {
  for (const bytes of [290_000, MB]) {
    const cluster = new SlowCluster();
    cluster.links.bytesPerMs = 1e6;
    const first = write(cluster);
    cluster.runUntil(() => isChosen(first));
    cluster.links.blocksTcp = true;
    cluster.links.bytesPerMs = 1250;
    const second = write(cluster, "A", "y".repeat(bytes));
    const { slowestMs } = cluster.writeUntil(() => isChosen(second));
    assert(slowestMs < 1000, `${slowestMs} ms behind ${bytes} bytes`);
  }
});

Deno.test("on a fast link, a value of 59 kB travels whole in its accept, and once although saves are slow", () => {
  const cluster = new SlowCluster();
  cluster.links.bytesPerMs = 1e6;
  const first = write(cluster, "A", "a".repeat(MB));
  assert(cluster.runUntil(() => isChosen(first), 100));
  cluster.run(100);
  const chunks: string[] = [];
  lose(cluster, (_from, to, message) => {
    if (message.type === "chunk" && message.text !== "") chunks.push(`${message.kind} to ${to}`);
    return false;
  });
  cluster.saveMs = 200;
  const second = write(cluster, "A", "b".repeat(59_000));
  assert(cluster.runUntil(() => isChosen(second), 2000));
  assertEquals(chunks, []);
});
