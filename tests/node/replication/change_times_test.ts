// The times that the history keeps with the changes of each instance.
import { assert, assertEquals } from "../../assert.ts";
import { VirtualCluster } from "../../support/virtual_cluster.ts";

const START_MS = Date.parse("2026-02-01T08:00:00Z");
const HOUR_MS = 3_600_000;
const HEARTBEATS_MS = 5000;

class DatedCluster extends VirtualCluster {
  constructor(errorsMs: Record<string, number> = {}) {
    super({ datesChanges: true, wallMs: (name) => START_MS + (errorsMs[name] ?? 0) });
  }

  timesAt(name: string): (number | undefined)[] {
    return Array.from(this.node(name).state.store.history.since(0), ([record]) => record[2]);
  }

  /** Writes through A, and returns by how much the write's time misses the span from its start to its answer. */
  errorOfWrite(): number {
    const beganMs = START_MS + this.nowMs;
    const answers = this.propose("A", `${this.nowMs}`);
    assert(this.runUntil(() => answers.length > 0));
    const time = this.timesAt("A").at(-1)!;
    return Math.max(Math.floor(beganMs) - time, time - (START_MS + this.nowMs), 0);
  }
}

Deno.test("a write gets its time without any heartbeat", () => {
  const cluster = new DatedCluster();
  cluster.run(HEARTBEATS_MS);
  cluster.isLost = (_from, _to, { type }) => type === "hello";
  cluster.run(4 * HEARTBEATS_MS);
  assertEquals(cluster.errorOfWrite(), 0);
});

Deno.test("delayed heartbeats do not date a write before its start", () => {
  const cluster = new DatedCluster();
  cluster.delayMs = (_from, to) => to === "A" ? 700 : 1;
  cluster.run(2 * HEARTBEATS_MS);
  assertEquals(cluster.errorOfWrite(), 0);
});

for (const name of ["A", "B"]) {
  for (const errorMs of [HOUR_MS, -HOUR_MS]) {
    Deno.test(`a write through A has the right time if the clock of ${name} is off by ${errorMs} ms`, () => {
      const cluster = new DatedCluster({ [name]: errorMs });
      cluster.run(HEARTBEATS_MS);
      // The bound is a heartbeat's round trip, and its rounding.
      assert(cluster.errorOfWrite() <= 4);
    });
  }
}

Deno.test("the times of writes are right again once all clocks are corrected", () => {
  const errorsMs = { A: HOUR_MS, B: HOUR_MS, C: HOUR_MS };
  const cluster = new DatedCluster(errorsMs);
  cluster.run(HEARTBEATS_MS);
  assert(cluster.errorOfWrite() > HOUR_MS / 2);
  Object.assign(errorsMs, { A: 0, B: 0, C: 0 });
  cluster.run(HEARTBEATS_MS);
  assertEquals(cluster.errorOfWrite(), 0);
});

Deno.test("a node gets the times of the changes that it has missed, and keeps them through a restart", () => {
  const cluster = new DatedCluster();
  cluster.errorOfWrite();
  cluster.crash("C");
  for (let count = 0; count < 20; count++) cluster.errorOfWrite();
  const times = cluster.timesAt("A");
  assertEquals(times.filter(Number.isInteger).length, 21);
  cluster.start("C");
  cluster.run(HEARTBEATS_MS);
  cluster.crash("C");
  cluster.start("C");
  assertEquals(cluster.timesAt("C"), times);
});
