import { assert, assertEquals, assertRejects } from "../assert.ts";
import { KeptValues } from "./kept_values.ts";
import { DOUBT, silent, VirtualNetwork } from "./virtual.ts";

const increment = (old: string | null) => String(Number(old) + 1);

Deno.test("updates at the same time all count, and each returns its own value", async () => {
  const kept = new KeptValues();
  using network = new VirtualNetwork({ A: kept.answer });
  using client = await network.client();
  const outcomes = await network.run(Promise.all([1, 2, 3, 4].map(() => client.update(increment, { key: "n" }))));
  assertEquals(outcomes.map((told) => told.outcome === "chosen" && told.value).sort(), ["1", "2", "3", "4"]);
  assertEquals(network.tags("A").length, 4, "those of one client do not compete");
  using other = await network.client();
  await network.run(Promise.all([client, other].map((one) => one.update(increment, { key: "n" }))));
  assertEquals([kept.values.read("n"), network.tags("A").length], ["6", 7]);
  await assertRejects(() => network.run(client.update(() => 5 as never)), TypeError, "return a text");
  await network.run(client.update(() => Promise.resolve(null), { key: "n" }));
  assertEquals(kept.values.save(), []);
});

Deno.test("an update is not repeated after an unknown outcome, and not tried without a read", async () => {
  const kept = new KeptValues();
  using network = new VirtualNetwork({
    A: (request) => request.operation === "propose" ? kept.answer(request) && DOUBT : kept.answer(request),
  });
  using client = await network.client();
  assertEquals([(await network.run(client.update(increment))).outcome, kept.values.read("")], ["unknown", "1"]);
  network.nodes.A = silent;
  assertEquals((await network.run(client.update(increment))).outcome, "not_chosen");
});

Deno.test("an update that always comes too late is not chosen, before its deadline", async () => {
  const kept = new KeptValues();
  using network = new VirtualNetwork({ A: kept.answer });
  using client = await network.client();
  const told = await network.run(client.update(() => {
    kept.apply({ value: "quicker" });
    network.nowMs += 100;
    return "mine";
  }, { timeoutMs: 1000 }));
  assertEquals([told.outcome === "not_chosen" && told.cause, network.nowMs], ["condition", 800]);
});

Deno.test("a refusal names its instance, and the current value if the caller wants it and it can be read", async () => {
  const kept = new KeptValues();
  kept.apply({ key: "k", value: "first" });
  using network = new VirtualNetwork({ A: kept.answer });
  using client = await network.client();
  const refusal = async (current: boolean) => {
    const told = await network.run(client.propose("second", { key: "k", expect: null, current }));
    assert(told.outcome === "not_chosen");
    return [told.instanceNumber, told.current];
  };
  assertEquals(await refusal(false), [1, undefined]);
  assertEquals(await refusal(true), [2, { value: "first", instanceNumber: 0 }]);
  network.nodes.A = (request) => request.operation === "get" ? null : kept.answer(request);
  assertEquals(await refusal(true), [3, undefined]);
});
