// What clients can make a node hold.
import { MAX_LINE_BYTES } from "../../../src/system/net/connection.ts";
import { MAX_BUFFERED_BYTES } from "../../../src/system/net/connection_listener.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { MAX_REQUESTS } from "../../../src/server/host/inbound_filter.ts";
import { WINDOW_MS, WINDOW_UNITS } from "../../../src/node/execution/answer_budget.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";
import { sleep, until } from "../../support/until.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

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
  const clusterId = cluster.node("A").state.clusterId!;
  assertEquals(watch, [{ result: "updates", from: 1, next: 1, updates: [], requestId: "w", node: "A", clusterId }]);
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

systemTest("a watch waits on TCP, resumes after its node restarts, and is released on disconnect", async () => {
  await using servers = new Servers();
  await servers.start("A");
  const size = () => servers.running.get("A")!.node.execution.watchers.size;
  // With a longer deadline, a watch that merely expires could pass for one that is released or resumed.
  const untilSize = (what: string, holds: (size: number) => boolean) => until(what, size, { holds, timeoutMs: 20_000 });
  const client = await servers.client();
  const next = client.watch({ node: "A", from: 9 }).next();
  // One request came by datagram and one over TCP.
  await untilSize("the watch is parked", (size) => size === 2);
  const { traffic } = servers.running.get("A")!;
  await sleep(200);
  const { received } = traffic;
  await sleep(600);
  assertEquals(traffic.received, received);
  client.close();
  await next;
  await untilSize("the watch is released", (size) => size === 1);

  (await servers.client()).watch({ node: "A", from: 9 }).next();
  await sleep(400);
  await servers.stop("A");
  await servers.start("A");
  await untilSize("the watch resumes", (size) => size > 0);
});
