import type { ClientResponse, ClientUpdate } from "../../../src/protocol/requests.ts";
import { decodeDatagram, encodeResponses } from "../../../src/protocol/wire/datagram.ts";
import { shortAnswer } from "../../../src/protocol/wire/large_answers.ts";
import { assert, assertEquals } from "../../assert.ts";
import Stock from "../../machine/examples/stock.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";
import { RESPONSES } from "../../protocol/samples.ts";
import { VirtualNetwork, withSessions } from "../virtual.ts";

function roundTrip(response: ClientResponse): ClientResponse {
  const decoded = decodeDatagram(encodeResponses([{ ...response, requestId: "+r" }], "test")[0]!);
  assert(decoded.kind === "responses");
  return decoded.responses[0]!;
}

Deno.test("each kind of refusal reaches the client with its cause", () => {
  const cluster = new VirtualCluster();
  const custom = new VirtualCluster({ createMachine: () => new Stock() });
  for (const one of [cluster, custom]) one.run(1000);
  cluster.propose("A", "x".repeat(200_000));
  cluster.run(100);
  const propose = (id: string, command: Omit<ClientUpdate, "session">) =>
    cluster.request("A", {
      operation: "propose",
      requestId: `+${id}`,
      update: { ...command, session: [1, id, 1] },
      timeoutMs: 1000,
    });
  propose("quota", { value: null, steps: [], quota: 300_000 });
  cluster.run(100);
  const cases = [
    ["condition", propose("a", { value: "y", expect: null })],
    ["condition", propose("b", { value: "y", expectInstance: 99 })],
    ["no_room", propose("c", { value: "x".repeat(200_000), key: "other" })],
    ["too_large", propose("d", { value: "x".repeat(2_000_000) })],
    ["refused", propose("e", { value: "y", key: "*" })],
    [
      "refused",
      custom.request("A", { operation: "get", requestId: "+f", key: '["missing"]', local: true, timeoutMs: 0 }),
    ],
    ["use_tcp", [shortAnswer(RESPONSES.value)]],
  ] as const;
  cluster.run(1000);
  for (const [cause, [response]] of cases) {
    assert(response, cause);
    assertEquals(Object(roundTrip(response)).cause, cause);
  }
});

Deno.test("the client prefers the error code to the wording, and treats an unknown code as refused", async () => {
  const rejected = { ...RESPONSES.proposed, text: 'the value is "x", not none' };
  for (const [cause, expected] of [["no_room", "no_room"], ["busy", "busy"], ["future_code", "refused"]] as const) {
    using network = new VirtualNetwork({ A: withSessions(() => ({ ...rejected, cause })) });
    using client = await network.client();
    const result = await network.run(client.propose("x"));
    assertEquals(result.outcome === "not_chosen" && result.cause, expected);
  }
});

Deno.test("update() recognizes a read that the state machine refused by its error code", async () => {
  using network = new VirtualNetwork({ A: () => ({ result: "refused", reason: "reworded", cause: "refused" }) });
  using client = await network.client();
  const result = await network.run(client.update(() => "x"));
  assertEquals(result.outcome === "not_chosen" && result.cause, "refused");
});

Deno.test("an invalid request is refused, not busy", async () => {
  using network = new VirtualNetwork({
    A: withSessions(() => ({ result: "refused", reason: "bad", cause: "invalid" })),
  });
  using client = await network.client();
  for (const key of ["k", "k".repeat(1025)]) {
    assertEquals(Object(await network.run(client.propose("x", { key }))).cause, "refused");
  }
});

Deno.test("a size refusal reaches the caller although a node is down", async () => {
  const refuses = withSessions(() => ({ result: "refused", reason: "too long", cause: "too_large" }));
  using network = new VirtualNetwork({ A: refuses, B: withSessions(() => null) });
  using client = await network.client();
  assertEquals(Object(await network.run(client.propose("x"))).cause, "too_large");
  using other = await network.client("B", "A");
  const reason = "node A refused: too long; not every node answered, so the value may still be chosen";
  assertEquals(await network.run(other.propose("x")), { outcome: "unknown", reason, node: null });
});
