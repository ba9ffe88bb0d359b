// Replicates the custom state machine from the documentation of `StateMachine`.
import { MasterNode, PlainNode } from "../../../src/mod.ts";
import { assert, assertEquals } from "../../assert.ts";
import Counter from "../../support/counter.ts";
import { type Answers, VirtualCluster } from "../../support/virtual_cluster.ts";

function textOf([answer]: Answers): string | null | undefined {
  return answer?.result === "proposed" ? answer.text : undefined;
}

Deno.test("three nodes replicate a counter, through a crash and a snapshot, with a master and without", () => {
  for (const nodeClass of [PlainNode, MasterNode]) {
    const cluster = new VirtualCluster({ nodeClass, createMachine: () => new Counter() });
    if (nodeClass === MasterNode) assert(cluster.runUntil(() => cluster.masters.length > 0));
    const asked = cluster.masters[0] ?? "A";
    const crashed = asked === "B" ? "C" : "B";
    const first = cluster.propose(asked, "5");
    cluster.run(100);
    cluster.crash(crashed);
    const second = cluster.propose(asked, "-2");
    cluster.run(100);
    assertEquals([textOf(first), textOf(second)], ["5", "3"]);
    cluster.start(crashed);
    cluster.run(5000);
    assertEquals(cluster.nodes.map(({ state }) => state.machine.read("")), ["3", "3", "3"]);
  }
});
