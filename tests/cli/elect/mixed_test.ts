// Hosts that share a key, but not their TTL or their command.
import { electedToJson } from "../../../src/cli/jobs/format.ts";
import { awaitRenewals, findElected } from "../../../src/cli/jobs/survey.ts";
import { LeaseError } from "../../../src/client/client.ts";
import { DISPLACED } from "../../../src/client/leases/election.ts";
import { ELECTION_FLAGS, HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Hosts } from "./hosts.ts";

async function start() {
  const hosts = await Hosts.create();
  await hosts.advance(3000);
  const run = <T>(promise: Promise<T>): Promise<T> => hosts.runtime.run(promise);
  const client = await run(hosts.servers.client());
  return Object.assign(hosts, { run, client, started: () => hosts.runs.map(({ host }) => host) });
}

systemTest("a service waits for a dead holder's longer TTL, also the default one, and says why", async () => {
  for (const ttlMs of [10_000, 30_000]) {
    await using hosts = await start();
    const holder = await hosts.service("a", {}, { ttlMs });
    await hosts.advance(1000);
    holder.die();
    const standby = await hosts.service("b", {}, { ttlMs: 3000 });
    await hosts.advance(ttlMs - 100);
    assertEquals(hosts.started(), ["a"]);
    if (ttlMs > 10_000) assertMatch(standby.infos.at(-1)!, /its TTL of 30 s.*--delete/);
    await hosts.advance(1000);
    assertEquals(hosts.started(), ["a", "b"]);
  }
});

systemTest("an older contender with the default TTL spares a live holder, and a displaced holder says so", async () => {
  await using hosts = await start();
  const holder = await hosts.service("a", {}, { ttlMs: 60_000 });
  await hosts.advance(1000);
  await hosts.older("b", {}, null);
  await hosts.advance(25_000);
  assertEquals(hosts.started(), ["a"]);
  await hosts.older("c", {}, null, 2000);
  await hosts.advance(10_000);
  assert(holder.infos.includes(DISPLACED));
});

systemTest("a service with a long TTL stops promptly while its renewal hangs", async () => {
  await using hosts = await start();
  const holder = await hosts.service("a", {}, { ttlMs: 3_600_000 });
  await hosts.advance(1000);
  await hosts.stopNodes("A", "B", "C");
  await hosts.advance(5000);
  holder.candidacy.interrupt("SIGTERM");
  await hosts.advance(11_000);
  assertEquals(holder.code, 0);
});

systemTest("acquire honours a longer TTL in a full store, keeps value and flags, and leaks no key lease", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  await run(client.kv.put("data", "x".repeat(2000)));
  await run(client.setQuota(1000));
  const other = await run(hosts.servers.client());
  await run(other.acquire("it", { ttlMs: 20_000, value: "a" }));
  await hosts.advance(4000);
  other.close();
  const found = await run(client.kv.get("it"));
  assert(found.outcome === "value");
  assertEquals([found.entry?.text, found.entry?.flags], ["a", ELECTION_FLAGS]);
  await assertRejects(() => run(client.acquire("it", { ttlMs: 3000, timeoutMs: 19_000 })), LeaseError, "20000 ms");
  await run((await run(client.acquire("it", { ttlMs: 3000, timeoutMs: 2000 }))).release());
  const left = await run(client.kv.leases());
  assertEquals(left.outcome === "value" && left.leases, []);
});

systemTest("a claim has its TTL even if the key is released between its transaction and its plain write", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  const [key, claim] = ["it", { ttlMs: 60_000 }];
  await run(client.propose("other", { key }));
  const writes = new HolderWrites({
    kv: client.kv,
    get: (options) => client.get(options),
    propose: (value, options) => client.propose(null, { key }).then(() => client.propose(value, options)),
  });
  await run(writes.propose("me", { key, expect: null, claim }));
  assertEquals((await run(writes.get({ key }))).claim, claim);
});

systemTest("a job's default wait outlasts a dead holder's longer TTL, and a given one ends with 124", async () => {
  await using hosts = await start();
  const holder = await hosts.job("a", {}, { ttlMs: 30_000 });
  await hosts.advance(1000);
  holder.die();
  const short = { ttlMs: 6000, renewMs: 2000, waitMs: 12_000 };
  const given = await hosts.job("b", {}, short);
  await hosts.job("c", {}, { ...short, stretchesWait: true });
  await hosts.advance(29_900);
  assertEquals([hosts.started(), given.code], [["a"], 124]);
  assertMatch(given.warnings.at(-1)!, /its TTL of 30 s.*--delete/);
  await hosts.advance(2000);
  assertEquals(hosts.started(), ["a", "c"]);
});

systemTest(
  "a different job is skipped with a warning during and after a run, and the same job in silence",
  async () => {
    await using hosts = await start();
    await hosts.job("a", { tookMs: 5000 });
    await hosts.advance(1000);
    for (const variants of [[{}, { waitMs: 0 }, { retries: false }], [{}]]) {
      const skipped = [];
      for (const options of variants) {
        skipped.push([await hosts.job("b", {}, options), await hosts.job("b", {}, { ...options, identity: "report" })]);
      }
      await hosts.advance(10_000);
      for (const [same, other] of skipped) {
        assertEquals([same!.code, same!.warnings, other!.code], [0, [], 0]);
        assertMatch(other!.warnings.join("\n"), /^the command was skipped.*its own --key.*$/);
      }
    }
    assertEquals(hosts.started(), ["a"]);
  },
);

systemTest("a listing tells a live holder from a dead one, and shows the failure of a --no-retry job", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  const list = async () => {
    const found = await run(findElected(client, {}, () => {}));
    const { holder, state, result, exit_code } = electedToJson(
      (await run(awaitRenewals(client, found, 5000, {}, () => {})))[0]!,
    );
    return [holder, state, result, exit_code];
  };
  await run((await hosts.job("a", { tookMs: 100, code: 3 }, { retries: false })).left);
  assertEquals(await list(), ["a", "idle", "failed", 3]);
  const holder = await hosts.job("b", {}, { onceMs: 1000 });
  await hosts.advance(1000);
  assertEquals(await list(), ["b", "running", null, null]);
  holder.die();
  assertEquals(await list(), ["b", "silent", null, null]);
});
