import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { FakeStore } from "../fake_store.ts";
import { silent, UNKNOWN, VirtualNetwork } from "../virtual.ts";

const increment = (old: string | null) => String(Number(old) + 1);

Deno.test("concurrent update() calls are all applied, and each returns the value that it wrote", async () => {
  const store = new FakeStore();
  using network = new VirtualNetwork({ A: store.answer });
  using client = await network.client();
  const outcomes = await network.run(Promise.all([1, 2, 3, 4].map(() => client.update(increment, { key: "n" }))));
  assertEquals(outcomes.map((result) => result.outcome === "chosen" && result.value).sort(), ["1", "2", "3", "4"]);
  assertEquals(network.tags("A").length, 4, "one client's updates are serialized");
  using other = await network.client();
  await network.run(Promise.all([client, other].map((one) => one.update(increment, { key: "n" }))));
  assertEquals([store.read("n"), network.tags("A").length], ["6", 7]);
  await assertRejects(() => network.run(client.update(() => 5 as never)), TypeError, "return a string");
  await network.run(client.update(() => Promise.resolve(null), { key: "n" }));
  assertEquals(store.items.size, 0);
});

Deno.test("update() does not retry an unknown outcome, or write after a failed read", async () => {
  const store = new FakeStore();
  using network = new VirtualNetwork({
    A: (request) => request.operation === "propose" ? store.answer(request) && UNKNOWN : store.answer(request),
  });
  using client = await network.client();
  assertEquals([(await network.run(client.update(increment))).outcome, store.read("")], ["unknown", "1"]);
  network.nodes.A = silent;
  assertEquals((await network.run(client.update(increment))).outcome, "not_chosen");
});

Deno.test("update() returns not chosen before its deadline if every attempt conflicts", async () => {
  const store = new FakeStore();
  using network = new VirtualNetwork({ A: store.answer });
  using client = await network.client();
  const result = await network.run(client.update(() => {
    store.apply({ value: "quicker" });
    network.nowMs += 100;
    return "mine";
  }, { timeoutMs: 1000 }));
  assertEquals([result.outcome === "not_chosen" && result.cause, network.nowMs], ["condition", 800]);
});

Deno.test("a failed condition reports its instance and, on request, the current value", async () => {
  const store = new FakeStore();
  store.apply({ key: "k", value: "first" });
  using network = new VirtualNetwork({ A: store.answer });
  using client = await network.client();
  const refusal = async (current: boolean) => {
    const result = await network.run(client.propose("second", { key: "k", expect: null, current }));
    assert(result.outcome === "not_chosen");
    return [result.instanceNumber, result.current];
  };
  assertEquals(await refusal(false), [1, undefined]);
  assertEquals(await refusal(true), [2, { value: "first", instanceNumber: 0 }]);
  network.nodes.A = (request) => request.operation === "get" ? null : store.answer(request);
  assertEquals(await refusal(true), [3, undefined]);
});
