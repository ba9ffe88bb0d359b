// Local long polls after a position that their node has not reached.
import { LONG_POLL_MS, TIMEOUT_MS } from "../../../src/server/http/store.ts";
import { ValueService } from "../../../src/server/http/value_service.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assert, assertEquals } from "../../assert.ts";
import { Scheduler } from "../../support/scheduler.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { pollsOf } from "./service.ts";
import { fullAccess } from "./access.ts";
import { received, requestTo } from "./messages.ts";

/** Node A has missed the creation of the value. */
function setUp() {
  const time = new Scheduler(1);
  const pass = (ms: number) => time.run(time.sleep(ms));
  const cluster = new VirtualCluster();
  const instances = new Map<string | null, number>();
  const write = (value: string) => {
    const answers = cluster.propose("B", value);
    assert(cluster.runUntil(() => answers.length > 0));
    instances.set(value, Object(answers[0]).instanceNumber);
    return instances.get(value)!;
  };
  const quorumReads: string[] = [];
  const get = (key: string, { local = false }) => {
    if (!local) quorumReads.push(key);
    const { state, instanceNumber: nodeInstanceNumber } = cluster.node(local ? "A" : "B");
    const text = state.store.read(key);
    const instanceNumber = instances.get(text)!;
    const entries = text === null ? [] : [{ text, instanceNumber, revision: revisionAt(instanceNumber) }];
    return { outcome: "value", entries, nodeInstanceNumber };
  };
  cluster.run(3000);
  cluster.isolate("A");
  const tag = write("first");
  const stopping = new AbortController();
  const service = new ValueService(pollsOf(cluster.node("A"), { kv: { get } }, stopping.signal));
  const ended: [number, string][] = [];
  const poll = async (after: number) => {
    const url = new URL(`http://localhost/value?local&after=${after}`);
    const response = await service.answer(requestTo(url), url, fullAccess(service.options));
    ended.push([response.status, await received(response).text()]);
  };
  const heal = () => {
    cluster.heal();
    assert(cluster.runUntil(() => cluster.node("A").state.store.read("") === "first"));
  };
  const assertWaitsForNextWrite = async () => {
    await pass(5000);
    assertEquals(ended, []);
    write("second");
    cluster.run(3000);
    await pass(1);
    assertEquals(ended, [[200, "second"]]);
  };
  const dispose = () => (stopping.abort(), time[Symbol.dispose]());
  return {
    cluster,
    stopping,
    quorumReads,
    heal,
    assertWaitsForNextWrite,
    write,
    tag,
    poll,
    ended,
    pass,
    [Symbol.dispose]: dispose,
  };
}

Deno.test("a local poll reports no deletion of a key that its node is about to learn", async () => {
  using a = setUp();
  a.poll(a.tag);
  await a.pass(500);
  a.heal();
  await a.assertWaitsForNextWrite();
});

Deno.test("a local poll for a missing key gives up on an ETag of another cluster, even if the key appears", async () => {
  using a = setUp();
  a.poll(a.tag + 100);
  await a.pass(500);
  a.heal();
  await a.pass(1000);
  assertEquals(a.ended, [[404, "there is no value\n"]]);
});

Deno.test("a local poll after a key's current revision sees the next change", async () => {
  using a = setUp();
  a.heal();
  a.poll(revisionAt(a.tag));
  // Not a revision of the key, so it counts as the ETag of a node that is far ahead.
  a.poll(revisionAt(a.tag, 1));
  await a.assertWaitsForNextWrite();
});

Deno.test("a local poll after an outdated revision or another cluster's ETag times out with the value", async () => {
  using a = setUp();
  a.heal();
  a.write("second");
  a.cluster.run(3000);
  a.poll(revisionAt(a.tag));
  a.poll(a.cluster.node("B").instanceNumber);
  await a.pass(LONG_POLL_MS - TIMEOUT_MS + 1);
  assertEquals(a.ended, [[200, "second"], [200, "second"]]);
});

Deno.test("a local poll on a lagging node times out with 304 instead of an older value", async () => {
  using a = setUp();
  a.heal();
  a.cluster.run(3000);
  a.cluster.isolate("A");
  a.poll(a.write("second"));
  assert(a.cluster.node("A").execution.health.isInTouch);
  await a.pass(LONG_POLL_MS + 1);
  assertEquals(a.ended, [[304, ""]]);
});

for (const reason of ["has reached the ETag", "is cut off", "stops"]) {
  Deno.test(`a local poll asks no quorum if its node ${reason}`, async () => {
    using a = setUp();
    a.heal();
    if (reason === "is cut off") a.cluster.isolate("A");
    a.cluster.run(LONG_POLL_MS);
    a.poll(reason === "has reached the ETag" ? a.tag : a.tag + 100);
    await a.pass(1);
    if (reason === "stops") a.stopping.abort();
    await a.pass(LONG_POLL_MS);
    assertEquals([a.ended, a.quorumReads], [[[304, ""]], []]);
  });
}
