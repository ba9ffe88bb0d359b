// Clocks that are wrong for a while, on the follower's host and the nodes alike.
import { ArchiveClock } from "../../../src/backup/archive/cluster_probe.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { SampleArchive } from "./sample.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;

/** Writes one value a minute, which is the number of that minute, and keeps them for an hour. */
class Run extends SampleArchive {
  readonly startMs = Date.now() - DAY_MS;
  minute = 0;
  errorMs = 0;
  clock = this.#newClock();

  constructor() {
    super();
    this.time = this.startMs - 1000;
    this.list({});
  }

  #newClock(): ArchiveClock {
    return new ArchiveClock(() => this.startMs + this.minute * MINUTE_MS + this.errorMs, () => this.minute * MINUTE_MS);
  }

  restart(): void {
    this.writer[Symbol.dispose]();
    [this.writer, this.clock] = [this.open(), this.#newClock()];
  }

  pass(minutes: number, errorMs = 0): void {
    this.errorMs = errorMs;
    for (const end = this.minute + minutes; this.minute < end;) {
      const revision = 10 + ++this.minute;
      const time = this.clock.stamp();
      const retention = { now: time, clock: this.clock.forPruning(this.writer.pruningClock), keepMs: 60 * MINUTE_MS };
      const version = { key: "k", revision, time, item: { key: "k", value: `${this.minute}` } };
      this.writer.append([version], { revision, time, complete_at: time, quota: null }, retention);
    }
  }

  valueAt(minute: number): number {
    return Number(this.read(`@${(this.startMs + (minute + 0.5) * MINUTE_MS) / 1000}`)[0]!.value);
  }

  get oldest(): unknown {
    return this.query("SELECT min(value + 0) FROM _versions")[0]![0];
  }
}

for (const [direction, errorMs] of [["ahead", 40 * DAY_MS], ["behind", -40 * DAY_MS]] as const) {
  systemTest(`an archive neither restores newer data nor prunes early if a clock is briefly ${direction}`, () => {
    using run = new Run();
    run.pass(10);
    run.pass(5, errorMs);
    run.pass(10);
    assertEquals([5, 12, 20].map((minute) => run.valueAt(minute)), [5, errorMs > 0 ? 10 : 12, 20]);
    assertEquals(run.oldest, 1);
    run.pass(75);
    assertEquals(run.oldest, 40);
  });

  systemTest(`a follower that restarts while the clock is ${direction} drops nothing early, and prunes later`, () => {
    using run = new Run();
    run.pass(10);
    run.pass(2, errorMs);
    run.restart();
    run.pass(3, errorMs);
    run.restart();
    run.pass(10);
    assertEquals([5, 13, 20].map((minute) => run.valueAt(minute)), [5, errorMs > 0 ? 10 : 12, 20]);
    run.valueAt(13);
    assertMatch(run.warnings[0]!, errorMs > 0 ? /fell behind/ : /a clock has jumped/);
    assertEquals(run.oldest, 1);
    run.pass(75);
    assertEquals(run.oldest, 40);
  });
}
