import type { Plan } from "../../../src/sim/faults/fault_profile.ts";
import { isBootstrapping } from "../../../src/sim/faults/losses.ts";
import { drawIndependentFaults } from "../../../src/sim/storms/independent_faults.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

/** Runs storms, which must pass, and returns the kinds of their events. */
function kindsIn(subject: Subject, seeds: number): Set<string> {
  const kinds = new Set<string>();
  for (let seed = 0; seed < seeds; seed++) {
    const storm = new Storm(
      { seed, forks: [] },
      { nodes: 3, stormMs: 4000, ...subject },
      ({ kind }) => kinds.add(kind),
    );
    assertEquals(storm.run().violation, null, `seed ${seed}`);
  }
  return kinds;
}

longTest("storms clone disks, move nodes, bring back old nodes and lose majorities", () => {
  const kinds = kindsIn({ faults: ["hosts"], founded: true }, 30);
  assertEquals(["clone", "end_clone", "move", "stray", "unmount"].filter((kind) => !kinds.has(kind)), []);
});

longTest("storms with differing configurations still lose disks and remove members", () => {
  const kinds = kindsIn({ faults: ["files"], restless: true, stormMs: 12_000 }, 30);
  assertEquals(["wipe", "remove"].filter((kind) => !kinds.has(kind)), []);
});

Deno.test("storms run nodes with the server's rollback check and, mostly, its session table", () => {
  const nodes = Array.from({ length: 30 }, (_, seed) => new Storm({ seed, forks: [] }).world.hosts.get("A")!.node!);
  assert(nodes.every(({ options }) => options.recalls));
  assert(nodes.filter(({ options }) => options.maxSessions === undefined).length > 15);
});

longTest("checkers do not blame a node for the messages of another host under its name", () => {
  const storms = [
    ["files", 2000051, [[565, 2000063], [566, 2000064], [598, 2000095], [1104, 2000098]]],
    ["corruption", 2000503, [[1488, 2000511], [1537, 2000533]]],
  ] as const;
  for (const [fault, seed, forks] of storms) {
    const genes = { seed, forks: forks.map(([atEvent, seed]) => ({ atEvent, seed })) };
    assertEquals(new Storm(genes, { faults: [fault] }).run().violation, null, fault);
  }
});

longTest("a cluster recovers if all its nodes move during its bootstrap", () => {
  const span = { fromMs: 0, stormMs: 4000 };
  const subject: Subject = { faults: ["hosts"], nodes: 3, stormMs: span.stormMs, founded: false };
  const movesAllEarly = ({ atMs, fault }: Plan["faults"][number]) =>
    fault.kind === "move" && fault.names.length === 3 && atMs < 200;
  let moves = 0;
  for (let seed = 0; seed < 3000; seed++) {
    if (!drawIndependentFaults(subject, seed, ["A", "B", "C"], span).some(movesAllEarly)) continue;
    const storm: Storm = new Storm({ seed, forks: [] }, subject, ({ kind }) => {
      if (kind === "move" && isBootstrapping(storm.world)) moves++;
    });
    assertEquals(storm.run().violation, null, `seed ${seed}`);
  }
  assert(moves >= 100, `only ${moves} nodes have moved during a bootstrap`);
});
