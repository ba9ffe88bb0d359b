// The table of events in src/docs/guides/elect.md, row by row.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Machines, type Run } from "./machines.ts";

const TTL_MS = 10_000;
const MINUTE_MS = 60_000;

function assertOneAtATime(runs: readonly Run[]): void {
  const inOrder = runs.toSorted((a, b) => a.startMs - b.startMs);
  for (const [index, run] of inOrder.entries()) {
    const before = inOrder[index - 1];
    if (before === undefined) continue;
    assert(run.startMs >= before.endMs, `${run.machine} begins before ${before.machine} has ended`);
    assert(run.fence > before.fence, "fences do not grow");
  }
}

systemTest("service, SIGTERM: the command has its own time to end, and the next machine starts at once", async () => {
  await using machines = await Machines.create();
  // It needs more time than a lease lasts.
  const first = await machines.service("first", { endsMs: 25_000 });
  await machines.pass(2000);
  const second = await machines.service("second");
  await machines.pass(3 * TTL_MS);
  first.candidacy.interrupt("SIGTERM");
  assertEquals(await machines.room.run(first.left), 0);
  await machines.pass(0.1 * TTL_MS + 100);
  const [a, b] = machines.runs;
  assertEquals([a!.machine, a!.code, b!.machine], ["first", 143, "second"]);
  assertOneAtATime(machines.runs);
  assert(b!.startMs - a!.endMs < 0.1 * TTL_MS + 50, `${b!.startMs - a!.endMs} ms`);
  assertEquals([first.troubles, second.troubles], [[], []]);
});

systemTest("service, second SIGTERM: the command is killed", async () => {
  await using machines = await Machines.create();
  const stubborn = await machines.service("first", { endsMs: Infinity });
  await machines.pass(2000);
  for (let time = 0; time < 2; time++) stubborn.candidacy.interrupt("SIGTERM");
  assertEquals(await machines.room.run(stubborn.left), 0);
  assertEquals(machines.runs[0]!.code, 137);
});

systemTest("service, its machine dies: another one starts it after a ttl", async () => {
  await using machines = await Machines.create();
  const first = await machines.service("first");
  await machines.pass(2000);
  await machines.service("second");
  await machines.pass(2 * TTL_MS);
  first.die();
  await machines.pass(1.2 * TTL_MS);
  const [a, b] = machines.runs;
  assertOneAtATime(machines.runs);
  const gapMs = b!.startMs - a!.endMs;
  assert(gapMs > 0.6 * TTL_MS && gapMs < 1.1 * TTL_MS + 100, `${gapMs} ms`);
});

systemTest("service, no quorum: the command ends after 0.6 to 0.8 ttl, and starts again with the quorum", async () => {
  await using machines = await Machines.create();
  const only = await machines.service("only", { endsMs: Infinity });
  await machines.pass(2 * TTL_MS);
  await machines.stopNodes("B", "C");
  const cutMs = machines.room.nowMs;
  await machines.pass(2 * TTL_MS);
  const [run] = machines.runs;
  assertEquals([machines.runs.length, run!.code], [1, null]);
  const tookMs = run!.endMs - cutMs;
  assert(tookMs > 0.4 * TTL_MS && tookMs <= 0.8 * TTL_MS, `${tookMs} ms`);
  assertStringIncludes(only.troubles.join(), "the command was stopped: the lease is over");
  await machines.startNodes("B", "C");
  await machines.pass(2 * TTL_MS);
  assertEquals(machines.runs.length, 2);
  assertOneAtATime(machines.runs);
});

systemTest("service, the wall clock is set: nothing happens", async () => {
  await using machines = await Machines.create();
  const only = await machines.service("only");
  await machines.pass(2000);
  const now = Date.now;
  for (const leapMs of [3_600_000, -7_200_000]) {
    Date.now = () => now() + leapMs;
    await machines.pass(2 * TTL_MS);
  }
  Date.now = now;
  assertEquals([machines.runs.length, machines.runs[0]!.endMs, only.troubles], [1, Infinity, []]);
});

systemTest("service, --wait: it is not started later", async () => {
  await using machines = await Machines.create();
  await machines.service("first");
  await machines.pass(2000);
  const second = await machines.service("second", {}, { waitMs: 5000 });
  assertEquals(await machines.room.run(second.left), 124);
  assertEquals(second.troubles, ["the command was not started in time: first holds the lease"]);
});

