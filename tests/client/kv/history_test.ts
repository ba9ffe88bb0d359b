// `readHistory` against real servers in virtual time.
import type { KvWriteOutcome, PaxosClient } from "../../../src/client/client.ts";
import { type HistoryOptions, readHistory } from "../../../src/client/kv/history.ts";
import { revisionAt } from "../../../src/store/steps.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { Site } from "../../operator/site.ts";

function siteTest(name: string, scenario: (site: Site, client: PaxosClient) => Promise<void>, size = 3): void {
  Deno.test(name, async () => {
    using site = new Site({ seed: 1, size });
    await site.run(async () => {
      await site.bootstrap();
      await site.sleep(3000);
      using client = await site.client();
      await scenario(site, client);
    });
  });
}

async function chosen(write: Promise<KvWriteOutcome>): Promise<number> {
  const written = await write;
  assert(written.outcome === "chosen", JSON.stringify(written));
  return written.revision;
}

/** `values` has the first character of each version of the key `k`, or `-` for a deletion. */
async function read(client: PaxosClient, options: Partial<HistoryOptions> = {}) {
  const found = await readHistory(client, "k", { limit: 100, timeoutMs: 5000, ...options });
  if (found.outcome !== "value") throw new Error(JSON.stringify(found));
  return { ...found, values: found.versions.map((one) => "deleted" in one ? "-" : one.text![0]).join("") };
}

function logOf(site: Site, name: string) {
  return site.node(name).server.node.state.store!.history;
}

siteTest("a history has one version per transaction, newest first, and continues in pages", async (_, client) => {
  const first = await chosen(client.kv.put("k", "1"));
  await client.kv.put("k2", "other");
  await client.kv.delete("k", { prefix: true });
  await client.kv.txn([..."23"].map((value) => ({ op: "set", key: "k", value })));
  const all = await read(client, { limit: 3 });
  const page = await read(client, { limit: 2 });
  const rest = await read(client, { before: page.versions[1]!.revision });
  assertEquals([all, page, rest].map(({ values, more }) => `${values} ${more}`), ["3-1 false", "3- true", "1 false"]);
  assert(all.since < first);
});

siteTest("history and watch errors use the longest history of any reachable node", async (site, client) => {
  const revisions = [];
  for (const [value, trimmed] of ["", "C", "B", "A"].entries()) {
    revisions.push(await chosen(client.kv.put("k", String(value))));
    await site.sleep(500);
    if (trimmed !== "") logOf(site, trimmed).trim(0);
  }
  const { values, since } = await read(client);
  assertEquals([values, since], ["321", revisions[1]! - 1]);
  for (const from of [1, 2 ** 50]) {
    await assertRejects(() => client.kv.watch("k", { from }).next(), Error, `can be read after revision ${since}.`);
  }
  site.partition([site.node("C")]);
  for (const value of "45") await chosen(client.kv.put("k", value));
  assertEquals((await read(client)).values, "54321");
  await site.stop(site.node("C"), "power");
  const without = await read(client);
  assertEquals([without.values, without.since], ["5432", revisions[2]! - 1]);
});

siteTest("a history has the current value even if the log does not", async (site, client) => {
  const revision = await chosen(client.kv.put("k", "1"));
  await client.kv.put("other", "");
  await site.sleep(500);
  for (const name of site.names) logOf(site, name).trim(0);
  const { values, since, more } = await read(client);
  assertEquals([values, since > revision, more], ["1", true, false]);
});

siteTest("a key's history spans restores, but is complete only since the last one", async (_, client) => {
  const first = (await client.status("A"))!.nodeInstanceNumber;
  for (const round of [1, 2, 3]) {
    await client.kv.put("k", String(round));
    await client.advance(first + 1000 * round);
  }
  const { values, since } = await read(client);
  assertEquals([values, since], ["321", revisionAt(first + 3000) - 1]);
});

siteTest("a history read finishes although the log is trimmed before each request", async (site, client) => {
  for (let count = 0; count < 60; count++) await client.kv.put("k", "v");
  const logs = site.names.map((name) => logOf(site, name));
  const changes = client.changes.bind(client);
  client.changes = (options) => (logs.forEach((log) => log.trim(log.weightSince(0) - 1)), changes(options));
  const { versions, since } = await read(client);
  assert(versions.length > 40, `${versions.length} versions`);
  assertEquals(versions.at(-1)!.revision, since + 1);
});

siteTest("a history of large values keeps the newest 5 MB", async (_, client) => {
  for (const value of "123") await chosen(client.kv.put("k", value.repeat(1_700_000)));
  const { values, more } = await read(client);
  assertEquals(values, "32");
  assertEquals(more, true);
}, 2);
