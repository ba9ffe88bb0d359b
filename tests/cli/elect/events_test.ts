// What `paxos elect` does in each failure. src/docs/guides/elect.md has the table.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { Hosts, type Run } from "./hosts.ts";

const TTL_MS = 10_000;
const MINUTE_MS = 60_000;

function assertOneAtATime(runs: readonly Run[]): void {
  const inOrder = runs.toSorted((a, b) => a.startMs - b.startMs);
  for (const [index, run] of inOrder.entries()) {
    const before = inOrder[index - 1];
    if (before === undefined) continue;
    assert(run.startMs >= before.endMs, `${run.host} begins before ${before.host} has ended`);
    assert(run.fence > before.fence, "fencing tokens must increase");
  }
}

systemTest("service, SIGTERM: the lease is held until the command exits, then handed over promptly", async () => {
  await using hosts = await Hosts.create();
  // The command's shutdown takes longer than the TTL.
  const first = await hosts.service("first", { endsMs: 25_000 });
  await hosts.advance(2000);
  const second = await hosts.service("second");
  await hosts.advance(3 * TTL_MS);
  first.candidacy.interrupt("SIGTERM");
  assertEquals(await hosts.runtime.run(first.left), 0);
  await hosts.advance(0.1 * TTL_MS + 100);
  const [a, b] = hosts.runs;
  assertEquals([a!.host, a!.code, b!.host], ["first", 143, "second"]);
  assertOneAtATime(hosts.runs);
  assert(b!.startMs - a!.endMs < 0.1 * TTL_MS + 50, `${b!.startMs - a!.endMs} ms`);
  assertEquals([first.warnings, second.warnings], [[], []]);
});

systemTest("service, second SIGTERM: the command is killed", async () => {
  await using hosts = await Hosts.create();
  const stubborn = await hosts.service("first", { endsMs: Infinity });
  await hosts.advance(2000);
  for (let time = 0; time < 2; time++) stubborn.candidacy.interrupt("SIGTERM");
  assertEquals(await hosts.runtime.run(stubborn.left), 0);
  assertEquals(hosts.runs[0]!.code, 137);
});

systemTest("service, the holder dies: another host takes over after one TTL", async () => {
  await using hosts = await Hosts.create();
  const first = await hosts.service("first");
  await hosts.advance(2000);
  await hosts.service("second");
  await hosts.advance(2 * TTL_MS);
  first.die();
  await hosts.advance(1.2 * TTL_MS);
  const [a, b] = hosts.runs;
  assertOneAtATime(hosts.runs);
  const gapMs = b!.startMs - a!.endMs;
  assert(gapMs > 0.6 * TTL_MS && gapMs < 1.1 * TTL_MS + 100, `${gapMs} ms`);
});

systemTest("service, no quorum: the command stops within 0.8 TTL, and restarts with the quorum", async () => {
  await using hosts = await Hosts.create();
  const only = await hosts.service("only", { endsMs: Infinity });
  await hosts.advance(2 * TTL_MS);
  await hosts.stopNodes("B", "C");
  const cutMs = hosts.runtime.nowMs;
  await hosts.advance(2 * TTL_MS);
  const [run] = hosts.runs;
  assertEquals([hosts.runs.length, run!.code], [1, null]);
  const tookMs = run!.endMs - cutMs;
  assert(tookMs > 0.4 * TTL_MS && tookMs <= 0.8 * TTL_MS, `${tookMs} ms`);
  assertStringIncludes(only.warnings.join(), "the command was stopped: the lease expired");
  await hosts.startNodes("B", "C");
  await hosts.advance(2 * TTL_MS);
  assertEquals(hosts.runs.length, 2);
  assertOneAtATime(hosts.runs);
});

