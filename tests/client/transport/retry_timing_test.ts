import type { PaxosClient } from "../../../src/client/client.ts";
import { assertEquals } from "../../assert.ts";
import { CHOSEN, silent, VirtualNetwork, withSessions } from "../virtual.ts";

const accepting = () => withSessions(() => CHOSEN);

/** Performs `times` writes, and returns the target and time of each transmission of the last one. */
async function write(network: VirtualNetwork, client: PaxosClient, times = 1, timeoutMs = 5000): Promise<string[]> {
  let beganMs = 0;
  for (let time = 0; time < times; time++) {
    beganMs = network.nowMs;
    network.asked.length = 0;
    assertEquals((await network.run(client.propose("x", { timeoutMs }))).outcome, "chosen");
  }
  return network.asked.map(({ node, atMs }) => `${node} ${Math.round(atMs - beganMs)}`);
}

Deno.test("after measuring the latency, a client sends a write once and to one node", async () => {
  for (const answerMs of [0.1, 20, 80, 300, 900]) {
    using network = new VirtualNetwork({ A: accepting(), B: accepting() });
    network.answerMs = answerMs;
    assertEquals(await write(network, await network.client(), 2), ["A 0"], `${answerMs} ms`);
  }
});

Deno.test("retry delays adapt when latency rises and falls", async () => {
  using network = new VirtualNetwork({ A: accepting(), B: accepting() });
  const client = await network.client();
  await write(network, client, 5);
  network.answerMs = 400;
  assertEquals(await write(network, client, 5), ["A 0"]);
  network.answerMs = 1;
  await write(network, client, 40);
  network.nodes.A = silent;
  assertEquals(await write(network, client), ["A 0", "A 50", "B 100"]);
});

Deno.test("packet loss does not increase the retry delay", async () => {
  let copies = 0;
  using network = new VirtualNetwork({ A: withSessions(() => ++copies % 3 === 2 ? null : CHOSEN) });
  assertEquals(await write(network, await network.client(), 20), ["A 0", "A 50"]);
});

Deno.test("after a distant node times out, the next call fails over quickly", async () => {
  using network = new VirtualNetwork({ A: accepting(), B: accepting() });
  network.answerMs = 300;
  const client = await network.client();
  await write(network, client, 3);
  network.nodes.A = silent;
  assertEquals((await network.run(client.propose("x", { timeoutMs: 500 }))).outcome, "unknown");
  assertEquals((await write(network, client)).slice(0, 2), ["A 0", "B 100"]);
});
