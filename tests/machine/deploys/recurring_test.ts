// Recurring commands across versions. Their timers have no argument, and the build that declares them schedules them.
import { collection, eachTimer, machine, type MachineVersion } from "../../../src/machine/machine.ts";
import { assert, assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { machineOptions } from "../machines.ts";

const CLOCK = machineOptions({
  name: "clock",
  collections: { runs: collection<number, string>() },
  commands: { tick: ({ runs }, given?: unknown) => runs.set(runs.count(), typeof given) },
  recurring: { tick: { everyMs: 2000 } },
});
const Clock = machine(CLOCK);
const Broken = machine({ ...CLOCK, commands: { tick: () => JSON.parse("") } });

const next = (version: MachineVersion<"runs">) => machine({ ...CLOCK, versions: { 2: version } });
const CHANGES = {
  "a conversion": next({ calls: { tick: { argument: () => "converted" } } }),
  "no conversion": next({ calls: { tick: {} } }),
  "eachTimer": next({ data: eachTimer("tick", (old) => old), calls: { tick: {} } }),
  "a new name": machine({
    ...CLOCK,
    versions: { 2: { calls: { tick: { as: "beat" } } } },
    commands: { beat: CLOCK.commands.tick },
    recurring: { beat: { everyMs: 2000 } },
  }),
};

for (const [mode, nodeClass] of Object.entries(MODES)) {
  for (const [change, Next] of Object.entries(CHANGES)) {
    Deno.test(`a recurring command with ${change} goes on without an argument, ${mode}`, async () => {
      const cluster = new DeployCluster(Clock, { nodeClass });
      cluster.deploy(Next, "AB");
      const { length } = cluster.stored("runs");
      cluster.deploy(Next, "C");
      assert(cluster.stored("runs").length > length);
      assertEquals(new Set(cluster.stored("runs")), new Set(["undefined"]));
      await assertSeen(cluster, ALL_WELL);
    });

    Deno.test(`a failed run of a recurring command can be retried in a version with ${change}, ${mode}`, () => {
      const cluster = new DeployCluster(Broken, { nodeClass });
      cluster.Machine = Next;
      cluster.restart(NAMES);
      assert(Object(cluster.do('[".timers.retry",{"state":"failed"}]')).retried > 0);
      const { timers } = cluster.everywhere(".timers", { state: "all" });
      assertEquals(timers.length, 1, JSON.stringify(timers));
    });
  }
}
