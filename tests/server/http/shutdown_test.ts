import { assertEquals } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { HttpCluster } from "./service.ts";

/** Stops B and C, and returns once node A has the write that `send` sends. */
async function pendingWrite<T>({ servers }: HttpCluster, send: () => Promise<T>): Promise<{ answer: Promise<T> }> {
  await send();
  await Promise.all(["B", "C"].map((name) => servers.stop(name)));
  const answer = send();
  await servers.until("the write is pending", () => servers.running.get("A")!.node.replication.proposals.size > 0);
  return { answer };
}

longTest("a closing service answers a write that outlasts the time for slow clients", async () => {
  await using http = await HttpCluster.start();
  const { answer } = await pendingWrite(http, () => http.ask("PUT", "/values/key", { body: "x" }));
  const closed = http.closeServices();
  await new Promise((resolve) => setTimeout(resolve, 1200));
  await http.servers.start("B");
  assertEquals((await answer)[0], 200);
  await closed;
});

systemTest("a stopping node waits for a write that it has received, but not for ever", async () => {
  await using http = await HttpCluster.start();
  using client = await http.servers.client();
  await pendingWrite(http, () => client.propose("x", { node: "A", timeoutMs: 60_000 }));
  const beganMs = performance.now();
  await http.servers.stop("A");
  const tookMs = performance.now() - beganMs;
  assertEquals([tookMs >= 200, tookMs < 30_000], [true, true]);
});
