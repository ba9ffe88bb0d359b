// The client's deprecated call signatures.
import type { ClientResult } from "../../src/node/protocol/requests.ts";
import { assertEquals, assertRejects } from "../assert.ts";
import { CHOSEN, silent, value, VirtualNetwork, withSessions } from "./virtual.ts";

Deno.test("the deprecated propose and compareAndSet accept a leading node and a condition", async () => {
  using network = new VirtualNetwork({ A: silent, B: withSessions(() => CHOSEN) });
  const client = await network.client();
  assertEquals(client.uids, ["A", "B"]);
  const given = { kind: "instance", instanceNumber: 3 } as const;
  for (
    const outcome of [
      client.propose("B", "plain"),
      client.propose("B", "one", { condition: { kind: "value", value: "old" } }),
      client.propose("B", "two", { condition: given }),
      client.compareAndSet("B", null, "three", { timeoutMs: 100 }),
    ]
  ) assertEquals((await network.run(outcome)).outcome, "chosen");
  const updates = network.asked.flatMap(({ node, request }) => {
    if (request.operation !== "propose") return [];
    const { session: _, ...command } = request.update;
    return [[node, command]];
  });
  assertEquals<unknown>(updates, [
    ["B", { value: "plain" }],
    ["B", { value: "one", expect: "old" }],
    ["B", { value: "two", expectInstance: 3 }],
    ["B", { value: "three", expect: null }],
  ]);
});

Deno.test("the deprecated get and watch accept a leading node argument", async () => {
  let answer: ClientResult = value("x");
  using network = new VirtualNetwork({ A: () => answer, B: () => answer });
  const client = await network.client();
  for (const node of ["B", null]) {
    const read = await network.run(client.get(node, { local: true }));
    assertEquals(read.outcome === "value" && read.value, "x");
  }
  answer = { result: "updates", from: 4, next: 5, updates: [[4, "new"]] };
  const { value: event } = await network.run(client.watch("A", { from: 4 }).next());
  assertEquals<unknown>(event, { kind: "update", instanceNumber: 4, value: "new" });
  assertEquals(network.asked.map(({ node }) => node), ["B", "B", "A"]);
});

Deno.test("proposeWithoutAnswer sends the value and returns even if the node does not respond", async () => {
  using network = new VirtualNetwork({ A: withSessions(silent) });
  const client = await network.client();
  await network.run(client.proposeWithoutAnswer("A", "x"));
  assertEquals(network.tags("A").slice(0, 1), ["s1 1"]);
  assertEquals(network.nowMs, 500);
  await assertRejects(() => client.proposeWithoutAnswer("A", "x".repeat(300_000)), RangeError, "limit");
});
