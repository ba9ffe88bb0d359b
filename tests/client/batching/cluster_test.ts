// Batches and tokens with the real client and servers, in virtual time.
import { assert, assertEquals } from "../../assert.ts";
import { answerSources, Bank, directBatches, requestSizes, tokenOf } from "./bank.ts";
import type { PaxosClient } from "../../../src/client/client.ts";
import { routerOf } from "../../../src/client/routing/router.ts";
import { maxDatagramBytes } from "../../../src/system/net/datagram_socket.ts";
import { platform } from "../../../src/system/platform/platform.ts";
import { settled } from "../outcomes.ts";
import { Site } from "../../operator/site.ts";
import { systemTest } from "../../permissions.ts";
import { embeddedClient } from "./embedded_client.ts";

const times = <T>(length: number, call: (at: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, at) => call(at)));

function siteTest(name: string, scenario: (site: Site, client: PaxosClient, sizes: number[]) => Promise<void>): void {
  for (const master of [false, true]) {
    systemTest(`${name} (master: ${master})`, async () => {
      using site = new Site({ seed: 1, master, secret: true, createMachine: () => new Bank() });
      await site.run(async () => {
        await site.bootstrap();
        // On a busy host, real time would end batches early.
        const runWithin = (_: number, run: (elapsedMs: () => number) => void) => (run(() => 0), 0);
        for (const { server } of site.nodes.values()) Object.assign(server.node.options, { runWithin });
        using client = await site.client();
        for (let round = 0; round < 3; round++) await times(4, () => client.connect(Bank).do("add", ["warm", 1]));
        await scenario(site, client, requestSizes(client));
        // A node disarms its watchdog, which counts real time, only in the turn after a call.
        await site.sleep(10);
      });
    });
  }
}

siteTest("concurrent calls are batched, and their queries share one quorum poll", async (site, client, sizes) => {
  const bank = client.connect(Bank);
  const balances = await times(64, (at) => bank.do("add", ["a", 1], { idempotencyKey: `key ${at}` }));
  assertEquals(new Set(balances).size, 64);
  assertEquals([sizes.length, Math.max(...sizes) > 20], [4, true]);
  assertEquals(await times(64, (at) => bank.do("add", ["a", 1], { idempotencyKey: `key ${at}` })), balances);
  await times(4, () => bank.ask("all"));
  sizes.length = 0;
  let polls = 0;
  for (const { server: { node: { membership: { polls: own } } } } of site.nodes.values()) {
    const begin = own.begin.bind(own);
    own.begin = (...given) => (polls++, begin(...given));
  }
  assertEquals(await times(64, (at) => bank.ask("balance", at === 0 ? "a" : `${at}`)), [64, ...Array(63).fill(0)]);
  assertEquals([sizes, polls <= 1], [[64], true]);
});

siteTest("a watch gets every value that batched commands write to one item", async (_, client, sizes) => {
  const bank = client.connect(Bank);
  const start = await client.kv.put("start", "");
  assert(start.outcome === "chosen");
  const balances = await times(64, () => bank.do("add", ["a", 1]));
  assert(Math.max(...sizes) > 20);
  const seen: number[] = [];
  for await (const { written } of client.kv.watch("_machine/accounts/a", { from: start.revision })) {
    assertEquals(written.length, 1);
    if (seen.push(Number(written[0]!.text)) === 64 || seen.at(-1) === 64) break;
  }
  assertEquals(seen, balances.toSorted((a, b) => a - b));
});

siteTest("each embedded node answers directly, and sees the latest command", async (site, remote) => {
  for (const name of site.nodes.keys()) {
    using client = await embeddedClient(site, name);
    const sizes = requestSizes(client);
    for (let round = 0; round < 5; round++) {
      const balance = await remote.connect(Bank).do("add", ["a", 1]);
      assertEquals(await client.connect(Bank).ask("balance", "a"), balance);
    }
    assertEquals(sizes, [], name);
  }
});

siteTest("queries leave an embedded node that has no quorum, unless they have a token", async (site, remote) => {
  const name = [...site.nodes.values()].find(({ server }) => !server.node.isMaster)!.server.node.name;
  using client = await embeddedClient(site, name);
  const bank = client.connect(Bank);
  const atLeast = await tokenOf(remote);
  assertEquals(await bank.ask("balance", "a"), 1);
  const batches = directBatches(client);
  site.partition([site.node(name)]);
  await remote.connect(Bank).do("add", ["a", 1]);
  const timed = async (): Promise<number> => {
    const beganMs = performance.now();
    assertEquals(await times(3, () => bank.ask("balance", "a")), [2, 2, 2]);
    return performance.now() - beganMs;
  };
  assert(await timed() < 500);
  assert(await timed() < 50, "later queries do not wait for the node again");
  assertEquals([await bank.ask("balance", "a", { atLeast }), batches.splice(0)], [1, ["local 1"]]);
  site.partition();
  await site.sleep(10_000);
  assertEquals([await bank.ask("balance", "a"), batches], [2, ["linearizable 1"]]);
});

