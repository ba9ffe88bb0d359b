// Clocks that are wrong for a while, on the follower's host and the nodes alike.
import { retentionAt } from "../../../src/backup/archive/pruning.ts";
import { ConfigurationError } from "../../../src/system/platform/errors.ts";
import { assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { SampleArchive } from "./sample.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;

/** Writes one value a minute, which is the number of that minute, and keeps them for an hour. */
class Run extends SampleArchive {
  readonly startMs = Date.now() - DAY_MS;
  minute = 0;

  constructor() {
    super();
    this.time = this.startMs - 1000;
    this.list({});
  }

  pass(minutes: number, errorMs = 0): void {
    for (let count = 0; count < minutes; count++) this.commit([errorMs]);
  }

  /** Commits one write for each error of the clocks. */
  commit(errorsMs: readonly number[]): void {
    const versions = errorsMs.map((errorMs) => {
      const time = this.startMs + ++this.minute * MINUTE_MS + errorMs;
      return { key: "k", revision: 10 + this.minute, time, item: { key: "k", value: `${this.minute}` } };
    });
    const { revision, time } = versions.at(-1)!;
    const retention = retentionAt([time], this.writer.pruningClock, versions.length * MINUTE_MS);
    const stamp = { revision, time, complete_at: time, quota: null };
    this.writer.append(versions, stamp, { ...retention, keepMs: 60 * MINUTE_MS });
  }

  valueAt(minute: number): number {
    return Number(this.read(`@${(this.startMs + (minute + 0.5) * MINUTE_MS) / 1000}`)[0]!.value);
  }

  get oldest(): unknown {
    return this.query("SELECT min(value + 0) FROM _versions")[0]![0];
  }
}

for (const [direction, errorMs] of [["ahead", 40 * DAY_MS], ["behind", -40 * DAY_MS]] as const) {
  systemTest(
    `an archive refuses only the times at which all clocks were far ${direction}, and prunes nothing early`,
    () => {
      using run = new Run();
      run.pass(10);
      run.pass(5, errorMs);
      run.pass(10);
      assertEquals([5, 9, 16, 20].map((minute) => run.valueAt(minute)), [5, 9, 16, 20]);
      assertThrows(() => run.valueAt(12), ConfigurationError, "wrong clocks");
      assertEquals(run.oldest, 1);
      run.pass(75);
      assertEquals(run.oldest, 40);
    },
  );
}

systemTest("a time that the clocks have shown twice is refused, also if they went back within one commit", () => {
  using run = new Run();
  run.pass(10);
  run.commit([0, 0, -5 * MINUTE_MS, -5 * MINUTE_MS, 0, 0]);
  run.pass(5);
  assertEquals([7, 15, 18].map((minute) => run.valueAt(minute)), [7, 15, 18]);
  for (const minute of [8, 11]) assertThrows(() => run.valueAt(minute), ConfigurationError, "showed it twice");
});

systemTest("one wrong clock does not advance the time from which --keep counts", () => {
  for (const stored of [null, 1000]) assertEquals(retentionAt([40 * DAY_MS, 2000], stored, 600).clock, 2000);
});
