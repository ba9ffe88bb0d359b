// Long-running clients against real servers in virtual time.
import { LeaseError, PaxosClient, type WatchEvent, WatchRefusedError } from "../../../src/client/client.ts";
import { withinOneCluster } from "../../../src/client/calls/update.ts";
import { MAX_SKIP_TO } from "../../../src/protocol/instance_numbers.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { CLUSTER, Site } from "../../operator/site.ts";
import { Volume } from "../../operator/volume.ts";
import { longTest } from "../../permissions.ts";

type Scenario = (site: Site, client: PaxosClient) => Promise<void>;

function siteTest(name: string, scenario: Scenario): void {
  Deno.test(name, onSite(scenario));
}

function onSite(scenario: Scenario): () => Promise<void> {
  return async () => {
    using site = new Site({ seed: 1 });
    await site.run(async () => {
      await site.bootstrap();
      using client = await site.client();
      await scenario(site, client);
    });
  };
}

/** Collects the events of a watch in the background. */
async function watched(site: Site, client: PaxosClient, key: string): Promise<WatchEvent[]> {
  const events: WatchEvent[] = [];
  (async () => {
    for await (const event of client.watch({ key })) events.push(event);
  })().catch(site.fail);
  await site.sleep(500);
  return events;
}

const summary = (events: readonly WatchEvent[]) =>
  events.map((event) => event.kind === "update" ? event.value : `gap from ${event.from}`);

async function write(site: Site, key: string, value: string): Promise<number> {
  using client = await site.client();
  const written = await client.propose(value, { key });
  assert(written.outcome === "chosen", JSON.stringify(written));
  return written.instanceNumber;
}

async function recreate(site: Site): Promise<void> {
  for (const node of site.nodes.values()) await site.stop(node, "kill");
  await site.bootstrap();
}

siteTest("a new client writes beside a healthy majority although its first node is cut off", async (site) => {
  site.partition([site.node("A")]);
  // The majority evicts sessions that are younger than any that A can open.
  for (let round = 0; round < 10; round++) {
    using other = await site.client();
    await Promise.all(Array.from({ length: 64 }, () => other.propose("x", { node: "B" })));
  }
  await site.sleep(31_000);
  await write(site, "", "y");
  assert(site.node("B").server.node.save().snapshot.watermark >= site.node("A").server.node.instanceNumber);
  using fresh = await site.client();
  for (let count = 0; count < 5; count++) assertEquals((await fresh.propose("z")).outcome, "chosen");
});

siteTest("a write without any quorum still waits for one, and ends as unknown", async (site, client) => {
  await site.stopAll(["B", "C"]);
  await site.sleep(5000);
  assertEquals((await client.propose("x")).outcome, "unknown");
  const waiting = client.propose("y");
  await site.sleep(2000);
  await site.start("B");
  assertEquals((await waiting).outcome, "chosen");
});

siteTest("a watch and a lease follow members that move one by one, without a configuration file", async (site) => {
  using client = await PaxosClient.open({ cluster: CLUSTER, nodes: site.config.nodes });
  const events = await watched(site, client, "primary");
  const lease = await client.acquire("web");
  for (const name of site.names) {
    await site.stop(site.node(name), "kill");
    site.config.nodes = { ...site.config.nodes, [name]: site.newAddress() };
    await site.start(name, new Volume());
    await site.healthy();
    await site.sleep(3000);
  }
  await write(site, "primary", "db-2");
  await site.until("the watch sees the write", () => summary(events).at(-1) === "db-2", 5000);
  assert(!lease.signal.aborted);
  assert(!summary(events).includes("gap from 0"));
});

siteTest("a client reads its configuration again when all members move at once", async (site, client) => {
  await client.propose("before");
  await site.stopAll();
  site.config.nodes = Object.fromEntries(site.names.map((name) => [name, site.newAddress()]));
  for (const name of site.names) await site.start(name);
  await site.healthy();
  assertEquals((await client.propose("after")).outcome, "chosen");
});

siteTest("a watch reports one gap and continues when the cluster is re-created", async (site, client) => {
  for (let count = 0; count < 20; count++) await client.propose("old", { key: "primary" });
  const events = await watched(site, client, "primary");
  const oldId = client.clusterId;
  await recreate(site);
  await site.until("the gap", () => events.length > 0, 10_000);
  await write(site, "primary", "new");
  await site.sleep(1000);
  assertEquals(summary(events), ["gap from 0", "new"]);
  assert(oldId !== undefined && client.clusterId !== oldId);
});

siteTest("a watch is not disturbed by a restart of all nodes", async (site, client) => {
  await client.propose("old", { key: "primary" });
  const events = await watched(site, client, "primary");
  await site.stopAll();
  await site.sleep(60_000);
  for (const name of site.names) await site.start(name);
  await site.healthy();
  await write(site, "primary", "new");
  await site.until("the update", () => events.length > 0, 35_000);
  assertEquals(summary(events), ["new"]);
});

