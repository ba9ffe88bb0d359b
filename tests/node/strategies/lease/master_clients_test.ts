// Reads and redirects under a master.
import { assert, assertEquals } from "../../../assert.ts";
import { formatResult } from "../../../support/story.ts";
import { WINDOW_MS, withMaster } from "../../../support/masters.ts";

Deno.test("the master serves reads without contacting peers (L6)", () => {
  const { cluster, master } = withMaster();
  cluster.propose(master, "x");
  cluster.run(20);
  const sent = cluster.trace.length;
  assertEquals(cluster.get(master).map(formatResult), ["value x"]);
  assertEquals(cluster.trace.slice(sent).filter((line) => line.includes("->")), []);
});

Deno.test("the master serves reads while its own accept is in flight (L6)", () => {
  const { cluster, master, others } = withMaster();
  cluster.isLost = (_from, to, { type }) => to === master && (type === "accepted" || type === "snapshot");
  cluster.propose(master, "x");
  cluster.run(20);
  assertEquals(cluster.get(master).map(formatResult), ["value null"]);
  const known = others.map((name) => cluster.node(name).state.store.read(""));
  assertEquals(known, [null, null]);
  cluster.heal();
  cluster.run(200);
  assertEquals(cluster.get(master).map(formatResult), ["value x"]);
});

Deno.test("a partitioned former master serves no reads until it reaches a majority (L6)", () => {
  const { cluster, master, others: [other] } = withMaster();
  cluster.isolate(master);
  assert(cluster.runUntil(() => cluster.masters.length > 0 && !cluster.masters.includes(master), 2 * WINDOW_MS));
  cluster.propose(cluster.masters[0]!, "new");
  const read = cluster.get(master, { timeoutMs: 60_000 });
  cluster.run(100);
  assertEquals([read, cluster.node(other!).state.store.read("")], [[], "new"]);
  cluster.heal();
  cluster.run(2000);
  assertEquals(read.map(formatResult), ["value new"]);
});

Deno.test("a follower redirects writes to the master and serves reads itself (L7)", () => {
  const { cluster, master, others: [other] } = withMaster();
  const [write] = cluster.propose(other!, "x");
  assertEquals(write?.result === "redirected" && [write.master, write.address], [master, master]);
  const read = cluster.get(other!);
  cluster.run(5);
  assertEquals(read.map(formatResult), ["value null"]);
});

Deno.test("updates pending on a follower are redirected to a new master and applied once (L7)", () => {
  const { cluster, master } = withMaster();
  cluster.isolate(master);
  const update = { session: [1, "s", 1] } as const;
  const told = cluster.propose(master, "x", update, 60_000);
  cluster.run(1.5 * WINDOW_MS);
  cluster.heal();
  cluster.run(1000);
  assertEquals(told.map(formatResult), ["redirected"]);
  const again = cluster.propose(cluster.masters[0]!, "x", update);
  cluster.run(100);
  assert(formatResult(again[0]!).startsWith("chosen"));
  const times = [...cluster.chain.values()].flatMap(({ operations = [] }) => operations).length;
  assertEquals(times, 1);
});
