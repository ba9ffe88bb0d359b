// The planted bug `starved-timers` covers the other direction of starvation.
import { definitionOf } from "../../../src/cli/sim/machine_definition.ts";
import { machine } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import type { Call } from "../../../src/machine/run/call.ts";
import { Scheduler } from "../../../src/machine/run/scheduler.ts";
import { SLOW_MS } from "../../../src/machine/run/time_limit.ts";
import { STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import { Storm, type Subject } from "../../../src/sim/storms/storm.ts";
import { CALL_MS, type NodeClass } from "../../../src/sim/world/host.ts";
import type { Replicable } from "../../../src/machine/program.ts";
import { withParts } from "../../../src/sim/world/with_parts.ts";
import { assert, assertEquals, assertMatch } from "../../assert.ts";
import { MODES } from "../../machine/machine_cluster.ts";
import { longTest } from "../../permissions.ts";
import Conveyor from "../../machine/examples/conveyor.ts";

function runDrill(Machine: new () => Replicable, nodeClass: NodeClass, changes: Subject = {}) {
  const { sample, check } = definitionOf(new Machine());
  const cluster = { nodeClass, nodes: 3, stormMs: 1, founded: true, bare: true, losesForGood: false };
  const subject = { ...cluster, createMachine: () => new Machine(), sample, check, ...changes };
  const storm = new Storm({ seed: 1, forks: [] }, subject);
  const { violation } = storm.run();
  const host = storm.world.hosts.get("A")!;
  assert(host[CALL_MS] !== null, `the storm has not reached the drill: ${violation?.message}`);
  return { violation, node: host.node! };
}

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`in a storm, commands take turns with timers that are always due, ${mode}`, () => {
    assertEquals(runDrill(Conveyor, nodeClass).violation, null);
  });
}

longTest("the fairness drill detects a scheduler that always runs timers first (A8)", () => {
  class RunsTimersFirst extends Scheduler {
    /** Any earlier, the starvation would fail the storm before its drill. */
    #isInDrill = false;

    override charge(call: Call, tookMs: number): void {
      this.#isInDrill ||= tookMs > 0 && tookMs < SLOW_MS;
      super.charge(call, tookMs);
    }

    override rankOf(call: Call): number {
      return this.#isInDrill && call.kind === "timer" ? Number.MIN_SAFE_INTEGER : super.rankOf(call);
    }
  }
  const { violation } = runDrill(Conveyor, withParts(MasterNode, { Scheduler: RunsTimersFirst }));
  assertMatch(violation!.message, /a command got no answer/);
});

Deno.test("a storm does not blame the nodes for a timer whose command was removed", () => {
  const Old = machine({
    name: "renamed",
    collections: {},
    commands: { plan: (_, __: void, { now, timers }) => void timers.schedule(now + 500, "ring"), ring() {} },
  });
  const New = machine({ name: "renamed", collections: {}, commands: { chime() {} }, sample: () => ["chime"] });
  const earlierBuilds = [{ createMachine: () => new Old(), sample: () => "plan" }];
  const { violation, node } = runDrill(New, MasterNode, { earlierBuilds, stormMs: STORM_MS });
  assertEquals([violation, [...node.execution.runtime!.background.waiting]], [null, [["ring", "missing"]]]);
});