siteTest(
  "a condition on an instance of the old cluster fails, although the new one reuses the number",
  async (site, client) => {
    await client.advance(MAX_SKIP_TO);
    const expectInstance = await write(site, "lock", "mine");
    using other = await site.client();
    using transacting = await site.client();
    const before = await transacting.kv.get("lock");
    assert(before.outcome === "value");
    const calls = withinOneCluster(other);
    await Promise.all([client.get(), calls.get({ key: "lock" })]);
    await recreate(site);
    using admin = await site.client();
    await admin.advance(MAX_SKIP_TO);
    assertEquals(await write(site, "lock", "theirs"), expectInstance);
    // One client learns of the new cluster during the write, and the other one before it.
    assert((await client.propose("stolen", { key: "lock", expectInstance })).outcome !== "chosen");
    assert((await transacting.kv.put("lock", "stolen", { ifRevision: before.entry!.revision })).outcome !== "chosen");
    assertEquals((await other.get()).outcome, "value");
    assertEquals((await calls.propose("stolen", { key: "lock", expectInstance })).outcome, "not_chosen");
    const found = await client.get({ key: "lock" });
    assertEquals(found.outcome === "value" && found.value, "theirs");
  },
);

for (const stopped of [["B", "C"], ["A", "B", "C"]]) {
  longTest(
    `watches and lease calls continue after 20 minutes without ${stopped.join(", ")}`,
    onSite(async (site, client) => {
      const events = await watched(site, client, "primary");
      const changes = client.kv.watch("primary");
      await changes.next();
      await site.stopAll(stopped);
      const waiting = Promise.all([client.acquire("x"), client.terms("y").next(), client.kv.watch("z").next()]);
      const changed = changes.next();
      await Promise.race([site.sleep(1_200_000), waiting, changed]);
      for (const name of stopped) await site.start(name);
      const [lease, term, listing] = await waiting;
      assert(!lease.signal.aborted && term.value?.signal.aborted === false && !listing.done);
      await write(site, "primary", "new");
      assertEquals((await changed).value?.written.map(({ text }) => text), ["new"]);
      await site.until("the update", () => summary(events).includes("new"), 35_000);
      assertEquals(summary(events), ["new"]);
    }),
  );
}

siteTest("watches and lease calls fail after maxOutageMs, and shorter outages do not add up", async (site) => {
  using client = await site.client({ maxOutageMs: 60_000 });
  using holder = await site.client();
  await holder.acquire("x", { ttlMs: 3_600_000 });
  let startMs = Infinity;
  const fails = async (call: () => Promise<unknown>, type: typeof LeaseError) => {
    assertMatch((await assertRejects(call, type)).message, /no node with a quorum has answered for 6\d s; check/);
    const seconds = (performance.now() - startMs) / 1000;
    assert(seconds >= 60 && seconds < 80, `${seconds} s`);
  };
  const changes = client.kv.watch("idle");
  await changes.next();
  const failures = Promise.all([
    fails(() => client.watch().next(), WatchRefusedError),
    fails(() => changes.next(), WatchRefusedError),
    fails(() => client.acquire("x", { ttlMs: 3_600_000 }), LeaseError),
    fails(() => client.terms("x", { ttlMs: 3_600_000 }).next(), LeaseError),
  ]).catch(site.fail);
  await site.stopAll(["B", "C"]);
  await site.sleep(50_000);
  await site.start("B");
  await site.sleep(20_000);
  await site.stopAll(["B"]);
  startMs = performance.now();
  await Promise.all([failures, fails(() => client.kv.watch("x").next(), WatchRefusedError)]);
});

siteTest("with maxOutageMs, an idle watch fails only on a node that is cut off", async (site) => {
  using client = await site.client({ maxOutageMs: 30_000 });
  const events = await watched(site, client, "idle");
  site.partition([site.node("A")]);
  await assertRejects(() => client.watch({ node: "A" }).next(), WatchRefusedError);
  await site.sleep(60_000);
  await write(site, "idle", "at last");
  await site.sleep(1000);
  assertEquals(summary(events), ["at last"]);
});

siteTest("with maxOutageMs, a watch still ends with its signal and with close", async (site) => {
  using client = await site.client({ maxOutageMs: 30_000 });
  const end = new AbortController();
  const cancelled = client.watch({ signal: end.signal }).next();
  const closed = client.watch().next();
  await site.sleep(1000);
  end.abort();
  assert((await cancelled).done);
  client.close();
  assert((await closed).done);
  for (const maxOutageMs of [0, -1, NaN]) await assertRejects(() => site.client({ maxOutageMs }), RangeError);
});
