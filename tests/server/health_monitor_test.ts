import type { Clocks } from "../../src/platform/clock.ts";
import { HealthMonitor, WATCH_INTERVAL_MS } from "../../src/server/health_monitor.ts";
import { assertEquals } from "../assert.ts";

/** A watchman whose clocks the test sets; what he tells, and his troubles. */
class Watch implements Clocks {
  mono = 0;
  wall = 1e12;
  readonly told: string[] = [];
  readonly man = new HealthMonitor("A", (text) => this.told.push(text), this);

  monotonicMs(): number {
    return this.mono;
  }

  wallMs(): number {
    return this.wall;
  }

  /** Both clocks go on, and he looks once an interval. */
  pass(intervals: number): void {
    for (let interval = 0; interval < intervals; interval++) {
      this.mono += WATCH_INTERVAL_MS;
      this.wall += WATCH_INTERVAL_MS;
      this.man.look();
    }
  }

  texts(): string[] {
    return this.man.troubles([]).map(({ kind, about, text }) => `${kind} ${about}: ${text}`);
  }
}

Deno.test("clocks that go on alike, and look after look, are no trouble", () => {
  const watch = new Watch();
  watch.pass(1000);
  watch.wall += 900;
  watch.pass(1);
  assertEquals([watch.texts(), watch.told], [[], []]);
});

Deno.test("a wall clock that jumps is told of for ten minutes, either way", () => {
  const watch = new Watch();
  watch.pass(3);
  watch.wall += 3_600_000;
  watch.pass(1);
  assertEquals(watch.texts(), ["clock_jump A: the wall clock of node A jumped forward by 3600.0 s"]);
  watch.pass(90);
  assertEquals(watch.texts(), ["clock_jump A: the wall clock of node A jumped forward by 3600.0 s, 90 s ago"]);
  watch.pass(511);
  assertEquals(watch.texts(), []);
  watch.wall -= 5000;
  watch.pass(1);
  assertEquals(watch.texts(), ["clock_jump A: the wall clock of node A jumped back by 5.0 s"]);
  assertEquals(watch.told.length, 2);
});

Deno.test("a process that stood still is told of, and one that waited for its disk is told of as that", () => {
  const watch = new Watch();
  watch.mono += 5000;
  watch.wall += 5000;
  watch.man.look();
  assertEquals(watch.texts(), ["stood_still A: the process of node A stood still for 4.0 s"]);
  watch.pass(61);
  assertEquals(watch.texts(), []);
  watch.mono += 4000;
  watch.wall += 4000;
  watch.man.saved(3000);
  watch.man.look();
  assertEquals(watch.texts(), ["slow_disk A: the disk of node A is slow: a save took 3.0 s"]);
});

Deno.test("messages that are dropped are logged once, and are a problem only if they explain why a peer is silent", () => {
  const watch = new Watch();
  const texts = (...silent: string[]) =>
    watch.man.troubles(silent.map((name) => ({ name, addresses: [`127.0.0.1:${"ABC".indexOf(name)}`] })))
      .map(({ kind, about, text }) => `${kind} ${about}: ${text}`);
  for (let second = 0; second < 60; second++) {
    watch.man.unproved("127.0.0.1:2", { refused: "another secret", sender: "C", fingerprint: "3f2a9c01" });
    watch.man.unproved("127.0.0.1:8", { refused: "no tag of the secret", sender: null, fingerprint: null });
    watch.man.differs("B", 'belongs to cluster "bank"');
    watch.pass(1);
  }
  const differs = 'other_configuration B: node B belongs to cluster "bank", so node A drops what it sends, 1 s ago';
  const secret =
    "wrong_secret C: datagrams of node C from 127.0.0.1:2 carry a tag of another secret, 3f2a9c01, so node A drops them, 1 s ago";
  assertEquals([texts(), texts("B"), texts("B", "C")], [[], [differs], [differs, secret]]);
  assertEquals(watch.told.length, 2);
  watch.pass(20);
  assertEquals(texts("B", "C"), []);
});

Deno.test("senders with made-up names take no memory", () => {
  const watch = new Watch();
  const silent = Array.from({ length: 1000 }, (_, at) => ({ name: `N${at}`, addresses: [] }));
  for (const { name } of silent) watch.man.differs(name, "has leases of 1 ms");
  assertEquals(watch.man.troubles(silent).length, 64);
});
