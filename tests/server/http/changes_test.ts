// When `/changes` may answer with the result that woke it.
import { changesRoute } from "../../../src/server/http/changes_route.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Scheduler } from "../../support/scheduler.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { pollsOf } from "./service.ts";
import { fullAccess } from "./access.ts";
import { received, requestTo } from "./messages.ts";

/** The client of node A never finds a change, so any in an answer comes straight from the node. */
function setUp(nodes = ["A", "B", "C"]) {
  const time = new Scheduler(1);
  const cluster = new VirtualCluster({ nodes });
  const node = cluster.node("A");
  const write = (value: string) => {
    cluster.propose("A", value, { key: "k" });
    assert(cluster.runUntil(() => node.state.store.read("k") === value));
  };
  cluster.run(3000);
  write("old");
  const after = revisionAt(node.instanceNumber) - 1;
  let requests = 0;
  const client = {
    clusterId: node.state.clusterId,
    changes: () => (requests++, Promise.resolve({ outcome: "value", changes: [], through: after })),
  };
  const poll = async (meanwhile: () => void) => {
    const url = new URL(`http://localhost/changes?key=k&after=${after}`);
    const response = Promise.resolve(changesRoute(fullAccess(pollsOf(node, client)), requestTo(url), url));
    await time.run(time.sleep(1));
    meanwhile();
    const { changes } = await received(await time.run(response)).json();
    return { value: changes[0]?.written[0].value, requests };
  };
  return { node, client, write, poll, [Symbol.dispose]: () => time[Symbol.dispose]() };
}

const ASKED_AGAIN = { value: undefined, requests: 2 };

Deno.test("/changes answers with the change that woke it, without another request", async () => {
  using a = setUp();
  assertEquals(await a.poll(() => a.write("new")), { value: "new", requests: 1 });
});

Deno.test("/changes rereads through the client if the local node is outvoted", async () => {
  using a = setUp();
  const found = await a.poll(() => {
    a.write("new");
    a.node.replication.stateChecksums.restore({ ...a.node.save(), outvotedAt: 1 });
  });
  assertEquals(found, ASKED_AGAIN);
});

Deno.test("/changes rereads through the client if the client follows another cluster", async () => {
  using a = setUp();
  a.client.clusterId = "another";
  assertEquals(await a.poll(() => a.write("new")), ASKED_AGAIN);
});

Deno.test("/changes rereads through the client if the decision counts an unsaved vote (S1)", async () => {
  using a = setUp(["A"]);
  assertEquals(await a.poll(() => a.write("new")), ASKED_AGAIN);
});

Deno.test("/changes rereads through the client for an earlier change that may not be saved yet (S1)", async () => {
  using a = setUp();
  a.write("new");
  a.node.out.awaitsSave = true;
  assertEquals(await a.poll(() => {}), ASKED_AGAIN);
});
