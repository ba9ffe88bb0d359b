import { PROTOCOL_VERSION } from "../../../src/store/protocol_version.ts";
import type { Clocks } from "../../../src/system/platform/clock.ts";
import { CHECK_INTERVAL_MS, HealthMonitor } from "../../../src/server/host/health_monitor.ts";
import { assertEquals } from "../../assert.ts";

/** A `HealthMonitor` with fake clocks and a record of its warnings. */
class Fixture implements Clocks {
  mono = 0;
  wall = 1e12;
  readonly warnings: string[] = [];
  readonly monitor = new HealthMonitor("A", (text) => this.warnings.push(text), this);

  monotonicMs(): number {
    return this.mono;
  }

  wallMs(): number {
    return this.wall;
  }

  /** Advances both clocks, running the check once per interval. */
  advance(intervals: number): void {
    for (let interval = 0; interval < intervals; interval++) {
      this.mono += CHECK_INTERVAL_MS;
      this.wall += CHECK_INTERVAL_MS;
      this.monitor.checkClocks();
    }
  }

  texts(): string[] {
    return this.monitor.diagnostics([]).map(({ kind, about, text }) => `${kind} ${about}: ${text}`);
  }
}

Deno.test("steady clocks and a sub-second jump produce no diagnostics", () => {
  const fixture = new Fixture();
  fixture.advance(1000);
  fixture.wall += 900;
  fixture.advance(1);
  assertEquals([fixture.texts(), fixture.warnings], [[], []]);
});

Deno.test("a wall clock jump in either direction is reported for ten minutes", () => {
  const fixture = new Fixture();
  fixture.advance(3);
  fixture.wall += 3_600_000;
  fixture.advance(1);
  assertEquals(fixture.texts(), ["clock_jump A: the wall clock of node A jumped forward by 3600.0 s"]);
  fixture.advance(90);
  assertEquals(fixture.texts(), ["clock_jump A: the wall clock of node A jumped forward by 3600.0 s, 90 s ago"]);
  fixture.advance(511);
  assertEquals(fixture.texts(), []);
  fixture.wall -= 5000;
  fixture.advance(1);
  assertEquals(fixture.texts(), ["clock_jump A: the wall clock of node A jumped back by 5.0 s"]);
  assertEquals(fixture.warnings.length, 2);
});

Deno.test("a process pause is reported, but time spent saving is reported as a slow disk", () => {
  const fixture = new Fixture();
  fixture.mono += 5000;
  fixture.wall += 5000;
  fixture.monitor.checkClocks();
  assertEquals(fixture.texts(), ["stood_still A: the process of node A was paused for 4.0 s"]);
  fixture.advance(61);
  assertEquals(fixture.texts(), []);
  fixture.mono += 4000;
  fixture.wall += 4000;
  fixture.monitor.saved(3000);
  fixture.monitor.checkClocks();
  assertEquals(fixture.texts(), ["slow_disk A: the disk of node A is slow: a save took 3.0 s"]);
  fixture.advance(61);
  fixture.mono += 4000;
  fixture.wall += 4000;
  fixture.monitor.checkClocks(() => "the command plan");
  assertEquals(fixture.texts(), ["stood_still A: node A spent 3.0 s in the command plan of the state machine"]);
});

Deno.test("a save of 250 ms is reported only if the disk is slower than the peers' disks", () => {
  const fixture = new Fixture();
  fixture.monitor.saved(900, false);
  fixture.monitor.saved(249, true);
  assertEquals(fixture.texts(), []);
  fixture.monitor.saved(300, true);
  assertEquals(fixture.texts(), ["slow_disk A: the disk of node A is slow: a save took 0.3 s"]);
});

Deno.test("dropped messages are logged once, and appear in the status only if they explain a silent peer", () => {
  const fixture = new Fixture();
  const texts = (...silent: string[]) =>
    fixture.monitor.diagnostics(silent.map((name) => ({ name, addresses: [`127.0.0.1:${"ABC".indexOf(name)}`] })))
      .map(({ kind, about, text }) => `${kind} ${about}: ${text}`);
  for (let second = 0; second < 60; second++) {
    fixture.monitor.onAuthFailure("127.0.0.1:2", { refused: "another secret", sender: "C", fingerprint: "3f2a9c01" });
    fixture.monitor.onAuthFailure("127.0.0.1:8", { refused: "no tag of the secret", sender: null, fingerprint: null });
    fixture.monitor.onMismatch("B", 'belongs to cluster "bank"');
    fixture.advance(1);
  }
  const differs = 'other_configuration B: node B belongs to cluster "bank", so node A drops what it sends, 1 s ago';
  const secret =
    "wrong_secret C: datagrams of node C from 127.0.0.1:2 carry a tag of another secret, 3f2a9c01, so node A drops them, 1 s ago";
  assertEquals([texts(), texts("B"), texts("B", "C")], [[], [differs], [differs, secret]]);
  assertEquals(fixture.warnings.length, 2);
  fixture.advance(20);
  assertEquals(texts("B", "C"), []);
});

const PROTOCOLS = [
  { protocol: null, theirs: "an earlier protocol", toUpgrade: "B" },
  { protocol: PROTOCOL_VERSION - 1, theirs: `protocol ${PROTOCOL_VERSION - 1}`, toUpgrade: "B" },
  { protocol: PROTOCOL_VERSION + 1, theirs: `protocol ${PROTOCOL_VERSION + 1}`, toUpgrade: "A" },
];

Deno.test("a member with another protocol is logged once with the node to upgrade, and reported until it matches", () => {
  for (const { protocol, theirs, toUpgrade } of PROTOCOLS) {
    const fixture = new Fixture();
    for (let second = 0; second < 60; second++) {
      fixture.advance(1);
      fixture.monitor.onOtherProtocol("B", protocol);
      fixture.monitor.onSameProtocol("C");
    }
    const text = `node B has ${theirs}, and cannot work with node A, which has protocol ${PROTOCOL_VERSION}`;
    const next = `upgrade node ${toUpgrade}: the nodes of one release serve whenever they are a majority`;
    assertEquals(fixture.warnings, [`${text}: ${next}`]);
    assertEquals(fixture.monitor.diagnostics([]), [
      { kind: "other", code: "other_protocol", about: toUpgrade, text, next },
    ]);
    fixture.monitor.onSameProtocol("B");
    assertEquals(fixture.texts(), [], theirs);
  }
});

Deno.test("a member with another protocol is no longer reported once it has been silent for 15 s", () => {
  const fixture = new Fixture();
  fixture.monitor.onOtherProtocol("B", null);
  fixture.advance(15);
  assertEquals(fixture.texts().length, 1);
  fixture.advance(1);
  assertEquals(fixture.texts(), []);
});

Deno.test("the health monitor remembers at most 64 senders", () => {
  const fixture = new Fixture();
  const silent = Array.from({ length: 1000 }, (_, at) => ({ name: `N${at}`, addresses: [] }));
  for (const { name } of silent) fixture.monitor.onMismatch(name, "has leases of 1 ms");
  assertEquals(fixture.monitor.diagnostics(silent).length, 64);
});