systemTest("service, the wall clock jumps: the command keeps running", async () => {
  await using hosts = await Hosts.create();
  const only = await hosts.service("only");
  await hosts.advance(2000);
  const now = Date.now;
  for (const leapMs of [3_600_000, -7_200_000]) {
    Date.now = () => now() + leapMs;
    await hosts.advance(2 * TTL_MS);
  }
  Date.now = now;
  assertEquals([hosts.runs.length, hosts.runs[0]!.endMs, only.warnings], [1, Infinity, []]);
});

systemTest("service, --wait expires: elect exits with code 124", async () => {
  await using hosts = await Hosts.create();
  await hosts.service("first");
  await hosts.advance(2000);
  const second = await hosts.service("second", {}, { waitMs: 5000 });
  assertEquals(await hosts.runtime.run(second.left), 124);
  assertEquals(second.warnings, ["the command was not started in time: first holds the lease"]);
});

longTest("service, slow writes: elect suggests a --ttl that works", async () => {
  await using hosts = await Hosts.create();
  hosts.runtime.delayMs = 100;
  const slow = await hosts.service("slow", {}, { ttlMs: 2000 });
  await hosts.advance(20_000);
  assert(slow.warnings.some((line) => /use --ttl \d+/.test(line)), slow.warnings.join());
  const better = Number(/--ttl (\d+)/.exec(slow.warnings.join())![1]) * 1000;
  slow.candidacy.interrupt("SIGTERM");
  await hosts.runtime.run(slow.left);
  const { length } = hosts.runs;
  const good = await hosts.service("good", {}, { ttlMs: better });
  await hosts.advance(60_000);
  assertEquals([hosts.runs.length - length, hosts.runs.at(-1)!.endMs, good.warnings], [1, Infinity, []]);
});

// A write takes four delays: somewhat too long for a fresh lease, just long enough to renew it, or too long for any.
for (const [kind, delayMs] of [["job", 140], ["job", 150], ["job", 400], ["service", 140], ["service", 400]] as const) {
  systemTest(`${kind}, writes of ${4 * delayMs} ms: elect suggests a longer --ttl, and keeps to --wait`, async () => {
    await using hosts = await Hosts.create();
    hosts.runtime.delayMs = delayMs;
    const slow = await hosts[kind]("a", { tookMs: 1000 }, { ttlMs: 2000, waitMs: 20_000 });
    await hosts.advance(30_000);
    assertEquals([slow.code, hosts.runs], [124, []]);
    assertMatch(slow.warnings[0]!, /use --ttl \d+ on all machines$/);
  });
}

systemTest("job, a window of seconds: a start early in the minute is not reported as late", async () => {
  await using hosts = await Hosts.create();
  await hosts.advance(5000);
  const job = await hosts.job("a", { tookMs: 100 }, { onceMs: 2000 });
  assertEquals([await hosts.runtime.run(job.left), hosts.runs.length, job.warnings], [0, 1, []]);
});

systemTest("job, no faults: one host runs it, and no host prints a warning", async () => {
  await using hosts = await Hosts.create();
  const all = [];
  for (const name of ["a", "b", "c"]) {
    all.push(await hosts.job(name, { tookMs: 90_000 }));
    await hosts.advance(1500);
  }
  assertEquals(await hosts.runtime.run(Promise.all(all.map(({ left }) => left))), [0, 0, 0]);
  assertEquals(hosts.runs.map(({ code, due }) => [code, due]), [[0, "2026-01-31T00:00:00Z"]]);
  assertEquals(all.flatMap(({ warnings }) => warnings), []);
  const value = await hosts.runtime.run((await hosts.servers.client()).get({ key: "it" }));
  assert(value.outcome === "value");
  assertEquals(value.value?.replace(/\d+ a/, "N a"), "over N a 2026-01-31T00:00:00Z 10000000");
});

