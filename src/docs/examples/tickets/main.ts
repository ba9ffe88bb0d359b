import { setTimeout as sleep } from "node:timers/promises";
import { serve } from "@hono/node-server";
import { runNode } from "@paxos/client/server";
import { createApp } from "./app.ts";
import Shop from "./shop.ts";

// Without this, an unhandled rejection in a command would end the process.
process.on("unhandledRejection", (error) => console.error("unhandled rejection:", error));
const signalled = new Promise((resolve) => process.on("SIGINT", resolve).on("SIGTERM", resolve));

const [name, port, ...origins] = process.argv.slice(2);
if (!/^\d+$/.test(port) || +port > 65_535) {
  console.error("usage: node main.ts NAME HTTP_PORT [ORIGIN...], as in: node main.ts A 8001");
  process.exit(2);
}
const node = await runNode({
  name,
  config: "paxos.json",
  machine: Shop,
  // Problems and news of the cluster have a text. Other events report each save and decision.
  log: (event) => "text" in event && console.log(event.text),
});
const stopping = new AbortController();
const worker = node.client.connect(Shop).work("sendMail", (order, { id }) => {
  // Await your mail provider here, with a timeout, and with `id` as its idempotency key.
  console.log(`mail to ${order.email}: order ${order.id}, seats ${order.seats}, key ${id}`);
  return ["confirmMail", order.id];
}, { signal: stopping.signal });
const server = serve({ fetch: createApp(node, stopping.signal, origins).fetch, hostname: "127.0.0.1", port: +port });
server.on("listening", () => console.log(`listening on http://127.0.0.1:${port}, PID ${process.pid}`));

// A node also ends by itself, as when its disk fails. The exit code tells a supervisor to restart it.
await Promise.race([signalled, node.finished]);
stopping.abort();
// A proxy keeps sending requests until it has seen `/serving` fail.
await sleep(Number(process.env.DRAIN_MS ?? 0));
const closed = new Promise((resolve) => server.close(resolve));
await Promise.race([Promise.all([worker, closed]), sleep(5000, null, { ref: false })]);
if (await node.stop()) process.exitCode = 1;
// The last responses get a second. Open connections would keep the process alive for longer.
setTimeout(() => process.exit(), 1000).unref();
