// During a rolling upgrade, old and new versions of `paxos elect` share jobs and services.
import { assert, assertEquals } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { type Candidate, Hosts, type Older } from "./hosts.ts";

const MINUTE_MS = 60_000;
const SLOTS = 4;

longTest("a job runs once per slot on mixed-version hosts despite clock skew", async () => {
  for (const isOlder of [["b"], ["a", "c"]]) {
    await using hosts = await Hosts.create();
    const left: Promise<number>[] = [];
    for (let slot = 0; slot < SLOTS; slot++) {
      // Some runs finish before the last host starts. None finishes during a renewal by the older version, which would
      // lose the result.
      const plan = { tookMs: 500 + 10_000 * slot };
      for (const [name, lateMs] of [["a", 0], ["b", 7000], ["c", 9000]] as const) {
        await hosts.advance(2 * slot * MINUTE_MS + lateMs - hosts.runtime.nowMs);
        const started: Candidate | Older = isOlder.includes(name)
          ? await hosts.older(name, plan, MINUTE_MS)
          : await hosts.job(name, plan);
        left.push(started.left);
      }
    }
    const codes = await hosts.runtime.run(Promise.all(left));
    const minutes = hosts.runs.map(({ startMs }) => Math.floor(startMs / 2 / MINUTE_MS));
    assertEquals(minutes, [0, 1, 2, 3], `older: ${isOlder}`);
    assertEquals(new Set(codes), new Set([0]));
  }
});

longTest("a job that fails on one version of elect is retried by the other", async () => {
  await using hosts = await Hosts.create();
  const failing = await hosts.older("a", { tookMs: 5000, code: 1 }, MINUTE_MS);
  await hosts.advance(1000);
  const good = await hosts.job("b", { tookMs: 5000 });
  assertEquals(await hosts.runtime.run(Promise.all([failing.left, good.left])), [1, 0]);
  await hosts.advance(2 * MINUTE_MS);
  const failingToo = await hosts.job("a", { tookMs: 5000, code: 1 });
  await hosts.advance(1000);
  const goodToo = await hosts.older("b", { tookMs: 5000 }, MINUTE_MS);
  assertEquals(await hosts.runtime.run(Promise.all([failingToo.left, goodToo.left])), [1, 0]);
  assertEquals(hosts.runs.map(({ code }) => code), [1, 0, 1, 0]);
});

systemTest("a service fails over between versions of elect, and never runs on both", async () => {
  await using hosts = await Hosts.create();
  const first = await hosts.older("a", {}, null);
  await hosts.advance(2000);
  const second = await hosts.service("b");
  await hosts.advance(20_000);
  first.interrupt();
  await hosts.advance(15_000);
  await hosts.older("a", {}, null);
  await hosts.advance(20_000);
  second.candidacy.interrupt("SIGTERM");
  await hosts.advance(5000);
  const runs = hosts.runs.map(({ host }) => host);
  assertEquals(runs, ["a", "b", "a"]);
  for (const [index, run] of hosts.runs.slice(1).entries()) assert(run.startMs >= hosts.runs[index]!.endMs);
});
