// Nodes with mismatched machines or states.
import { collection, machine } from "../../src/machine/machine.ts";
import { CHECKSUM_INSTANCES } from "../../src/node/replication/state_checksums.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { MachineCluster } from "./machine_cluster.ts";

const Score = machine({
  name: "score",
  collections: { scores: collection<string, { points: number }>() },
  commands: {
    add({ scores }, added: number) {
      const points = (scores.get("all")?.points ?? 0) + added;
      scores.set("all", { points });
      return points;
    },
  },
  queries: { sneak: ({ scores }) => ++(scores.get("all") as { points: number }).points },
});

longTest("status reports diverged states until the diverged node is wiped", () => {
  const cluster = new MachineCluster(Score);
  const diagnosticsAfterWrites = () => {
    for (let count = 0; count < CHECKSUM_INSTANCES; count++) cluster.command("add", 1);
    cluster.run(10_000);
    return cluster.nodes.map(({ execution: { health } }) =>
      health.status(null).troubles.map(({ text }) => text.split(" have different")[0])
    );
  };
  assertEquals(diagnosticsAfterWrites(), [[], [], []]);
  const store = cluster.node("C").state.store;
  store.write("_machine/scores/stray", '{"points":1}', 1);
  store.rows.commit();
  assertEquals(diagnosticsAfterWrites(), Array(3).fill(["node C and a majority of the members"]));
  cluster.wipe("C");
  cluster.restart(["C"]);
  assertEquals(diagnosticsAfterWrites(), [[], [], []]);
});

Deno.test("a node with a different machine, or none, stays up without a vote and reports why", () => {
  const Other = machine({ name: "other", collections: {}, commands: {} });
  for (const options of [{ createMachine: () => new Other() }, {}]) {
    const cluster = new MachineCluster(Score);
    assertEquals(cluster.command("add", 1).text, "1");
    cluster.wipe("C");
    cluster.start("C", options);
    cluster.run(10_000);
    const { instanceNumber, membership: { voter, machines: { troubles } } } = cluster.node("C");
    assertEquals([voter.hasVote, instanceNumber], [false, 0]);
    assert(
      troubles.some(({ text }) => text.includes('runs the state machine "score", and this')),
      JSON.stringify(troubles),
    );
    assertEquals(cluster.command("add", 1).text, "2");
  }
});

Deno.test("a state file from a different machine is refused with advice on --node", () => {
  const cluster = new MachineCluster(Score);
  cluster.command("add", 5);
  const { state, membership: { machines } } = cluster.node("A");
  assertEquals(machines.refusalOf(state.save()), null);
  const plain = new VirtualCluster().node("A");
  assertStringIncludes(plain.membership.machines.refusalOf(state.save())!, "start all with --node");
  assertStringIncludes(machines.refusalOf(plain.state.save())!, "start all without --node");
  assertStringIncludes(machines.refusalOf(plain.state.save())!, "--state-dir and a new directory");
});

Deno.test("a query's mutations are invisible to later reads", () => {
  const cluster = new MachineCluster(Score);
  cluster.command("add", 0);
  assertEquals([cluster.everywhere("sneak"), cluster.everywhere("sneak")], [1, 1]);
  assertEquals(cluster.node("A").state.store.read("_machine/scores/all"), '{"points":0}');
});