systemTest("job, no quorum when it is due: it waits for --wait, then gives up with the reason", async () => {
  await using hosts = await Hosts.create();
  await hosts.stopNodes("A", "B", "C");
  const job = await hosts.job("a", {}, { waitMs: 2 * MINUTE_MS });
  assertEquals(await hosts.runtime.run(job.left), 124);
  assert(hosts.runtime.nowMs < 2 * MINUTE_MS + 10_000, `${hosts.runtime.nowMs}`);
  assertEquals([hosts.runs.length, job.warnings.length], [0, 1]);
  assertStringIncludes(job.warnings[0]!, "the command was not started in time: ");
  assertStringIncludes(job.warnings[0]!, "; asked the nodes of paxos.json");
});

longTest("job, the previous run overruns: all hosts time out, and only the holder warns", async () => {
  await using hosts = await Hosts.create();
  await hosts.job("a", { tookMs: 10 * MINUTE_MS });
  await hosts.advance(MINUTE_MS);
  const next = [];
  for (const name of ["a", "b", "c"]) next.push(await hosts.job(name, {}, { waitMs: 2 * MINUTE_MS }));
  assertEquals(await hosts.runtime.run(Promise.all(next.map(({ left }) => left))), [124, 124, 124]);
  const reason = "the command was not started in time: a runs the job that was due before";
  assertEquals(next.map(({ warnings }) => warnings), [[reason], [], []]);
});

longTest("job, --wait 0: the command starts immediately or not at all", async () => {
  await using hosts = await Hosts.create();
  const first = await hosts.job("a", { tookMs: 5 * MINUTE_MS }, { waitMs: 0 });
  await hosts.advance(1000);
  const second = await hosts.job("b", {}, { waitMs: 0 });
  assertEquals(await hosts.runtime.run(second.left), 0, "a has the job");
  await hosts.advance(MINUTE_MS);
  const third = await hosts.job("b", {}, { waitMs: 0 });
  assertEquals(await hosts.runtime.run(third.left), 124);
  assertEquals(await hosts.runtime.run(first.left), 0);
});

for (const retries of [true, false]) {
  const title = retries ? "another host retries it" : "with --no-retry it is not retried";
  systemTest(`job, the command fails or is stopped: ${title}`, async () => {
    await using hosts = await Hosts.create();
    const failing = await hosts.job("a", { tookMs: 5000, code: 3 }, { retries });
    const stopped = await hosts.job("b", { tookMs: 50_000 }, { retries });
    const good = await hosts.job("c", { tookMs: 5000 }, { retries });
    assertEquals(await hosts.runtime.run(failing.left), 3);
    await hosts.advance(2500);
    stopped.candidacy.interrupt("SIGTERM");
    const codes = await hosts.runtime.run(Promise.all([stopped.left, good.left]));
    const runs = hosts.runs.map(({ code, host }) => [host, code]);
    if (!retries) return assertEquals([runs, codes], [[["a", 3]], [0, 0]]);
    assertEquals(runs.toSorted(), hosts.runs.length === 3 ? [["a", 3], ["b", 143], ["c", 0]] : [["a", 3], ["c", 0]]);
    assertEquals(new Set(hosts.runs.map(({ due }) => due)).size, 1, "retries keep the due time");
    assertOneAtATime(hosts.runs);
  });

  systemTest(`job, the holder dies: ${title}`, async () => {
    await using hosts = await Hosts.create();
    const dying = await hosts.job("a", { tookMs: MINUTE_MS }, { retries });
    await hosts.advance(1000);
    const standby = await hosts.job("b", { tookMs: 5000 }, { retries });
    await hosts.advance(4000);
    dying.die();
    assertEquals(await hosts.runtime.run(standby.left), 0);
    assertEquals(hosts.runs.length, retries ? 2 : 1);
    const reason = "the run of 2026-01-31T00:00:00Z never reported a result: a may have died";
    if (retries) {
      const gapMs = hosts.runs[1]!.startMs - hosts.runs[0]!.endMs;
      assert(gapMs > 0.9 * MINUTE_MS && gapMs < 1.1 * MINUTE_MS, `${gapMs} ms`);
      return assertEquals(standby.warnings, [`${reason}. Running it again`]);
    }
    // The next run warns about the lost one.
    await hosts.advance(MINUTE_MS);
    const next = await hosts.job("b", { tookMs: 5000 }, { retries });
    const late =
      "the run of 2026-01-31T00:01:00Z could not start in time: the run of 2026-01-31T00:02:06Z takes its place";
    assertEquals([await hosts.runtime.run(next.left), next.warnings], [0, [late, reason]]);
  });

  longTest(`job, the lease is lost: ${title}`, async () => {
    await using hosts = await Hosts.create();
    const cut = await hosts.job("a", { tookMs: 5 * MINUTE_MS }, { retries });
    await hosts.advance(1000);
    const standby = await hosts.job("b", { tookMs: 5000 }, { retries });
    await hosts.advance(4000);
    await hosts.stopNodes("B", "C");
    await hosts.advance(MINUTE_MS);
    assertEquals(hosts.runs[0]!.code, null);
    await hosts.startNodes("B", "C");
    assertEquals(await hosts.runtime.run(Promise.all([cut.left, standby.left])), [143, 0]);
    assertEquals(hosts.runs.length, retries ? 2 : 1);
    assertStringIncludes(cut.warnings[0]!, "the command was stopped, because the lease expired: ");
  });
}

