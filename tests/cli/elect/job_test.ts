import { defaultWaitMs } from "../../../src/cli/elect/elect.ts";
import { Job } from "../../../src/client/jobs/job.ts";
import { dueTime, formatRecord, parseRecord } from "../../../src/client/jobs/record.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, sampledTest } from "../../permissions.ts";
import { jobStorm, type JobStormOptions, type JobStormReport, type Started } from "./job_storm.ts";

const SEEDS = 60;
const MINUTE_MS = 60_000;
/** The hosts' clocks differ by up to 50 s. */
const CRON = { slots: 10, everyMs: MINUTE_MS, lateMs: [0, 7000, 50_000], commandMs: [1000, 20_000] as const };
/** Runs that are long enough for faults to hit them. */
const RARE: Partial<JobStormOptions> = {
  everyMs: 10 * MINUTE_MS,
  commandMs: [1000, 3 * MINUTE_MS],
  job: { onceMs: 10 * MINUTE_MS },
};

function inOrder({ started }: JobStormReport): readonly Started[] {
  return started.toSorted((a, b) => a.startMs - b.startMs);
}

/** Counts the runs that overlap their predecessor. */
function overlaps(report: JobStormReport): number {
  const runs = inOrder(report);
  return runs.filter((run, index) => index > 0 && run.startMs < runs[index - 1]!.endMs).length;
}

/** How many runs succeeded more than once. */
function repeated({ started }: JobStormReport): number {
  const good = Map.groupBy(started.filter(({ code }) => code === 0), ({ run }) => run);
  return [...good.values()].filter(({ length }) => length > 1).length;
}

function storms(options: Partial<JobStormOptions>, seeds = SEEDS): JobStormReport[] {
  const reports = Array.from({ length: seeds }, (_, seed) => jobStorm({ ...CRON, ...options, seed }));
  for (const [seed, report] of reports.entries()) assertEquals(overlaps(report), 0, `seed ${seed}`);
  return reports;
}

Deno.test("a job with --once 60 runs once per minute despite 50 s of clock skew", () => {
  for (const report of storms({})) {
    const runs = inOrder(report);
    assertEquals(runs.map(({ run }) => run), CRON_TIMES);
    assertEquals([repeated(report), report.left.filter(({ code, warnings }) => code + warnings.length > 0)], [0, []]);
  }
});

const CRON_TIMES = Array.from({ length: CRON.slots }, (_, slot) => `2026-01-31T00:0${slot}:00Z`);

longTest("a failed or crashed job is retried until it succeeds, at most once per host", () => {
  for (const report of storms({ ...RARE, failures: 0.3, crashes: 0.3 })) {
    assertEquals(repeated(report), 0);
    for (const [, runs] of Map.groupBy(report.started, ({ run }) => run)) {
      assertEquals(new Set(runs.map(({ host }) => host)).size, runs.length);
      assert(runs.some(({ code }) => code === 0) || runs.length === CRON.lateMs.length);
    }
  }
});

Deno.test("with --no-retry no run starts twice despite failures, crashes, pauses and outages", () => {
  const outages = [[15 * MINUTE_MS, 17 * MINUTE_MS], [41 * MINUTE_MS, 70 * MINUTE_MS]] as const;
  const options = { ...RARE, failures: 0.2, crashes: 0.1, pauses: 0.3, outages, delayMs: 500 };
  let lost = 0;
  for (const { started } of storms({ ...options, job: { ...RARE.job, retries: false } })) {
    assertEquals(new Set(started.map(({ run }) => run)).size, started.length);
    lost += started.filter(({ code }) => code !== 0).length;
  }
  assert(lost > SEEDS / 2, `only ${lost} runs were lost`);
});

