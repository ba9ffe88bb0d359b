// While machines are upgraded one by one, both versions share jobs and services.
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { type Candidate, Machines, type Older } from "./machines.ts";

const MINUTE_MS = 60_000;
const SLOTS = 4;

systemTest("a job runs once each minute on machines of two versions, although their clocks differ", async () => {
  for (const isOlder of [["b"], ["a", "c"]]) {
    await using machines = await Machines.create();
    const left: Promise<number>[] = [];
    for (let slot = 0; slot < SLOTS; slot++) {
      // Some runs are over before the last machine begins, and some are not. None ends while the older version renews its lease, which would
      // lose the result.
      const plan = { tookMs: 500 + 10_000 * slot };
      for (const [name, lateMs] of [["a", 0], ["b", 7000], ["c", 9000]] as const) {
        await machines.pass(2 * slot * MINUTE_MS + lateMs - machines.room.nowMs);
        const started: Candidate | Older = isOlder.includes(name)
          ? await machines.older(name, plan, MINUTE_MS)
          : await machines.job(name, plan);
        left.push(started.left);
      }
    }
    const codes = await machines.room.run(Promise.all(left));
    const minutes = machines.runs.map(({ startMs }) => Math.floor(startMs / 2 / MINUTE_MS));
    assertEquals(minutes, [0, 1, 2, 3], `older: ${isOlder}`);
    assertEquals(new Set(codes), new Set([0]));
  }
});

systemTest("a job that fails on a machine of one version is run by the other one", async () => {
  await using machines = await Machines.create();
  const failing = await machines.older("a", { tookMs: 5000, code: 1 }, MINUTE_MS);
  await machines.pass(1000);
  const good = await machines.job("b", { tookMs: 5000 });
  assertEquals(await machines.room.run(Promise.all([failing.left, good.left])), [1, 0]);
  await machines.pass(2 * MINUTE_MS);
  const failingToo = await machines.job("a", { tookMs: 5000, code: 1 });
  await machines.pass(1000);
  const goodToo = await machines.older("b", { tookMs: 5000 }, MINUTE_MS);
  assertEquals(await machines.room.run(Promise.all([failingToo.left, goodToo.left])), [1, 0]);
  assertEquals(machines.runs.map(({ code }) => code), [1, 0, 1, 0]);
});

systemTest("a service moves between machines of two versions, and never runs on both", async () => {
  await using machines = await Machines.create();
  const first = await machines.older("a", {}, null);
  await machines.pass(2000);
  const second = await machines.service("b");
  await machines.pass(20_000);
  first.interrupt();
  await machines.pass(15_000);
  await machines.older("a", {}, null);
  await machines.pass(20_000);
  second.candidacy.interrupt("SIGTERM");
  await machines.pass(5000);
  const runs = machines.runs.map(({ machine }) => machine);
  assertEquals(runs, ["a", "b", "a"]);
  for (const [index, run] of machines.runs.slice(1).entries()) assert(run.startMs >= machines.runs[index]!.endMs);
});