systemTest("service, writes that take too long: a ttl that works is named", async () => {
  await using machines = await Machines.create();
  machines.room.delayMs = 100;
  const slow = await machines.service("slow", {}, { ttlMs: 2000 });
  await machines.pass(20_000);
  assert(slow.troubles.some((line) => /use --ttl \d+/.test(line)), slow.troubles.join());
  const better = Number(/--ttl (\d+)/.exec(slow.troubles.join())![1]) * 1000;
  slow.candidacy.interrupt("SIGTERM");
  await machines.room.run(slow.left);
  const { length } = machines.runs;
  const good = await machines.service("good", {}, { ttlMs: better });
  await machines.pass(60_000);
  assertEquals([machines.runs.length - length, machines.runs.at(-1)!.endMs, good.troubles], [1, Infinity, []]);
});

systemTest("job, writes that take too long: a ttl that works is named", async () => {
  await using machines = await Machines.create();
  machines.room.delayMs = 150;
  const slow = await machines.job("a", { tookMs: 1000 }, { ttlMs: 2000, renewMs: 700, waitMs: 20_000 });
  assertEquals(await machines.room.run(slow.left), 124);
  assertMatch(slow.troubles[0]!, /use --ttl \d+ on all machines$/);
});

systemTest("job, all is well: one machine runs it, and nobody prints anything", async () => {
  await using machines = await Machines.create();
  const all = [];
  for (const name of ["a", "b", "c"]) {
    all.push(await machines.job(name, { tookMs: 90_000 }));
    await machines.pass(1500);
  }
  assertEquals(await machines.room.run(Promise.all(all.map(({ left }) => left))), [0, 0, 0]);
  assertEquals(machines.runs.map(({ code, due }) => [code, due]), [[0, "2026-01-31T00:00:00Z"]]);
  assertEquals(all.flatMap(({ troubles }) => troubles), []);
  const value = await machines.room.run((await machines.servers.client()).get({ key: "it" }));
  assert(value.outcome === "value");
  assertEquals(value.value?.replace(/\d+ a/, "N a"), "over N a 2026-01-31T00:00:00Z 10000000");
});

systemTest("job, no quorum when it is due: it waits for --wait, then gives up with the reason", async () => {
  await using machines = await Machines.create();
  await machines.stopNodes("A", "B", "C");
  const job = await machines.job("a", {}, { waitMs: 2 * MINUTE_MS });
  assertEquals(await machines.room.run(job.left), 124);
  assert(machines.room.nowMs < 2 * MINUTE_MS + 10_000, `${machines.room.nowMs}`);
  assertEquals([machines.runs.length, job.troubles.length], [0, 1]);
  assertStringIncludes(job.troubles[0]!, "the command was not started in time: ");
  assertStringIncludes(job.troubles[0]!, "; asked the nodes of paxos.json");
});

systemTest("job, the previous run still goes on: all give up, and the holder says why", async () => {
  await using machines = await Machines.create();
  await machines.job("a", { tookMs: 10 * MINUTE_MS });
  await machines.pass(MINUTE_MS);
  const next = [];
  for (const name of ["a", "b", "c"]) next.push(await machines.job(name, {}, { waitMs: 2 * MINUTE_MS }));
  assertEquals(await machines.room.run(Promise.all(next.map(({ left }) => left))), [124, 124, 124]);
  const reason = "the command was not started in time: a runs the job that was due before";
  assertEquals(next.map(({ troubles }) => troubles), [[reason], [], []]);
});

systemTest("job, --wait 0: it starts now or not at all", async () => {
  await using machines = await Machines.create();
  const first = await machines.job("a", { tookMs: 5 * MINUTE_MS }, { waitMs: 0 });
  await machines.pass(1000);
  const second = await machines.job("b", {}, { waitMs: 0 });
  assertEquals(await machines.room.run(second.left), 0, "a has the job");
  await machines.pass(MINUTE_MS);
  const third = await machines.job("b", {}, { waitMs: 0 });
  assertEquals(await machines.room.run(third.left), 124);
  assertEquals(await machines.room.run(first.left), 0);
});

