// Local long polls on a node that is behind its client.
import { ValueService } from "../../src/http/value_service.ts";
import { assert, assertEquals } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { pollsOf } from "./service.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

/** Node A has missed the creation of the value. Node B stands for the quorum. */
function setUp({ hasQuorum = true } = {}) {
  const cluster = new VirtualCluster();
  const instances = new Map<string | null, number>();
  const write = (value: string) => {
    const answers = cluster.propose("B", value);
    assert(cluster.runUntil(() => answers.length > 0));
    instances.set(value, Object(answers[0]).instanceNumber);
    return instances.get(value)!;
  };
  const text = (key: string, isLocal: boolean) => {
    if (!isLocal && !hasQuorum) return { outcome: "unknown" };
    const { state, instanceNumber: nodeInstanceNumber } = cluster.node(isLocal ? "A" : "B");
    const value = state.read(key);
    return { outcome: "value", value, instanceNumber: instances.get(value) ?? null, nodeInstanceNumber };
  };
  cluster.run(3000);
  cluster.isolate("A");
  const tag = write("first");
  const stopping = new AbortController();
  const service = new ValueService({ ...pollsOf(cluster.node("A"), {}, stopping.signal), reads: { text } as never });
  const ended: [number, string][] = [];
  const poll = async (after: number) => {
    const url = new URL(`http://localhost/value?local&after=${after}`);
    const response = await service.answer(new Request(url), url, null);
    ended.push([response.status, await response.text()]);
  };
  return { cluster, write, tag, poll, ended, [Symbol.dispose]: () => stopping.abort() };
}

for (const hasQuorum of [true, false]) {
  Deno.test(`a local poll reports no deletion of a key that its node has yet to learn (quorum: ${hasQuorum})`, async () => {
    using a = setUp({ hasQuorum });
    const polled = a.poll(a.tag);
    await settle();
    a.cluster.heal();
    assert(a.cluster.runUntil(() => a.cluster.node("A").state.read("") === "first"));
    await settle();
    assertEquals(a.ended, []);
    a.write("second");
    a.cluster.run(3000);
    await polled;
    assertEquals(a.ended, [[200, "second"]]);
  });
}

Deno.test("a local poll for a missing key does not wait for an ETag of another cluster", async () => {
  using a = setUp();
  await a.poll(a.tag + 100);
  assertEquals(a.ended, [[404, "there is no value\n"]]);
});
