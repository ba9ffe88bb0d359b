// What clients can make a node hold.
import { MAX_LINE_BYTES } from "../../src/net/connection.ts";
import { MAX_BUFFERED_BYTES } from "../../src/net/connection_listener.ts";
import { platform } from "../../src/platform/platform.ts";
import { MAX_REQUESTS } from "../../src/server/inbound_filter.ts";
import { WINDOW_MS, WINDOW_UNITS } from "../../src/service/answer_budget.ts";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";

async function eventually(condition: () => boolean): Promise<void> {
  const untilMs = performance.now() + 20_000;
  while (!condition()) {
    assert(performance.now() < untilMs, `timed out: ${condition}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

Deno.test("beyond the budget, large reads are refused and watchers are told to ask again", () => {
  const cluster = new VirtualCluster();
  cluster.propose("A", "x".repeat(WINDOW_UNITS / 20));
  cluster.run(100);
  let id = 0;
  const get = (key = "") =>
    cluster.request("A", { operation: "get", requestId: `+${id++}`, key, local: true, timeoutMs: 9 });
  const reads = Array.from({ length: 200 }, () => get());
  const small = get("other");
  const watch = cluster.request("A", { operation: "watch", requestId: "w", from: 1, timeoutMs: 1000 });
  cluster.run(2 * WINDOW_MS);
  assertEquals(reads.filter(([answer]) => Object(answer).cause === "busy").length, 180);
  assertEquals(watch, [{ result: "updates", from: 1, next: 1, updates: [], requestId: "w", node: "A" }]);
  assertEquals([small[0]?.result, get()[0]?.result], ["value", "value"]);
});

systemTest(
  "a node refuses too many requests in a line, and disconnects clients when its buffers are full",
  async () => {
    await using servers = new Servers();
    await servers.start("A");
    const ask = async (text: string) => {
      const stream = await platform.connect({ hostname: "127.0.0.1", port: servers.nodes.A!.port });
      try {
        await stream.write(new TextEncoder().encode(text));
        for await (const bytes of stream.input) return new TextDecoder().decode(bytes);
      } catch {
        // The node has reset the connection.
      } finally {
        stream.close();
      }
      return "closed";
    };
    const line = (count: number) =>
      `${JSON.stringify({ cluster: "", requests: Array(count).fill({ operation: "open", requestId: "r" }) })}\n`;
    assertStringIncludes(await ask(line(MAX_REQUESTS + 1)), `at most ${MAX_REQUESTS} requests`);
    const incomplete = `${JSON.stringify({ cluster: "", requests: [{ operation: "get", requestId: "r" }] })}\n`;
    assertStringIncludes(await ask(incomplete), "requests[0].local is missing");
    const smallest = ask("x").then(() => "the smallest was closed");
    const partial = Array.from(
      { length: MAX_BUFFERED_BYTES / MAX_LINE_BYTES + 1 },
      () => ask("x".repeat(MAX_LINE_BYTES)),
    );
    assertEquals(await Promise.race([smallest, ...partial]), "closed");
    assertStringIncludes(await ask(line(MAX_REQUESTS)), '"opened"');
    await servers.stop("A");
    await Promise.all([smallest, ...partial]);
  },
);

systemTest("a watch parks on TCP, resumes after its node restarts, and is released on disconnect", async () => {
  await using servers = new Servers();
  await servers.start("A");
  const size = () => servers.running.get("A")!.node.watchers.size;
  const client = await servers.client();
  const next = client.watch({ node: "A", from: 9 }).next();
  // One request came by datagram and one over TCP.
  await eventually(() => size() === 2);
  const { traffic } = servers.running.get("A")!;
  await new Promise((resolve) => setTimeout(resolve, 200));
  const { received } = traffic;
  await new Promise((resolve) => setTimeout(resolve, 600));
  assertEquals(traffic.received, received);
  client.close();
  await next;
  await eventually(() => size() === 1);

  (await servers.client()).watch({ node: "A", from: 9 }).next();
  await new Promise((resolve) => setTimeout(resolve, 400));
  await servers.stop("A");
  await servers.start("A");
  await eventually(() => size() > 0);
});
