import { DATA_VERSION } from "../../src/node/state/chain_state.ts";
import { assertEquals } from "../assert.ts";
import { MachineCluster, MODES } from "./machine_cluster.ts";
import { ByPrice, Euros } from "./shops.ts";

const versions = (cluster: MachineCluster) => cluster.nodes.map(({ state }) => state[DATA_VERSION]!.version);

function deploy(cluster: MachineCluster, Machine: MachineCluster["Machine"], ...names: string[]) {
  cluster.Machine = Machine;
  for (const name of names) cluster.restart([name]);
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a version takes effect once a majority has it, and can be rolled back until then, ${mode}`, () => {
    const cluster = new MachineCluster(Euros, { nodeClass });
    assertEquals(cluster.command("fill", 20).outcome, "chosen");
    deploy(cluster, ByPrice, "A");
    deploy(cluster, Euros, "A");
    assertEquals([versions(cluster), cluster.everywhere("cents")], [[1, 1, 1], 2000]);
    deploy(cluster, ByPrice, "A", "B", "C");
    assertEquals(cluster.command("put", [5, "ann", 700]).outcome, "chosen");
    assertEquals([versions(cluster), cluster.everywhere("cents")], [[3, 3, 3], 2600]);
    assertEquals([cluster.everywhere("dearest"), cluster.everywhere("of", "ann")], [5, [5]]);
  });
}

Deno.test("an idle cluster with migrations decides nothing", () => {
  const cluster = new MachineCluster(ByPrice);
  const { instanceNumber } = cluster.nodes[0]!;
  cluster.run(20_000);
  assertEquals([cluster.nodes[0]!.instanceNumber, versions(cluster)], [instanceNumber, [3, 3, 3]]);
});
