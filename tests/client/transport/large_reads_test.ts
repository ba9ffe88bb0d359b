import { assert, assertEquals } from "../../assert.ts";
import { VirtualNetwork } from "../virtual.ts";

Deno.test("a read that a node throttles is repeated soon, although the other nodes are down", async () => {
  using network: VirtualNetwork = new VirtualNetwork({
    A: () =>
      network.nowMs < 50
        ? { result: "refused", cause: "busy", code: "over_budget", reason: "try again later" }
        : { result: "value", value: "large", instanceNumber: 1, nodeInstanceNumber: 2, read: "linearizable" },
    B: () => null,
    C: () => null,
  });
  using client = await network.client();
  assertEquals((await network.run(client.get({ timeoutMs: 10_000 }))).outcome, "value");
  assert(network.nowMs < 1000, `${network.nowMs} ms`);
});

Deno.test("a query that throws is refused soon, although a node is down", async () => {
  using network = new VirtualNetwork({
    A: () => ({ result: "refused", cause: "refused", reason: "no" }),
    B: () => null,
  });
  using client = await network.client();
  assertEquals((await network.run(client.get())).outcome, "refused");
  assert(network.nowMs < 1000, `${network.nowMs} ms`);
});
