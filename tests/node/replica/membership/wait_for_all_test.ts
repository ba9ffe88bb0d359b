import { assert, assertEquals, assertStringIncludes } from "../../../assert.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

const voters = ({ nodes }: VirtualCluster) => nodes.filter(({ voter }) => voter.hasVote).map(({ name }) => name);

function start(cluster: VirtualCluster, names: string): void {
  for (const name of names) cluster.start(name, { waitForAll: true });
  cluster.run(20_000);
}

Deno.test("with waitForAll, a bootstrap waits for the last initial member, and names it and the setting", () => {
  const cluster = new VirtualCluster({ founded: false });
  start(cluster, "AB");
  assertEquals(voters(cluster), []);
  assertStringIncludes(
    cluster.node("A").voter.troubles[0]!.text,
    "from C: start every initial member, because waitForAll",
  );
  start(cluster, "C");
  assertEquals(voters(cluster), ["A", "B", "C"]);
});

Deno.test("with waitForAll, one member that has kept its disk prevents a second cluster, however late it starts (M18)", () => {
  const cluster = new VirtualCluster();
  const { clusterId } = cluster.node("C").state;
  cluster.crash("C");
  for (const name of "AB") cluster.wipe(name);
  start(cluster, "AB");
  start(cluster, "C");
  assertEquals(voters(cluster), ["C"]);
  assert(cluster.nodes.every(({ state }) => state.clusterId === clusterId));
});

Deno.test("waitForAll delays neither a restart nor a readmission while a member is down", () => {
  const cluster = new VirtualCluster({ nodes: ["A", "B", "C", "D", "E"], recalls: true });
  for (const name of "AE") cluster.crash(name);
  cluster.wipe("B");
  start(cluster, "AB");
  assertEquals(voters(cluster).sort(), ["A", "B", "C", "D"]);
});