siteTest("an embedded query without a quorum ends at its timeout, as a remote one does", async (site, remote) => {
  using client = await embeddedClient(site, "A");
  site.partition(...[...site.nodes.values()].map((node) => [node]));
  await site.sleep(15_000);
  const ask = (client: PaxosClient) => settled(client.connect(Bank).ask("all", undefined, { timeoutMs: 700 }));
  const beganMs = performance.now();
  const found = await ask(client);
  assert(Math.abs(performance.now() - beganMs - 700) < 50);
  assertEquals([found, found.outcome], [await ask(remote), "unknown"]);
});

siteTest("a partitioned node answers a query only if it has reached the atLeast token", async (site, client) => {
  const bank = client.connect(Bank);
  const old = await tokenOf(client);
  await site.sleep(3000);
  site.partition([site.node("C")]);
  await site.sleep(20_000);
  await bank.do("add", ["a", 1], { node: "A" });
  const recent = bank.token;
  using fresh = await site.client();
  const sources = answerSources(fresh);
  const askC = (atLeast?: string) =>
    settled(fresh.connect(Bank).ask("balance", "a", { node: "C", atLeast, timeoutMs: 2000 }));
  assertEquals([(await askC(old)).answer, sources], [1, ["C local"]]);
  for (const atLeast of [recent, undefined]) assertEquals((await askC(atLeast)).answer, undefined);
  // A batch needs the latest of its tokens.
  for (const tokens of [[old, recent, old], [undefined, undefined, undefined]]) {
    await times(4, () => bank.ask("all"));
    routerOf(client).nodes.preferred = "C";
    const found = await Promise.all(tokens.map((atLeast) => bank.ask("balance", "a", { atLeast })));
    assertEquals(found, [2, 2, 2]);
  }
});

siteTest("a query with an atLeast token is not retried on another node after a refusal", async (_, client) => {
  const bank = client.connect(Bank);
  const atLeast = await tokenOf(client);
  const { exchange } = routerOf(client);
  const start = exchange.start.bind(exchange);
  const asked: string[] = [];
  exchange.start = (node, question, caller) => (asked.push(question.operation), start(node, question, caller));
  assertEquals((await settled(bank.ask("balance", "secret", { atLeast }))).kind, "refusal");
  assertEquals(asked.filter((operation) => operation === "get").length, 1);
});

siteTest("a batch that takes over half of the timeout still answers its queries", async (site, client, sizes) => {
  const bank = client.connect(Bank, { timeoutMs: 120 });
  await times(4, () => bank.ask("all"));
  const { exchange } = routerOf(client);
  const start = exchange.start.bind(exchange);
  exchange.start = async (node, question, caller) => {
    await site.sleep(Math.min(70, caller.deadlineMs - performance.now()));
    start(node, question, caller);
  };
  sizes.length = 0;
  assertEquals(await times(4, (at) => bank.ask("balance", `${at}`)), [0, 0, 0, 0]);
  assertEquals(sizes[0], 4);
});

siteTest("a full batch of commands and its results fit in a datagram between hosts", async (site) => {
  const { connect, listen } = platform;
  let largest = 0;
  // Without TCP, a message of any size goes as a datagram.
  platform.connect = () => Promise.reject(new Deno.errors.ConnectionRefused());
  platform.listen = (address) => {
    const socket = listen(address);
    const send = socket.send.bind(socket);
    socket.send = (bytes, to) => (largest = Math.max(largest, bytes.length), send(bytes, to));
    return socket;
  };
  try {
    using client = await site.client();
    const bank = client.connect(Bank);
    for (let length = 1; length < 40; length++) {
      await times(64, () => bank.do("add", ["a".repeat(length), 1]));
      await times(64, () => bank.do("report", length));
    }
  } finally {
    Object.assign(platform, { connect, listen });
  }
  assert(largest > 1100 && largest <= maxDatagramBytes({ hostname: "10.0.0.1" }), `${largest}`);
});

siteTest("each command takes effect once, although datagrams are lost", async (site, client, sizes) => {
  let count = 0;
  site.network.isCut = () => count++ % 5 === 0;
  const bank = client.connect(Bank);
  const balances: number[] = [];
  for (let round = 0; round < 10; round++) {
    balances.push(...await times(40, () => bank.do("add", ["a", 1], { timeoutMs: 60_000 })));
  }
  assertEquals([new Set(balances).size, Math.max(...balances)], [400, 400]);
  assert(sizes.length < 100);
});

siteTest(
  "without a quorum, the calls of a batch end on time, and batches resume afterwards",
  async (site, client, sizes) => {
    const bank = client.connect(Bank, { timeoutMs: 1000 });
    site.partition([site.node("A")], [site.node("B")]);
    await site.sleep(20_000);
    const beganMs = site.scheduler.nowMs;
    const outcomes = await Promise.all([
      times(5, () => settled(bank.do("add", ["a", 1]))),
      times(5, () => settled(bank.ask("all"))),
    ]);
    assertEquals(new Set(outcomes.flat().map(({ outcome }) => outcome)), new Set(["unknown"] as const));
    assert(site.scheduler.nowMs - beganMs < 1100);
    site.partition();
    await site.until(
      "batches resume",
      async () => (await times(5, (at) => settled(bank.ask("rows", at))), sizes.at(-1) === 5),
    );
  },
);