Deno.test("invocations do not pile up during an outage, and the waiting ones share one run", () => {
  const outageMs = [2.5 * MINUTE_MS, 32.5 * MINUTE_MS] as const;
  for (const report of storms({ slots: 40, outages: [outageMs] }, 10)) {
    assert(report.peakConcurrency <= 12, `${report.peakConcurrency} at once`);
    const after = report.started.filter(({ startMs }) => startMs > outageMs[1] && startMs < outageMs[1] + MINUTE_MS);
    // The regular run of minute 33 is not part of the backlog.
    const late = after.filter(({ run }) => run !== "2026-01-31T00:33:00Z");
    assert(late.length <= 2, `${late.length} late runs in the minute after the outage`);
    const gaveUp = report.left.filter(({ code }) => code === 124);
    assert(gaveUp.length > 50 && gaveUp.every(({ warnings }) => warnings.length === 1));
    const replaced = report.left.flatMap(({ warnings }) => warnings.filter((text) => text.includes("takes its place")));
    assert(replaced.length >= 5 && new Set(replaced).size === replaced.length, replaced.join("\n"));
  }
});

longTest("a run that exceeds the interval delays the next one without errors", () => {
  for (const report of storms({ commandMs: [MINUTE_MS, 3 * MINUTE_MS] }, 20)) {
    assertEquals([repeated(report), report.left.filter(({ code }) => code !== 0)], [0, []]);
  }
});

longTest("the job storm detects planted bugs: an early takeover and an unstable token", () => {
  const eager = Array.from({ length: SEEDS }, (_, seed) =>
    jobStorm({
      ...{ ...CRON, ...RARE, seed, pauses: 0.5 },
      ttlsMs: [60_000, 15_000, 60_000],
      ignoresTtl: true,
    }));
  assert(eager.some((report) => overlaps(report) > 0));
  // With a changing token, a host does not recognize its own writes.
  const unstableToken = Array.from({ length: SEEDS }, (_, seed) =>
    jobStorm({
      ...{ ...CRON, ...RARE, seed, delayMs: 2000, outages: [[11 * MINUTE_MS, 12 * MINUTE_MS]] },
      create: (options) => {
        let count = 0;
        return new Job(Object.defineProperty({ ...options }, "token", { get: () => String(10_000_000 + count++) }));
      },
    }));
  assert(unstableToken.some(({ left }) => left.some(({ warnings }) => warnings.length > 0)));
});

Deno.test("dueTime rounds the first 10 seconds of a minute down to that minute", () => {
  const minuteMs = Date.UTC(2026, 0, 31, 3);
  assertEquals([0, 1, 9999, 10_000].map((ms) => dueTime(minuteMs + ms) - minuteMs), [0, 0, 0, 10_000]);
});

Deno.test("job records round-trip, and one without a due time parses", () => {
  const run = { dueMs: Date.UTC(2026, 0, 31, 3), token: "5f3a91c2" };
  const record = { state: "done", ageMs: 12_000, name: "host 1", run } as const;
  assertEquals(formatRecord(record), "done 12 host 1 2026-01-31T03:00:00Z 5f3a91c2");
  assertEquals(parseRecord(formatRecord(record)), record);
  for (const other of ["", "host-1", "done 12 host 1", "done soon x", "paused 1 x"]) {
    assertEquals(parseRecord(other), null);
  }
});

Deno.test("a job's default --wait is its interval, at most ten minutes and at least twice the TTL", () => {
  const minutes = (once: number, ttl: number) => defaultWaitMs(once * 60_000, ttl * 60_000) / 60_000;
  assertEquals([minutes(60, 1), minutes(5, 1), minutes(1, 1), minutes(60, 15)], [10, 5, 2, 30]);
});

Deno.test("a job is not rerun while the cluster serves reads but stalls the write of its result", () => {
  const stuck = { outages: [[4000, 3 * MINUTE_MS]], answersReads: true } as const;
  for (const report of storms({ ...RARE, ...stuck, slots: 1, commandMs: [5000, 10_000] })) {
    assertEquals(report.started.map(({ code }) => code), [0]);
  }
});

sampledTest("runs never overlap if hosts have different TTLs, despite crashes and pauses", (scale) => {
  const job = { ...RARE.job, waitMs: 30_000, stretchesWait: true };
  const seeds = scale(4, 20);
  const reports = storms({ ...RARE, job, ttlsMs: [120_000, 15_000, 60_000], crashes: 0.2, pauses: 0.5 }, seeds);
  const retries = reports.flatMap(({ started }) => started.filter(({ run }, index) => run === started[index - 1]?.run));
  assert(retries.length > seeds, `${retries.length} takeovers`);
});