for (const retries of [true, false]) {
  const title = retries ? "another machine runs it" : "with --no-retry nobody runs it again";
  systemTest(`job, the command fails or is stopped: ${title}`, async () => {
    await using machines = await Machines.create();
    const failing = await machines.job("a", { tookMs: 5000, code: 3 }, { retries });
    const stopped = await machines.job("b", { tookMs: 50_000 }, { retries });
    const good = await machines.job("c", { tookMs: 5000 }, { retries });
    assertEquals(await machines.room.run(failing.left), 3);
    await machines.pass(2500);
    stopped.candidacy.interrupt("SIGTERM");
    const codes = await machines.room.run(Promise.all([stopped.left, good.left]));
    const runs = machines.runs.map(({ code, machine }) => [machine, code]);
    if (!retries) return assertEquals([runs, codes], [[["a", 3]], [0, 0]]);
    assertEquals(runs.toSorted(), machines.runs.length === 3 ? [["a", 3], ["b", 143], ["c", 0]] : [["a", 3], ["c", 0]]);
    assertEquals(new Set(machines.runs.map(({ due }) => due)).size, 1, "they know that it is the same run");
    assertOneAtATime(machines.runs);
  });

  systemTest(`job, its machine dies: ${title}`, async () => {
    await using machines = await Machines.create();
    const dying = await machines.job("a", { tookMs: MINUTE_MS }, { retries });
    await machines.pass(1000);
    const standby = await machines.job("b", { tookMs: 5000 }, { retries });
    await machines.pass(4000);
    dying.die();
    assertEquals(await machines.room.run(standby.left), 0);
    assertEquals(machines.runs.length, retries ? 2 : 1);
    const reason = "the run of 2026-01-31T00:00:00Z never reported its end: a may have died";
    if (retries) {
      const gapMs = machines.runs[1]!.startMs - machines.runs[0]!.endMs;
      assert(gapMs > 0.9 * MINUTE_MS && gapMs < 1.1 * MINUTE_MS, `${gapMs} ms`);
      return assertEquals(standby.troubles, [`${reason}. Runs it again`]);
    }
    // The next run reports it.
    await machines.pass(MINUTE_MS);
    const next = await machines.job("b", { tookMs: 5000 }, { retries });
    const late =
      "the run of 2026-01-31T00:01:00Z could not start in time: the run of 2026-01-31T00:02:06Z takes its place";
    assertEquals([await machines.room.run(next.left), next.troubles], [0, [late, reason]]);
  });

  systemTest(`job, the lease is lost: ${title}`, async () => {
    await using machines = await Machines.create();
    const cut = await machines.job("a", { tookMs: 5 * MINUTE_MS }, { retries });
    await machines.pass(1000);
    const standby = await machines.job("b", { tookMs: 5000 }, { retries });
    await machines.pass(4000);
    await machines.stopNodes("B", "C");
    await machines.pass(MINUTE_MS);
    assertEquals(machines.runs[0]!.code, null);
    await machines.startNodes("B", "C");
    assertEquals(await machines.room.run(Promise.all([cut.left, standby.left])), [143, 0]);
    assertEquals(machines.runs.length, retries ? 2 : 1);
    assertStringIncludes(cut.troubles[0]!, "the command was stopped, because the lease is over: ");
  });
}

systemTest(
  "job, its end cannot be reported for a while: the holder keeps trying, and nobody runs it again",
  async () => {
    await using machines = await Machines.create();
    const holder = await machines.job("a", { tookMs: 20_000 });
    await machines.pass(1000);
    const standby = await machines.job("b", { tookMs: 5000 });
    await machines.pass(10_000);
    await machines.stopNodes("B", "C");
    await machines.pass(3 * MINUTE_MS);
    await machines.startNodes("B", "C");
    assertEquals(await machines.room.run(Promise.all([holder.left, standby.left])), [0, 0]);
    assertEquals([machines.runs.length, holder.troubles, standby.troubles], [1, [], []]);
  },
);

systemTest(
  "job, a clock is wrong by a day: it runs, and says how to forget the wrong time; with --no-retry it does not run",
  async () => {
    await using machines = await Machines.create();
    const day = 86_400_000;
    const ahead = await machines.job("a", { tookMs: 1000 }, { wallMs: Date.UTC(2026, 1, 1), onceMs: 10_000 });
    assertEquals(await machines.room.run(ahead.left), 0);
    const strict = await machines.job("b", {}, { wallMs: Date.UTC(2026, 1, 1) - day, retries: false });
    assertEquals([await machines.room.run(strict.left), machines.runs.length], [124, 1]);
    const usual = await machines.job("c", { tookMs: 1000 }, { wallMs: Date.UTC(2026, 1, 1) - day });
    assertEquals([await machines.room.run(usual.left), machines.runs.length], [0, 2]);
    for (const { troubles } of [strict, usual]) {
      assertStringIncludes(
        troubles[0]!,
        "on a it was 2026-02-01T00:00:00Z when the job ran, and here it is 2026-01-31T00:00",
      );
      assertStringIncludes(troubles[0]!, "To forget that run: paxos propose A --delete --key backup");
    }
  },
);
