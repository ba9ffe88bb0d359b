// Restarts from an outdated copy of the state file.
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { type ClusterOptions, VirtualCluster } from "../../support/virtual_cluster.ts";

/** Writes values one after the other. */
function write(cluster: VirtualCluster, ...values: string[]): void {
  for (const value of values) {
    const answers = cluster.propose(cluster.masters[0] ?? "A", value);
    assert(cluster.runUntil(() => answers.length > 0));
    assertEquals(Object(answers[0]).outcome, "chosen");
  }
}

/** A cluster in which B starts from a copy of its state that is older than two writes. */
function withOldCopy(options: ClusterOptions = {}, prepare: (cluster: VirtualCluster) => void = () => {}) {
  const cluster = new VirtualCluster({ recalls: true, ...options });
  cluster.run(5000);
  write(cluster, "1");
  cluster.run(100);
  const copy = cluster.disks.get("B")!;
  write(cluster, "2", "3");
  cluster.run(100);
  cluster.crash("B");
  cluster.disks.set("B", copy);
  prepare(cluster);
  cluster.start("B");
  return { cluster, memory: JSON.parse(copy).memory };
}

Deno.test("a node with a rolled-back state file does not vote until it is readmitted (M10)", () => {
  for (const nodeClass of [PlainNode, MasterNode]) {
    const { cluster, memory } = withOldCopy({ nodeClass });
    const { membership: { voter } } = cluster.node("B");
    assertEquals([voter.hasVote, voter.storageId], [false, memory]);
    assertStringIncludes(voter.troubles[0]!.text, "asks the others whether its state file is the newest");
    assert(cluster.runUntil(() => voter.hasVote, 10_000));
    assert(voter.storageId !== memory);
    assertStringIncludes(cluster.trace.join("\n"), "node B has started from an older copy of its state file");
    write(cluster, "4");
  }
});

Deno.test("a rollback is detected even after all peers have restarted", () => {
  const { cluster, memory } = withOldCopy({}, (cluster) => {
    for (const name of ["A", "C"]) cluster.crash(name);
    for (const name of ["A", "C"]) cluster.start(name);
  });
  assert(cluster.runUntil(() => cluster.node("B").membership.voter.hasVote, 10_000));
  assert(cluster.node("B").membership.voter.storageId !== memory);
});

Deno.test("a node with a current state file votes once all peers confirm it, or a majority after one second", () => {
  const cluster = new VirtualCluster({ recalls: true });
  cluster.run(5000);
  write(cluster, "1");
  const { storageId } = cluster.node("B").membership.voter;
  const restart = (limitMs: number) => {
    cluster.crash("B");
    cluster.start("B");
    const beganMs = cluster.nowMs;
    assert(cluster.runUntil(() => cluster.node("B").membership.voter.hasVote, limitMs));
    assertEquals(cluster.node("B").membership.voter.storageId, storageId);
    return cluster.nowMs - beganMs;
  };
  assertEquals(restart(10), 2);
  cluster.crash("C");
  assert(restart(1200) >= 1000);
  write(cluster, "2");
});

Deno.test("a rolled-back node that has been alone for long does not vote when a peer returns (M10)", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, memory } = withOldCopy({ seed }, (cluster) => cluster.isolate("B"));
    const { membership: { voter } } = cluster.node("B");
    const votesWithOldCopy = () => voter.hasVote && voter.storageId === memory;
    assert(!cluster.runUntil(votesWithOldCopy, 20_000));
    cluster.heal();
    assert(cluster.runUntil(() => voter.hasVote, 3000) && !votesWithOldCopy());
  }
});

Deno.test("a peer that has lost its disk cannot vouch for a state file (M10)", () => {
  const { cluster } = withOldCopy({}, (cluster) => {
    cluster.crash("A");
    cluster.wipe("C");
    cluster.start("C");
  });
  assert(!cluster.runUntil(() => cluster.node("B").membership.voter.hasVote, 20_000));
});

Deno.test("neither silence nor lost heartbeats end the rollback check (M10)", () => {
  for (const running of ["B", "ABC"]) {
    const cluster = new VirtualCluster({ recalls: true });
    cluster.isLost = (_from, _to, message) => message.type === "hello";
    for (const name of "ABC") cluster.crash(name);
    cluster.run(10);
    for (const name of running) cluster.start(name);
    assert(!cluster.runUntil(() => cluster.node("B").membership.voter.hasVote, 30_000), running);
  }
});

Deno.test("a copy from before the bootstrap gets no vote, however long it was alone (M10)", () => {
  const cluster = new VirtualCluster({ recalls: true, founded: false });
  cluster.start("B");
  const copy = cluster.disks.get("B")!;
  for (const name of "AC") cluster.start(name);
  cluster.run(5000);
  write(cluster, "1", "2");
  cluster.run(3000);
  cluster.crash("B");
  cluster.disks.set("B", copy);
  cluster.isolate("B");
  cluster.start("B");
  cluster.run(10_000);
  const { membership: { voter } } = cluster.node("B");
  const { memory } = JSON.parse(copy);
  cluster.heal();
  assert(cluster.runUntil(() => voter.hasVote, 10_000));
  assert(voter.storageId !== memory);
});

Deno.test("a heartbeat that was sent before the restart does not confirm a state file (M10)", () => {
  const cluster = new VirtualCluster({ recalls: true });
  cluster.run(5000);
  const copy = cluster.disks.get("B")!;
  const delayed = [..."AC"].map((name) => ({ name, hello: cluster.node(name).membership.heartbeats.helloTo("B") }));
  write(cluster, "1", "2");
  cluster.crash("B");
  cluster.disks.set("B", copy);
  cluster.isLost = (from) => from === "B";
  cluster.start("B");
  for (const { name, hello } of delayed) cluster.send(name, "B", { type: "hello", instanceNumber: 1, hello });
  const { membership: { voter } } = cluster.node("B");
  assert(!cluster.runUntil(() => voter.hasVote, 5000));
  cluster.heal();
  assert(cluster.runUntil(() => voter.hasVote, 10_000));
  assert(voter.storageId !== JSON.parse(copy).memory);
});
