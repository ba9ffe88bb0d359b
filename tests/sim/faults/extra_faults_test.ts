// Clocks that somebody sets, machines that are suspended, and connections that are lost one by one.
import { connectedMajority } from "../../../src/sim/faults/losses.ts";
import { Storm } from "../../../src/sim/storm.ts";
import type { Subject } from "../../../src/sim/subject.ts";
import { assert, assertEquals } from "../../assert.ts";
import { quietWorld } from "../worlds.ts";

/** The kinds of events of some storms. */
function kindsOf(subject: Subject): Set<string> {
  const kinds = new Set<string>();
  for (let seed = 0; seed < 20; seed++) {
    new Storm({ seed, forks: [] }, { nodes: 3, stormMs: 4000, ...subject }, ({ kind }) => void kinds.add(kind)).run();
  }
  return kinds;
}

Deno.test("wall clocks are set, machines suspended and older copies put back, only in storms that ask for it", () => {
  const [usual, extra] = [kindsOf({}), kindsOf({ faults: ["clocks", "copies"] })];
  for (const kind of ["set_clock", "suspend", "put_back"]) {
    assertEquals([usual.has(kind), extra.has(kind)], [false, true], kind);
  }
});

Deno.test("a wall clock that is set leaves the monotonic clock alone, and a suspension stops only that one", () => {
  const world = quietWorld();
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

Deno.test("the timers of a suspended machine wait for its monotonic clock", () => {
  const world = quietWorld();
  const dueMs = () => [...world.timers("A").values()].map((timer) => timer.dueMs);
  const before = dueMs();
  assert(before.length > 0);
  world.step({ kind: "suspend", node: "A" }, 10);
  world.step({ kind: "resume", node: "A" }, 5010);
  assertEquals(dueMs(), before.map((ms) => ms + 5000));
});

Deno.test("a cluster can go on while one voter reaches a majority in both directions", () => {
  const world = quietWorld({ shortcuts: ["saves"] });
  const connected = () => [...connectedMajority(world) ?? []].join("");
  assertEquals(connected(), "ABC");
  world.step({ kind: "cut", from: "A", to: "C" });
  assertEquals(connected(), "ABC", "B reaches both");
  world.step({ kind: "cut", from: "B", to: "A" });
  assertEquals(connected(), "BC", "nobody works with A");
  world.step({ kind: "cut", from: "C", to: "B" });
  assertEquals(connected(), "", "each is alone");
});
