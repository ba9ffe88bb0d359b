// Removing members, and rejoining after removal.
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { formatResult } from "../../support/story.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

/** Sends a request to remove `member` to node `via`. */
function remove(cluster: VirtualCluster, via: string, member: string): Answers {
  const memory = cluster.node(via).state.members.find(member)?.memory ?? null;
  return cluster.request(via, {
    operation: "remove",
    requestId: `remove ${member}`,
    member,
    memory,
    timeoutMs: 5000,
  });
}

Deno.test("a removed member shuts down and the quorum shrinks (M7)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D"] });
  const responses = remove(cluster, "A", "D");
  assert(cluster.runUntil(() => !cluster.isUp("D"), 2000));
  assertEquals(responses.map(formatResult), ["chosen 1"]);
  assertEquals(cluster.retired.get("D"), "node D was removed from the cluster by instance 1");
  cluster.crash("C");
  const value = cluster.propose("A", "x");
  cluster.run(1000);
  assertEquals(value.map(formatResult), ["chosen 2"]);
});

Deno.test("a removed node stays up until a quorum of the remaining members has learned the removal (M7)", () => {
  const cluster = new VirtualCluster();
  cluster.isLost = (_from, to, { type }) => to === "C" && type !== "position_request";
  remove(cluster, "B", "A");
  cluster.run(10_000);
  assertEquals(cluster.node("A").state.members.names, ["B", "C"]);
  cluster.crash("B");
  cluster.heal();
  assert(cluster.runUntil(() => cluster.node("C").instanceNumber === 2, 2000), "A alone can tell C");
  assert(cluster.isUp("A"));
  cluster.start("B");
  assert(cluster.runUntil(() => !cluster.isUp("A"), 5000));
});

Deno.test("a removed node rejoins only with --join and a new storage ID (M7)", () => {
  const cluster = new VirtualCluster();
  remove(cluster, "A", "C");
  assert(cluster.runUntil(() => !cluster.isUp("C"), 2000));
  cluster.wipe("C");
  cluster.start("C");
  cluster.run(3000);
  assertEquals(cluster.node("A").state.members.names, ["A", "B"]);
  assertStringIncludes(cluster.node("C").membership.voter.troubles[0]!.text, "start it with --join");
  cluster.crash("C");
  cluster.start("C", { join: true });
  assert(cluster.runUntil(() => cluster.node("C").membership.voter.hasVote, 2000));
  assertEquals(cluster.node("A").state.members.names, ["A", "B", "C"]);
});

Deno.test("removal accepts an initial member that never ran, but refuses the last member or a stale storage ID (M7)", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C"], founded: false });
  cluster.writeSiblingFiles();
  cluster.start("A");
  cluster.start("B");
  assert(cluster.runUntil(() => cluster.nodes.every(({ membership: { voter } }) => voter.wasMember), 5000));
  const late = { operation: "remove", member: "B", memory: "gone", timeoutMs: 1000 } as const;
  assertEquals(cluster.request("A", { ...late, requestId: "late" }).map(formatResult), ["refused"]);
  for (const member of ["C", "B"]) {
    const responses = remove(cluster, "A", member);
    assert(cluster.runUntil(() => responses.length > 0, 2000), member);
  }
  assertEquals(remove(cluster, "A", "A").map(formatResult), ["refused"]);
  assertEquals(cluster.node("A").state.members.names, ["A"]);
});

for (const nodeClass of [PlainNode, MasterNode]) {
  const removeAndWait = (cluster: VirtualCluster, via: string, member: string): Answers => {
    const answers = remove(cluster, via, member);
    cluster.run(1500);
    return answers;
  };
  const start = (): [cluster: VirtualCluster, master: string, follower: string, third: string] => {
    const cluster = new VirtualCluster({ nodeClass });
    cluster.run(1000);
    const master = cluster.masters[0] ?? "A";
    const [follower, third] = ["A", "B", "C"].filter((name) => name !== master);
    return [cluster, master, follower!, third!];
  };

  Deno.test(`${nodeClass.name}: a removal is refused if the remaining members would have no quorum`, () => {
    const [cluster, master, follower, third] = start();
    cluster.crash(third);
    const [answer] = removeAndWait(cluster, master, follower);
    assert(answer?.result === "refused", JSON.stringify(answer));
    assertStringIncludes(answer.reason, `would have no quorum (no vote from ${third})`);
    assertEquals(cluster.node(master).state.members.names, ["A", "B", "C"]);
  });

  Deno.test(`${nodeClass.name}: a safe removal is made, or redirected to the master`, () => {
    const [cluster, , follower, third] = start();
    const [answer] = removeAndWait(cluster, follower, third);
    assertEquals(answer?.result, nodeClass === MasterNode ? "redirected" : "proposed");
    assertEquals(cluster.node(follower).state.members.names.length, nodeClass === MasterNode ? 3 : 2);
  });
}

Deno.test("an operator's request that meets a master's election is chosen or redirected", () => {
  for (const kind of ["remove", "force", "advance", "quota"]) {
    const cluster = new VirtualCluster({ nodeClass: MasterNode, nodes: [..."ABCDE"] });
    // Node A can poll its peers, but cannot win the election.
    cluster.isLost = (from, _to, { type }) => from === "A" && type === "prepare";
    const { memory } = cluster.node("A").state.members.find("E")!;
    const send = (name: string): Answers => {
      const common = { requestId: `+${name}`, timeoutMs: 30_000 };
      if (kind === "quota") return cluster.propose(name, null, { steps: [], quota: 1e6 });
      if (kind === "advance") return cluster.request(name, { operation: kind, instanceNumber: 1e6, ...common });
      const force = kind === "force" && { force: true } as const;
      return cluster.request(name, { operation: "remove", member: "E", memory, ...force, ...common });
    };
    const first = send("A");
    assert(cluster.runUntil(() => cluster.masters.length > 0, 20_000));
    assert(cluster.runUntil(() => first.length > 0, 100), kind);
    assert(first[0]!.result === "redirected", `${kind}: ${formatResult(first[0]!)}`);
    assertEquals(
      cluster.node("A").membership.memberChanges.addTo(null),
      null,
      "a refusal by the master would be final",
    );
    const second = send(first[0]!.master);
    cluster.run(100);
    assert(formatResult(second[0]!).startsWith("chosen"), kind);
  }
});
