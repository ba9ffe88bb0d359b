// The switch to a new version while the nodes' disks are full.
import { each, machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { MachineCluster, NAMES } from "../machine_cluster.ts";
import { observe } from "../operator_view.ts";
import { CENTS, Euros } from "../shops.ts";

Deno.test("a migration that does not fit on the disks names the nodes that are short of space", async () => {
  const cluster = new MachineCluster(Euros);
  cluster.command("fill", 5);
  const data = each("orders", (order: object) => ({ ...order, padding: "x".repeat(100_000) }));
  cluster.Machine = machine({ ...CENTS, versions: { 2: { data, calls: {} } } });
  cluster.restart(NAMES, { measureSpace: () => ({ resource: "disk", spareWeight: 0 }) });
  const { text, advice } = await observe(cluster);
  assertStringIncludes(text, "the switch to version 2 waits for space (nodes A, B, C are short of disk space)");
  assertStringIncludes(advice, "delete keys, or give the nodes what they lack");
  assert(cluster.logged("version 2 has halted: nodes A, B, C are short of disk space").length > 0);
  assertEquals(cluster.logged("steps["), []);
});
