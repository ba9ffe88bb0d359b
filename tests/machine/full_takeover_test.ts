// A new build must take over without space, because it cannot free any before.
import { assertEquals } from "../assert.ts";
import { MachineCluster, MODES, NAMES } from "./machine_cluster.ts";
import { NewNotes, OldNotes } from "./releases.ts";

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const filled = () => {
    const cluster = new MachineCluster(OldNotes, { nodeClass });
    cluster.command("add", "a");
    cluster.write({ key: "ballast", value: "x".repeat(50_000) });
    cluster.Machine = NewNotes;
    return cluster;
  };
  const assertOnlyFrees = (cluster: MachineCluster) => {
    assertEquals(cluster.command("add", "b").outcome, "not_chosen");
    assertEquals(cluster.command("remove", "a").text, '"new"');
  };

  Deno.test(`a build takes over in a store that is far above its quota, ${mode}`, () => {
    const cluster = filled();
    cluster.write({ value: null, steps: [], quota: 1000 });
    cluster.restart(NAMES);
    assertOnlyFrees(cluster);
  });

  Deno.test(`a build takes over while no disk has space to spare, ${mode}`, () => {
    const cluster = filled();
    cluster.restart(NAMES, { measureSpace: () => ({ resource: "disk", spareWeight: -20_000 }) });
    assertOnlyFrees(cluster);
  });
}
