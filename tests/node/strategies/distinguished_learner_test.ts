// Only the master counts votes, and tells the others what was decided.
import { assertEquals } from "../../assert.ts";
import { withMaster } from "../../support/masters.ts";
import { formatMessage } from "../../support/story.ts";
import type { VirtualCluster } from "../../support/virtual_cluster.ts";

/** A cluster with a master, and the types of the messages that are sent from now on. */
function tracedCluster(): { cluster: VirtualCluster; master: string; others: string[]; sent: string[] } {
  const { cluster, master, others } = withMaster();
  const sent: string[] = [];
  cluster.isLost = (_from, _to, message) => sent.push(message.type) < 0;
  return { cluster, master, others, sent };
}

const valuesOf = (cluster: VirtualCluster, names: readonly string[]) =>
  names.map((name) => cluster.node(name).state.store.read(""));

Deno.test("a decision takes four messages, and is piggybacked on the next accept (S9)", () => {
  const { cluster, master, others, sent } = tracedCluster();
  cluster.propose(master, "x");
  cluster.run(2);
  assertEquals(sent, ["accept", "accept", "accepted", "accepted"]);
  assertEquals([valuesOf(cluster, [master]), valuesOf(cluster, others)], [["x"], [null, null]]);
  cluster.propose(master, "y");
  cluster.run(1);
  assertEquals([sent.length, valuesOf(cluster, others)], [8, ["x", "x"]]);
});

Deno.test("the master announces a decision separately if no accept follows", () => {
  const { cluster, master, others, sent } = tracedCluster();
  cluster.propose(master, "x");
  cluster.run(15);
  assertEquals(sent.slice(4), ["sync", "sync"]);
  assertEquals(valuesOf(cluster, others), ["x", "x"]);
});

Deno.test("a node that has not accepted the chosen proposal does not know its value, and asks for a snapshot (S9)", () => {
  const { cluster, master, others: [other, third] } = withMaster();
  const told: string[] = [];
  cluster.isLost = (_from, to, message) => {
    if (to === third && message.type !== "accept") told.push(formatMessage(message).split(",")[0]!);
    return to === third && message.type === "accept";
  };
  cluster.propose(master, "x");
  cluster.run(13);
  assertEquals([told.length, valuesOf(cluster, [master, other!, third!])], [1, ["x", "x", null]]);
  cluster.run(10);
  assertEquals([told.at(-1)?.split(" ")[0], valuesOf(cluster, [third!])], ["snapshot", ["x"]]);
});
