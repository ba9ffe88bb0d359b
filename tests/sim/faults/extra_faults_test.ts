// Clock jumps, suspended hosts and partial partitions.
import { connectedMajority } from "../../../src/sim/faults/losses.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { manualWorld } from "../world/manual_world.ts";

/** Collects the event kinds that occur in 20 storms. */
function kindsOf(subject: Subject): Set<string> {
  const kinds = new Set<string>();
  for (let seed = 0; seed < 20; seed++) {
    new Storm({ seed, forks: [] }, { nodes: 3, stormMs: 4000, ...subject }, ({ kind }) => void kinds.add(kind)).run();
  }
  return kinds;
}

longTest("clock jumps, suspensions and state rollbacks occur only when enabled", () => {
  const usual = kindsOf({});
  const extra = kindsOf({ faults: ["clocks", "copies"] });
  for (const kind of ["set_clock", "suspend", "put_back"]) {
    assertEquals([usual.has(kind), extra.has(kind)], [false, true], kind);
  }
});

Deno.test("a clock jump affects only the wall clock, and a suspension stops only the monotonic clock", () => {
  const world = manualWorld();
  const host = world.hosts.get("A")!;
  const read = () => [host.clockMs, host.wallMs];
  world.step({ kind: "set_clock", node: "A", byMs: -300 }, 1000);
  assertEquals(read(), [1000, 700]);
  world.step({ kind: "suspend", node: "A" }, 2000);
  world.step({ kind: "crash", node: "B" }, 5000);
  assertEquals(read(), [2000, 4700]);
  world.step({ kind: "resume", node: "A" }, 6000);
  assertEquals(read(), [2000, 5700]);
  world.step({ kind: "restart", node: "B" }, 7000);
  assertEquals(read(), [3000, 6700]);
});

Deno.test("suspending a host delays its timers by the length of the suspension", () => {
  const world = manualWorld();
  const dueMs = () => [...world.timers("A").values()].map((timer) => timer.dueMs);
  const before = dueMs();
  assert(before.length > 0);
  world.step({ kind: "suspend", node: "A" }, 10);
  world.step({ kind: "resume", node: "A" }, 5010);
  assertEquals(dueMs(), before.map((ms) => ms + 5000));
});

Deno.test("connectedMajority requires a voter that reaches a majority in both directions", () => {
  const world = manualWorld({ shortcuts: ["saves"] });
  const connected = () => [...connectedMajority(world) ?? []].join("");
  assertEquals(connected(), "ABC");
  world.step({ kind: "cut", from: "A", to: "C" });
  assertEquals(connected(), "ABC", "B reaches both");
  world.step({ kind: "cut", from: "B", to: "A" });
  assertEquals(connected(), "BC", "nobody works with A");
  world.step({ kind: "cut", from: "C", to: "B" });
  assertEquals(connected(), "", "each is alone");
});