longTest(
  "job, an outage delays recording the result: the holder retries the write, and the job runs only once",
  async () => {
    await using hosts = await Hosts.create();
    const holder = await hosts.job("a", { tookMs: 20_000 });
    await hosts.advance(1000);
    const standby = await hosts.job("b", { tookMs: 5000 });
    await hosts.advance(10_000);
    await hosts.stopNodes("B", "C");
    await hosts.advance(3 * MINUTE_MS);
    await hosts.startNodes("B", "C");
    assertEquals(await hosts.runtime.run(Promise.all([holder.left, standby.left])), [0, 0]);
    assertEquals([hosts.runs.length, holder.warnings, standby.warnings], [1, [], []]);
  },
);

systemTest(
  "job, a clock is off by a day: elect warns, and runs the command unless --no-retry is set",
  async () => {
    await using hosts = await Hosts.create();
    const day = 86_400_000;
    const ahead = await hosts.job("a", { tookMs: 1000 }, { wallMs: Date.UTC(2026, 1, 1), onceMs: 10_000 });
    assertEquals(await hosts.runtime.run(ahead.left), 0);
    const strict = await hosts.job("b", {}, { wallMs: Date.UTC(2026, 1, 1) - day, retries: false });
    assertEquals([await hosts.runtime.run(strict.left), hosts.runs.length], [124, 1]);
    const usual = await hosts.job("c", { tookMs: 1000 }, { wallMs: Date.UTC(2026, 1, 1) - day });
    assertEquals([await hosts.runtime.run(usual.left), hosts.runs.length], [0, 2]);
    for (const { warnings } of [strict, usual]) {
      assertStringIncludes(
        warnings[0]!,
        "on a it was 2026-02-01T00:00:00Z when the job ran, and here it is 2026-01-31T00:00",
      );
      assertStringIncludes(
        warnings[0]!,
        "To forget that run: paxos propose A --delete --key backup --expect-instance ",
      );
    }
  },
);

for (const kind of ["service", "job"] as const) {
  systemTest(`${kind}, the spawn fails: elect releases the lease and exits with code 126`, async () => {
    await using hosts = await Hosts.create();
    const broken = await hosts[kind]("broken", { spawnFails: true });
    assertEquals(await hosts.runtime.run(broken.left), 126);
    assertStringIncludes(broken.warnings.join(), "cannot start the command: Failed to spawn");
    await hosts[kind]("standby");
    await hosts.advance(TTL_MS / 10);
    assertEquals(hosts.runs.map(({ host }) => host), ["standby"]);
  });
}
