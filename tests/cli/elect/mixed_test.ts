// Hosts that share a key, but not their TTL or their command.
import { electedToJson } from "../../../src/client/jobs/elected.ts";
import { awaitRenewals, findElected } from "../../../src/cli/jobs/survey.ts";
import { LeaseError } from "../../../src/client/client.ts";
import { DISPLACED } from "../../../src/client/leases/election.ts";
import { HolderWrites } from "../../../src/client/leases/holder_writes.ts";
import { ELECTION_FLAGS, isElectionFlags } from "../../../src/store/rows/row.ts";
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

systemTest("a standby service waits for a dead holder's longer TTL, and logs why if it is unusually long", async () => {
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

systemTest("a contender with the default TTL does not evict a live holder, and an evicted holder logs it", async () => {
  await using hosts = await start();
  const holder = await hosts.service("a", {}, { ttlMs: 60_000 });
  await hosts.advance(1000);
  await hosts.service("b");
  await hosts.advance(25_000);
  assertEquals(hosts.started(), ["a"]);
  await hosts.run(hosts.client.propose(null, { key: "it" }));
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

systemTest("a claim fails if its TTL needs a lease and the table of leases is full", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  for (let count = 0, size = 64; size >= 1;) {
    const steps = Array.from({ length: size }, () => ({ op: "grant", lease: `${count++}`.padEnd(40, "x") } as const));
    if ((await run(client.kv.txn(steps))).outcome !== "chosen") size = Math.floor(size / 2);
  }
  await assertRejects(() => run(client.acquire("it", { ttlMs: 60_000 })), LeaseError, "all leases together");
  const service = await hosts.service("a", {}, { ttlMs: 60_000, waitMs: 3000 });
  assertEquals([await run(service.left), hosts.started()], [124, []]);
  assertEquals(await run(client.get({ key: "it" })).then((found) => found.outcome === "value" && found.value), null);
});

for (const kind of ["job", "service"] as const) {
  systemTest(`a ${kind} starts in a full store, and its key keeps the election flags while it runs`, async () => {
    await using hosts = await start();
    const { client, run } = hosts;
    await run(client.kv.put("data", "x".repeat(2000)));
    await run(client.setQuota(1000));
    await hosts[kind]("a");
    await hosts.advance(120_000);
    const found = await run(client.kv.get("it"));
    assert(found.outcome === "value" && isElectionFlags(found.entry?.flags));
    assertEquals(hosts.runs.map(({ endMs }) => endMs), [Infinity]);
  });

  systemTest(`no write replaces the key of a running ${kind}, but a deletion evicts it`, async () => {
    await using hosts = await start();
    const { client, client: { kv }, run } = hosts;
    await hosts[kind]("a", {}, { ttlMs: 10_000 });
    await hosts.advance(1000);
    await run(kv.txn([{ op: "grant", lease: "session" }]));
    const writes = [
      () => client.propose("data", { key: "it" }),
      () => kv.put("it", "data"),
      () => kv.put("it", "data", { ifExists: true, ttlMs: 60_000 }),
      () => kv.txn([{ op: "set", key: "it", value: "data", lease: "session", acquire: true }]),
    ];
    const codes = [];
    for (const write of writes) {
      const { code, failure } = Object(await run(write()));
      codes.push(code ?? failure);
    }
    assertEquals(codes, ["election_key", "election_key", "election_key", "locked"]);
    await hosts.advance(20_000);
    assertEquals(hosts.runs.map(({ endMs }) => endMs), [Infinity]);
    assertEquals((await run(kv.delete("it"))).outcome, "chosen");
    await hosts.advance(5000);
    assertEquals([hosts.runs[0]!.endMs < Infinity, hosts.runs[0]!.code], [true, null]);
  });
}

systemTest("no contender overwrites an ordinary value, even one that resembles its name or a record", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  for (const value of ["my data", "", "a", "failed 3 times", new Uint8Array([255])]) {
    const { revision } = Object(await run(client.kv.put("it", value)));
    for (const kind of ["job", "service"] as const) {
      const contender = await hosts[kind]("a");
      assertEquals(await run(contender.left), 125);
      assertMatch(
        contender.warnings.join("\n"),
        /^the command was not started.* value\. Use another --key.*--delete.*$/,
      );
    }
    await assertRejects(() => run(client.acquire("it")), LeaseError, "value; use another key");
    assertEquals(Object(await run(client.kv.get("it"))).entry.revision, revision);
  }
  assertEquals(hosts.started(), []);
});

systemTest("one read returns both the value of an election's key and its holder's TTL", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  const key = "it";
  await run(client.kv.txn([{ op: "set", key, value: "holder", flags: ELECTION_FLAGS }]));
  let reads = 0;
  const writes = new HolderWrites({
    kv: { ...client.kv, get: (key, options) => (reads++, client.kv.get(key, options)) },
    propose: (value, options) => client.propose(value, options),
  });
  const { value, isOrdinary, claim } = Object(await run(writes.get({ key })));
  assertEquals([value, isOrdinary, claim?.ttlMs, reads], ["holder", false, 10_000, 1]);
});

systemTest("a job with a changed command runs after the key is deleted as its error advises", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  await run((await hosts.job("a", { tookMs: 100, code: 1 })).left);
  const corrected = () => hosts.job("a", { tookMs: 100 }, { identity: "corrected" });
  const refused = await corrected();
  assertEquals(await run(refused.left), 125);
  const expectInstance = Number(/--delete.* --expect-instance (\d+)$/.exec(refused.warnings.at(-1)!)?.[1]);
  assertEquals((await run(client.propose(null, { key: "it", expectInstance }))).outcome, "chosen");
  assertEquals([await run((await corrected()).left), hosts.started()], [0, ["a", "a"]]);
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
  "during and after a run, another job on the same key fails, and the same job is skipped",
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
        assertEquals([same!.code, same!.warnings, other!.code], [0, [], 125]);
        assertMatch(other!.warnings.at(-1)!, /^the command was not started.*its own --key.*$/);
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

systemTest("a job that times out warns if the holder has stopped renewing, but not if it is alive", async () => {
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

systemTest("a standby does not warn about the holder during an outage or an ordinary failover", async () => {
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

systemTest("the lease with a holder's TTL cannot be revoked, so a later contender waits for that TTL", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  const holder = await hosts.service("a", {}, { ttlMs: 30_000 });
  await hosts.advance(1000);
  holder.cutOff();
  const found = await run(findElected(client, {}, () => {}));
  const revoked = await run(client.kv.revoke(found[0]!.item.lease!));
  await hosts.service("b");
  await hosts.advance(32_000);
  assert(hosts.runs[1]!.startMs > hosts.runs[0]!.endMs, "the holders have overlapped");
  assertEquals(Object(revoked).code, "election_key");
});

systemTest(
  "acquire renews its key lease at a third of the TTL, and a standby does not report it as dead",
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

systemTest("a job is skipped if the key records its run as done, even without election flags", async () => {
  await using hosts = await start();
  await hosts.run(hosts.client.propose("done 10 b 2026-01-31T00:00:00Z 5f3a91c2", { key: "it" }));
  const skipped = await hosts.job("a");
  assertEquals([await hosts.run(skipped.left), skipped.warnings, hosts.started()], [0, [], []]);
});

systemTest("another job on the same key cannot retry a failed run, but may take over for the next run", async () => {
  await using hosts = await start();
  const { run } = hosts;
  await run((await hosts.job("a", { tookMs: 100, code: 1 })).left);
  assertEquals(await run((await hosts.job("b", {}, { identity: "changed" })).left), 125);
  await hosts.advance(20_000);
  const next = await hosts.job("c", { tookMs: 100 }, { identity: "changed", onceMs: 1000 });
  assertEquals([await run(next.left), next.warnings, hosts.started()], [0, [], ["a", "c"]]);
});

systemTest("another job on the same key still fails after a contender has freed it from a dead holder", async () => {
  await using hosts = await start();
  const holder = await hosts.job("a", {}, { ttlMs: 20_000 });
  await hosts.advance(2000);
  holder.die();
  await hosts.run((await hosts.job("b", {}, { ttlMs: 4000, waitMs: 8000, onceMs: 1000 })).left);
  assertEquals(await hosts.run((await hosts.job("c", {}, { identity: "report", retries: false })).left), 125);
});

systemTest("a job and a service refuse each other's key, but labelling an existing job causes no warning", async () => {
  await using hosts = await start();
  const { client, run } = hosts;
  await run((await hosts.job("a", { tookMs: 100 }, { identity: "command" })).left);
  const labelled = await hosts.job("b", {}, { identity: "label", unlabelled: "command" });
  assertEquals([await run(labelled.left), labelled.warnings], [0, []]);
  const service = await hosts.service("c");
  assertEquals(await run(service.left), 125);
  assertMatch(service.warnings.join(), /holds the record of a job/);
  await assertRejects(() => run(client.acquire("it")), LeaseError, "the record of a job");
  await run(client.kv.delete("it"));
  await run(client.acquire("it"));
  const job = await hosts.job("d");
  assertEquals([await run(job.left), hosts.started()], [125, ["a"]]);
  assertMatch(job.warnings.join(), /holds a service or a lock/);
});
