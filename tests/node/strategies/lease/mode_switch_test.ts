// Restarting a cluster with or without `--master`.
import { MasterNode, PlainNode } from "../../../../src/mod.ts";
import { assertEquals } from "../../../assert.ts";
import { elect, WINDOW_MS, withMaster } from "../../../support/masters.ts";
import { formatResult } from "../../../support/story.ts";
import { VirtualCluster } from "../../../support/virtual_cluster.ts";

/** The same disks, under nodes of another class. */
function restartedAs(nodeClass: typeof PlainNode | typeof MasterNode, before: VirtualCluster): VirtualCluster {
  const cluster = new VirtualCluster({ nodeClass, founded: false });
  for (const [name, text] of before.disks) cluster.disks.set(name, text);
  for (const [name] of before.disks) cluster.start(name);
  return cluster;
}

Deno.test("a value accepted before switching master mode on or off is chosen afterwards (L10)", () => {
  for (const [from, to] of [[PlainNode, MasterNode], [MasterNode, PlainNode]] as const) {
    const before = new VirtualCluster({ nodeClass: from });
    const asked = from === MasterNode ? elect(before) : "A";
    before.run(100);
    before.isLost = (_from, _to, { type }) => type === "accepted";
    before.propose(asked, "x");
    before.run(10);
    const after = restartedAs(to, before);
    after.run(3 * WINDOW_MS);
    const told = after.propose(after.masters[0] ?? "A", "y", { expect: "x" });
    after.run(100);
    assertEquals(told.map((answer) => formatResult(answer).split(" ")[0]), ["chosen"]);
  }
});

Deno.test("a node restarted without leases does not vote until its saved lease window has passed (L10)", () => {
  const { cluster: before, master } = withMaster();
  before.propose(master, "x");
  before.run(100);
  const after = restartedAs(PlainNode, before);
  const told = after.propose("A", "y", { session: [0, "later", 1] }, 60_000);
  const { votes, troubles, leaseWaitMs } = after.node("A").execution.health.status(null);
  assertEquals({ votes, troubles, leaseWaitMs }, { votes: true, troubles: [], leaseWaitMs: WINDOW_MS });
  after.run(WINDOW_MS - 1);
  assertEquals([told, after.chain.size], [[], 0]);
  after.run(300);
  assertEquals(told.map((answer) => formatResult(answer).split(" ")[0]), ["chosen"]);
});
