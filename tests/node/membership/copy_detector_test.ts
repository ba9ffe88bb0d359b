// State files that start at another address, or twice.
import { FollowingNode, MasterNode } from "../../../src/mod.ts";
import { PROTOCOL_VERSION } from "../../../src/store/protocol_version.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const CLASSES = [FollowingNode, MasterNode];

function running(nodeClass = FollowingNode as typeof CLASSES[number], nodes = ["A", "B", "C"]): VirtualCluster {
  const cluster = new VirtualCluster({ recalls: true, nodeClass, nodes });
  cluster.run(3000);
  write(cluster, "1");
  cluster.run(3000);
  return cluster;
}

function write(cluster: VirtualCluster, value: string, name = cluster.masters[0] ?? "B"): void {
  const answers = cluster.propose(name, value);
  assert(cluster.runUntil(() => answers.length > 0));
  assertEquals(Object(answers[0]).outcome, "chosen");
}

function move(cluster: VirtualCluster, names: string): void {
  for (const name of names) cluster.crash(name);
  for (const name of names) cluster.start(name, { address: `new ${name}` });
}

function addresses(cluster: VirtualCluster, name = "A"): string[] {
  return cluster.node(name).state.members.save().members.map(({ address }) => address);
}

function troubles(cluster: VirtualCluster, name: string): string {
  return cluster.node(name).membership.voter.troubles.map(({ text }) => text).join("\n");
}

Deno.test("a copy at another address has no vote while the original runs, and then takes over (M16)", () => {
  for (const nodeClass of CLASSES) {
    for (const nodes of [["A", "B"], ["A", "B", "C"]]) {
      const cluster = running(nodeClass, nodes);
      const original = cluster.node("A");
      cluster.startBeside("A", cluster.disks.get("A")!, { address: "copy" });
      const copy = cluster.node("A");
      assert(!cluster.runUntil(() => copy.membership.voter.hasVote || !original.membership.voter.hasVote, 20_000));
      for (const name of "AB") assertStringIncludes(troubles(cluster, name), "state file of node A runs at copy");
      // The copy of a master is outdated by now, and two nodes cannot replace one of them.
      if (nodes.length === 2) continue;
      cluster.crashFirst("A");
      assert(cluster.runUntil(() => copy.membership.voter.hasVote, 8000));
      cluster.run(5000);
      assertEquals([addresses(cluster)[0], troubles(cluster, "A"), troubles(cluster, "B")], ["copy", "", ""]);
    }
  }
});

Deno.test("copies of all disks do not vote while the originals are reachable (M16)", () => {
  const cluster = running();
  const originals = cluster.nodes;
  for (const name of "ABC") cluster.startBeside(name, cluster.disks.get(name)!, { address: `copy of ${name}` });
  assert(
    !cluster.runUntil(
      () => cluster.nodes.some((node) => node.membership.voter.hasVote !== originals.includes(node)),
      20_000,
    ),
  );
});

Deno.test("a node of the previous release keeps its start number only until the upgrade is chosen (M16)", () => {
  for (const nodeClass of CLASSES) {
    const cluster = running(nodeClass);
    const names = ["A", "B", "C"];
    for (const name of names) cluster.crash(name);
    for (const name of names) {
      const saved = JSON.parse(cluster.disks.get(name)!);
      const acceptor = { ...saved.acceptor, acceptedId: null, acceptedValue: null };
      const snapshot = { ...saved.snapshot, version: PROTOCOL_VERSION - 1 };
      cluster.disks.set(name, JSON.stringify({ ...saved, acceptor, snapshot, start: 5.5 }));
    }
    const savedStart = (name: string) => Math.floor(JSON.parse(cluster.disks.get(name)!).start);
    cluster.start("A");
    cluster.run(3000);
    assertEquals(savedStart("A"), 5);
    cluster.start("B");
    cluster.run(20_000);
    write(cluster, "2");
    // This one learns of the upgrade from a snapshot.
    cluster.start("C");
    cluster.run(20_000);
    assertEquals(names.map(savedStart), [6, 6, 6]);
  }
});

Deno.test("of two processes with one state file and one address, only one keeps the storage ID (M16)", () => {
  for (const nodeClass of CLASSES) {
    const cluster = running(nodeClass);
    const original = cluster.node("A");
    cluster.startBeside("A", cluster.disks.get("A")!);
    const copy = cluster.node("A");
    assert(
      !cluster.runUntil(
        () => copy.membership.voter.hasVote && original.membership.voter.hasVote && cluster.nowMs > 6100,
        10_000,
      ),
    );
    assertStringIncludes(cluster.trace.join("\n"), "has heard another process start from the state file of node A");
    assert(copy.membership.voter.storageId !== original.membership.voter.storageId);
  }
});

Deno.test("a majority of intact disks recovers at new addresses (M16)", () => {
  for (const nodeClass of CLASSES) {
    for (const names of ["AB", "ABC"]) {
      const cluster = running(nodeClass);
      cluster.crash("C");
      move(cluster, names);
      assert(cluster.runUntil(() => [...names].every((name) => addresses(cluster).includes(`new ${name}`)), 8000));
      assertEquals(cluster.node("B").state.members.names.map((name) => cluster.node("B").state.members.seatOf(name)), [
        "a0",
        "b0",
        "c0",
      ]);
      cluster.run(3000);
      write(cluster, "2");
    }
  }
});

Deno.test("a node that votes for its own move still does after a restart (M16)", () => {
  const cluster = running();
  cluster.crash("C");
  cluster.isLost = (_from, _to, { type }) => type === "accept";
  move(cluster, "AB");
  cluster.run(3000);
  move(cluster, "A");
  assert(!cluster.node("A").membership.copies.isWaiting);
  cluster.crash("A");
  cluster.start("A", { address: "a third one" });
  assert(cluster.node("A").membership.copies.isWaiting);
});

Deno.test("a node at a new address and one at its old address readmit a member that lost its disk (M16)", () => {
  const cluster = running();
  cluster.wipe("C");
  move(cluster, "A");
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.nodes.every(({ membership: { voter } }) => voter.hasVote), 10_000));
});

Deno.test("a node that is admitted under its former address does not wait for itself as the original (M16)", () => {
  const cluster = running();
  cluster.isLost = (_from, _to, { type }) => type === "accepted";
  cluster.wipe("A");
  cluster.start("A");
  assert(cluster.runUntil(() => cluster.node("B").paxos.acceptor.acceptedValue?.members !== undefined));
  move(cluster, "ABC");
  cluster.isLost = () => false;
  const { storageId } = cluster.node("A").membership.voter;
  assert(cluster.runUntil(() => cluster.node("B").state.members.isVoter("A", storageId), 8000));
  assertEquals(addresses(cluster, "B")[0], "A");
  assert(cluster.runUntil(() => addresses(cluster).join() === "new A,new B,new C", 3000));
});

Deno.test("a moved node waits with an explanation while the others could be a quorum without it (M16)", () => {
  const cluster = running();
  cluster.crash("C");
  move(cluster, "A");
  assert(!cluster.runUntil(() => cluster.node("A").membership.voter.hasVote, 20_000));
  assertStringIncludes(troubles(cluster, "A"), "has moved from A to new A");
  cluster.start("C");
  assert(cluster.runUntil(() => cluster.node("A").membership.voter.hasVote, 5000));
});

Deno.test("the only member votes at a new address at once", () => {
  const cluster = running(FollowingNode, ["B"]);
  move(cluster, "B");
  assert(cluster.runUntil(() => addresses(cluster, "B")[0] === "new B", 10));
});
