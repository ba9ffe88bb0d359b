// Hosts that share a key, but not their TTL or their command.
import { electedToJson } from "../../../src/client/jobs/elected.ts";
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
    if (ttlMs > 10_000) assertMatch(standby.infos.at(-1)!, /TTL of 30 s.*--delete.* --expect-instance \d+$/);
    await hosts.advance(1000);
    assertEquals(hosts.started(), ["a", "b"]);
  }
});

systemTest("a contender with the default TTL spares a live holder, and a displaced holder says so", async () => {
  await using hosts = await start();
  const holder = await hosts.service("a", {}, { ttlMs: 60_000 });
  await hosts.advance(1000);
  await hosts.service("b");
  await hosts.advance(25_000);
  assertEquals(hosts.started(), ["a"]);
  await hosts.run(hosts.client.propose("by hand", { key: "it" }));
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
  const key = "it";
  const claim = { ttlMs: 60_000 };
  await run(client.propose("other", { key }));
  const writes = new HolderWrites({
    kv: client.kv,
    get: (options) => client.get(options),
    propose: (value, options) => client.propose(null, { key }).then(() => client.propose(value, options)),
  });
  await run(writes.propose("me", { key, expect: null, claim }));
  assertEquals((await run(writes.get({ key }))).claim, claim);
});

systemTest("a job's default wait outlasts a dead holder's longer TTL", async () => {
  await using hosts = await start();
  const holder = await hosts.job("a", {}, { ttlMs: 30_000 });
  await hosts.advance(1000);
  holder.die();
  const short = { ttlMs: 6000, waitMs: 12_000 };
  await hosts.job("c", {}, { ...short, stretchesWait: true });
  await hosts.advance(29_900);
  assertEquals(hosts.started(), ["a"]);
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
        assertMatch(other!.warnings.at(-1)!, /^warning: the command was skipped.*its own --key.*$/);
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
  // The next run is due only after the window of the last.
  await hosts.advance(10_000);
  const holder = await hosts.job("b", {}, { onceMs: 1000 });
  await hosts.advance(1000);
  assertEquals(await list(), ["b", "running", null, null]);
  holder.die();
  assertEquals(await list(), ["b", "silent", null, null]);
});

for (const kind of ["job", "service"] as const) {
  systemTest(`a ${kind} whose --wait is below a dead holder's TTL frees the key for the next invocation`, async () => {
    await using hosts = await start();
    const holder = await hosts[kind]("a", {}, { ttlMs: 20_000 });
    await hosts.advance(2000);
    holder.die();
    const short = { ttlMs: 4000, waitMs: 8000, onceMs: 1000 };
    const late = [await hosts[kind]("b", {}, short), await hosts[kind]("c", {}, short)];
    await hosts.advance(19_900);
    assertEquals(late.map(({ code }) => code), [null, null]);
    await hosts.advance(2000);
    assertEquals([hosts.started(), late.map(({ code }) => code)], [["a"], [124, 124]]);
    assertMatch(late.flatMap(({ warnings }) => warnings).join(), /a may have died.*Freeing the key/);
    await hosts[kind]("d", {}, short);
    await hosts.advance(1000);
    assertEquals(hosts.started(), ["a", "d"]);
  });
}

systemTest("a job that gives up warns of a silent holder or an old record, but not of a live holder", async () => {
  await using hosts = await start();
  const holder = await hosts.job("a");
  await hosts.advance(10_000);
  const warningsAfter = async (waitMs: number) => {
    const job = await hosts.job("b", {}, { waitMs, onceMs: 1000 });
    assertEquals(await hosts.run(job.left), 124);
    return job.warnings.join();
  };
  assertEquals(await warningsAfter(8000), "");
  holder.die();
  assertMatch(await warningsAfter(8000), /a has stopped renewing/);
  await hosts.advance(120_000);
  assertMatch(await warningsAfter(0), /a has stopped renewing/);
});

systemTest("a standby blames the holder neither for an outage nor in an ordinary failover", async () => {
  await using hosts = await start();
  const holder = await hosts.service("a", {}, { ttlMs: 60_000 });
  await hosts.advance(1000);
  const second = await hosts.service("b");
  await hosts.advance(1000);
  holder.cutOff();
  await hosts.stopNodes("B", "C");
  await hosts.advance(14_000);
  await hosts.startNodes("B", "C");
  await hosts.advance(4000);
  await hosts.run(hosts.client.propose(null, { key: "it" }));
  await hosts.advance(2000);
  second.die();
  const third = await hosts.service("c");
  await hosts.advance(11_000);
  assertEquals(hosts.started(), ["a", "b", "c"]);
  assertEquals([...second.infos, ...third.infos].filter((line) => /renew/.test(line)), []);
});

