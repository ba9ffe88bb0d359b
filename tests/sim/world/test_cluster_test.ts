import { FollowingNode, MasterNode, PlainNode } from "../../../src/mod.ts";
import { findBug, TestCluster } from "../../../src/sim/simulator.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";

const valuesOf = (cluster: TestCluster) => ["A", "B", "C"].map((node) => cluster.valueAt(node));

Deno.test("a test cluster chooses a value after two round trips of fake time", () => {
  const cluster = new TestCluster(PlainNode);
  cluster.tick(5);
  cluster.propose("A", "x");
  cluster.tick(39);
  assertEquals(cluster.valueAt("A"), null);
  cluster.tick(1);
  assertEquals(valuesOf(cluster), ["x", "x", "x"]);
  const toB = cluster.sent.filter(({ from, to, type }) => from + to === "AB" && ["prepare", "accept"].includes(type));
  assertEquals(toB.map(({ atMs, type }) => [atMs, type]), [[5, "prepare"], [25, "accept"]]);
});

Deno.test("each shipped node survives lost messages and a restart in a test cluster, the same way every time", () => {
  for (const nodeClass of [PlainNode, FollowingNode, MasterNode]) {
    const run = () => {
      const cluster = new TestCluster(nodeClass);
      cluster.tick(3000);
      cluster.isLost = ({ to }) => to === "C";
      cluster.tick(5000);
      cluster.propose("B", "x");
      cluster.tick(1000);
      cluster.crash("A");
      assertEquals(valuesOf(cluster), [null, "x", null], nodeClass.name);
      cluster.restart("A");
      assertEquals(cluster.valueAt("A"), "x", "the disk survives");
      cluster.isLost = () => false;
      cluster.tick(5000);
      assertEquals(valuesOf(cluster), ["x", "x", "x"], nodeClass.name);
      return cluster.sent;
    };
    assertEquals(run(), run());
  }
});

Deno.test("a test cluster accepts 100 concurrent proposals", () => {
  const cluster = new TestCluster(FollowingNode);
  for (let count = 1; count <= 100; count++) cluster.propose("A", `value ${count}`);
  assertThrows(() => cluster.propose("A", "early"), RangeError, "100 proposals are still unanswered");
  cluster.tick(1000);
  cluster.propose("A", "late");
  cluster.tick(1000);
  assertEquals(cluster.valueAt("C"), "late");
});

Deno.test("a test cluster accepts the same value twice, and any number of proposals for a crashed node", () => {
  const cluster = new TestCluster(PlainNode);
  cluster.crash("C");
  for (let count = 0; count < 101; count++) {
    cluster.propose("C", "lost");
    cluster.tick(100);
  }
  for (const value of ["x", "y", "x"]) {
    cluster.propose("A", value);
    cluster.tick(100);
    assertEquals(cluster.valueAt("B"), value);
  }
});

Deno.test("a test cluster throws when a node breaks a safety rule", () => {
  const cluster = new TestCluster(findBug("own-value-wins")!.subject.nodeClass!);
  // Only A learns that its value is chosen, so C has to find it in phase 1.
  cluster.isLost = ({ from, to, type }) => to === "C" || (from === "A" && type === "accepted");
  cluster.propose("A", "x");
  cluster.tick(40);
  assertEquals(valuesOf(cluster), ["x", null, null]);
  cluster.crash("A");
  cluster.isLost = () => false;
  cluster.propose("C", "y");
  assertThrows(() => cluster.tick(1000), Error, "is decided twice");
});

Deno.test("a test cluster reports a strategy that throws or stops time, and invalid arguments", () => {
  const withTimer = (fired: (node: PlainNode) => void) =>
    new TestCluster(
      class extends PlainNode {
        override start(): void {
          super.start();
          this.out.setTimer("mine", 50);
        }
        override timerFired(name: string): void {
          super.timerFired(name);
          if (name === "mine") fired(this);
        }
      },
    );
  const thrown = new TypeError("oops");
  const throwing = withTimer(() => {
    throw thrown;
  });
  const error = assertThrows(() => throwing.tick(50), Error, "after 50 ms: a node has thrown: TypeError: oops");
  assert(error.cause === thrown, "the cause has the strategy's stack");
  assertThrows(() => new TestCluster(undefined!), TypeError, "needs a node class");
  assertThrows(() => withTimer((node) => node.out.setTimer("mine", 0)).tick(50), Error, "time stands still at 50 ms");
  const cluster = new TestCluster(PlainNode);
  for (const ms of [-1, NaN, Infinity]) assertThrows(() => cluster.tick(ms), RangeError);
  assertThrows(() => cluster.propose("D", "x"), RangeError, "there is no node D");
});
