// A client repeats a query only if it seems lost. Real servers, in virtual time.
import { SocketTransport } from "../../../src/client/transport/socket_transport.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { type Cost, QuerySite, Tally } from "../query_site.ts";

type Ask = (name: "count" | "page", cost?: Cost, options?: { node: string }) => Promise<void>;

function siteTest(name: string, scenario: (site: QuerySite, ask: Ask) => Promise<void>): void {
  systemTest(name, async () => {
    using site = new QuerySite();
    site.network.latencyMs = () => 0.5;
    await site.run(async () => {
      await site.bootstrap();
      using client = await site.client();
      let id = 0;
      const ask: Ask = async (name, cost, options) =>
        void await client.connect(Tally).ask(name, { ...cost, id: ++id }, { ...options });
      await ask("count");
      site.runs = [];
      await scenario(site, ask);
    });
  });
}

siteTest("a query that has been slow before runs once, also between quick ones", async (site, ask) => {
  await ask("page", { ms: 300 });
  for (let round = 0; round < 3; round++) {
    await site.sleep(500);
    await ask("count");
    site.runs = [];
    await ask("page", { ms: 300 });
    assertEquals(site.runs, ["A"]);
  }
});

siteTest("quick queries that queue at a node run once each", async (site, ask) => {
  await Promise.all(Array.from({ length: 64 }, () => ask("page", { ms: 5 })));
  await site.sleep(500);
  assertEquals(site.runs.length, 64);
});

siteTest("slow queries that queue at a node run once each", async (site, ask) => {
  for (let call = 0; call < 3; call++) await ask("page", { ms: 300 });
  await site.sleep(500);
  site.runs = [];
  await Promise.all(Array.from({ length: 6 }, () => ask("page", { ms: 300 })));
  await site.sleep(2000);
  assertEquals(site.runs, Array(6).fill("A"));
});

siteTest("a query whose answer needs TCP runs twice the first time, and once afterwards", async (site, ask) => {
  for (let call = 0; call < 5; call++) await ask("page", { length: 70_000 });
  assertEquals(site.runs.length, 6);
});

/** Returns a function that tells how many answers have come by datagram since. */
function countDatagrams(site: QuerySite): () => number {
  const { learnRoute } = SocketTransport.prototype;
  let datagrams = 0;
  site.scheduler.replace(SocketTransport.prototype, {
    learnRoute(this: SocketTransport, ...[pending, from, isConnected, isLarge]: Parameters<typeof learnRoute>) {
      if (!isConnected) datagrams++;
      learnRoute.call(this, pending, from, isConnected, isLarge);
    },
  });
  return () => datagrams;
}

siteTest("answers that would overflow the socket's buffer together come over TCP", async (site, ask) => {
  // Calls for a named node are not batched.
  const pages = (count: number) =>
    Promise.all(Array.from({ length: count }, () => ask("page", { length: 5000 }, { node: "A" })));
  for (const count of [1, 20]) await pages(count);
  await site.sleep(100);
  const datagrams = countDatagrams(site);
  site.runs = [];
  await pages(64);
  assertEquals(datagrams(), 12);
  assertEquals(site.runs.length, 64);
});

siteTest("values that would overflow the socket's buffer together come over TCP too", async (site) => {
  using client = await site.client();
  await client.kv.put("k", "x".repeat(5000));
  const datagrams = countDatagrams(site);
  const reads: (() => Promise<unknown>)[] = [() => client.kv.get("k"), () => client.get({ key: "k" })];
  for (const get of reads) {
    for (const length of [1, 20]) await Promise.all(Array.from({ length }, get));
    await site.sleep(100);
    const before = datagrams();
    await Promise.all(Array.from({ length: 64 }, get));
    assertEquals(datagrams() - before, 12);
  }
});

siteTest("a stuck TCP connection delays only one query", async (site, ask) => {
  await ask("page", { length: 70_000 });
  // TCP takes much longer than the client to retransmit.
  site.network.isCut = (from) => from === site.scheduler.main.host;
  site.sleep(2).then(() => site.partition());
  assert(await site.time(() => ask("count")) >= 50);
  assert(await site.time(() => ask("count")) < 10);
});

siteTest("a lost query is resent promptly, despite earlier losses and a slow query", async (site, ask) => {
  await ask("page", { ms: 300 });
  await site.sleep(500);
  for (let round = 0; round < 3; round++) {
    site.network.loss = 1;
    site.sleep(1).then(() => site.network.loss = 0);
    const tookMs = await site.time(() => ask("count"));
    assert(tookMs >= 50 && tookMs < 70, `${tookMs} ms`);
  }
});

for (const [ms, limitMs] of [[0, 120], [300, 900]] as const) {
  siteTest(`a query of ${ms} ms is answered within ${limitMs} ms if its node is cut off`, async (site, ask) => {
    for (let call = 0; call < 2; call++) await ask("page", { ms }).then(() => site.sleep(500));
    site.partition([site.node("A")]);
    const tookMs = await site.time(() => ask("page", { ms }));
    assert(tookMs < limitMs, `${tookMs} ms`);
  });
}

for (const isMaster of [false, true]) {
  systemTest(`a new client's slow query runs once, ${isMaster ? "with" : "without"} a master`, async () => {
    using site = new QuerySite(1, isMaster);
    await site.run(async () => {
      await site.bootstrap();
      // A master runs a query at once, until it has found it to be heavy.
      for (const isCounted of [!isMaster, true, true]) {
        const master = site.names.find((name) => site.node(name).server.node.isMaster);
        using client = await site.client();
        await client.get({ key: "absent", node: master ?? "A" });
        site.runs = [];
        await client.connect(Tally).ask("page", { ms: 300 });
        await site.sleep(2000);
        if (isCounted) assertEquals(site.runs.length, 1);
      }
    });
  });
}

siteTest("a query that takes half of its timeout survives the death of its node", async (site, ask) => {
  for (let call = 0; call < 12; call++) await ask("page", { ms: 2600 }).then(() => site.sleep(6000));
  site.runs = [];
  await ask("count");
  await site.stop(site.node(site.runs[0]!), "kill");
  await ask("page", { ms: 2600 });
});

siteTest("an outage does not make a quick query count as slow", async (site, ask) => {
  site.partition([site.node("A")], [site.node("B")]);
  const calls = Array.from({ length: 30 }, (_, call) => site.sleep(20 * call).then(() => ask("count")));
  await site.sleep(2200);
  site.partition();
  await Promise.all([...calls, site.sleep(5000)]);
  await ask("count");
  await site.stop(site.node(site.runs.at(-1)!), "kill");
  const tookMs = await site.time(() => ask("count"));
  assert(tookMs < 1000, `${tookMs} ms`);
});