systemTest("revoking a key lease neither shortens a standby's wait nor counts as a renewal", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  const holder = await hosts.service("a", {}, { ttlMs: 30_000 });
  await hosts.advance(1000);
  await hosts.service("b");
  await hosts.advance(1000);
  holder.cutOff();
  const found = await run(findElected(client, {}, () => {}));
  await run(client.kv.txn([{ op: "revoke", lease: found[0]!.item.lease! }]));
  assertEquals((await run(awaitRenewals(client, found, 5000, {}, () => {})))[0]!.state, "silent");
  await hosts.advance(27_000);
  assert(hosts.runs[1]!.startMs > hosts.runs[0]!.endMs);
});

systemTest(
  "acquire renews its key and its expiring key lease at a third of the TTL, and is not called silent",
  async () => {
    await using hosts = await start();
    const { client, run } = hosts;
    const held = await run(client.acquire("it", { ttlMs: 60_000 }));
    const standby = await hosts.service("b");
    const found = await run(findElected(client, {}, () => {}));
    assertEquals((await run(awaitRenewals(client, found, 5000, {}, () => {})))[0]!.state, "claimed");
    for (const [ms, isRenewed] of [[19_000, false], [2000, true]] as const) {
      await hosts.advance(ms);
      const listed = await run(client.kv.leases());
      assert(listed.outcome === "value");
      const { ttlMs, revision, createRevision } = listed.leases[0]!;
      assertEquals([ttlMs, revision > createRevision], [3_660_000, isRenewed]);
    }
    assertEquals(standby.infos.filter((line) => /renew/.test(line)), []);
    await run(held.release());
  },
);

systemTest("a job runs after a stored record without a due time, and waits a TTL if that says running", async () => {
  for (const [state, waitsMs] of [["over", 0], ["done", 0], ["failed", 0], ["running", 10_000]] as const) {
    await using hosts = await start();
    await hosts.run(hosts.client.propose(`${state} 10 b`, { key: "it" }));
    const beganMs = hosts.runtime.nowMs;
    assertEquals(await hosts.run((await hosts.job("a", { tookMs: 100 }, { ttlMs: 10_000 })).left), 0);
    const waitedMs = hosts.runs[0]!.startMs - beganMs;
    assert(waitedMs >= waitsMs && waitedMs < waitsMs + 2000, `${state}: ${waitedMs} ms`);
  }
});

systemTest("a job is skipped after a stored record of its run that says done, and has no flags", async () => {
  await using hosts = await start();
  await hosts.run(hosts.client.propose("done 10 b 2026-01-31T00:00:00Z 5f3a91c2", { key: "it" }));
  const skipped = await hosts.job("a");
  assertEquals([await hosts.run(skipped.left), skipped.warnings, hosts.started()], [0, [], []]);
});

systemTest(
  "a different job warns as soon as it waits or retries",
  async () => {
    await using hosts = await start();
    const { run } = hosts;
    await hosts.job("a", { tookMs: 5000, code: 1 });
    await hosts.advance(1000);
    const waiting = await hosts.job("b", { tookMs: 100, code: 1 }, { identity: "report" });
    await hosts.advance(3000);
    assertMatch(waiting.warnings.join("\n"), /^warning: the command must wait.*$/);
    await run(waiting.left);
    const retrying = await hosts.job("c", { tookMs: 100 }, { identity: "cleanup" });
    await run(retrying.left);
    assertMatch(retrying.warnings.join("\n"), /^warning: the command counts as a retry.*$/);
  },
);

systemTest("a job and a service on one key warn once each, but a label on the same command is silent", async () => {
  await using hosts = await start();
  await hosts.run((await hosts.job("a", { tookMs: 100 }, { identity: "command" })).left);
  const labelled = await hosts.job("b", {}, { identity: "label", unlabelled: "command" });
  assertEquals([await hosts.run(labelled.left), labelled.warnings], [0, []]);
  const service = await hosts.service("c", {}, { key: "it" });
  await hosts.advance(12_000);
  assertMatch(service.warnings.join("\n"), /^warning: the key it belongs to a job.*--once.*$/);
  assertEquals(service.infos[0], "candidate: a job on a holds the lease");
  const job = await hosts.job("d");
  await hosts.advance(5000);
  assertMatch(job.warnings.join("\n"), /^warning: .* belongs to a service.*"c".*$/);
});
