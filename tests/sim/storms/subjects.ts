import { collection, machine } from "../../../src/machine/machine.ts";
import { MasterNode } from "../../../src/mod.ts";
import { REPLACING, WITH_CHURN, WITH_MASTER } from "../../../src/sim/bugs/bug.ts";
import { WITH_ZOMBIE } from "../../../src/sim/bugs/reads.ts";
import type { Subject } from "../../../src/sim/storms/subject.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";

const Counter = machine({
  name: "counter",
  collections: { totals: collection<"sum", number>() },
  commands: { add: ({ totals }, amount: number) => totals.set("sum", (totals.get("sum") ?? 0) + amount) },
});

export const COUNTING: Subject = {
  createMachine: () => new Counter(),
  sample: (random) => JSON.stringify(["add", Math.floor(1000 * random())]),
};

/** Configurations of the real node that the options of `paxos sim` cannot select. */
export const SUBJECTS: Readonly<Record<string, Subject>> = {
  "nodes with a master, aimed at leases": WITH_MASTER,
  "membership changes": WITH_CHURN,
  "membership changes with a master": { ...WITH_CHURN, nodeClass: MasterNode },
  "members that replace each other": REPLACING,
  "membership changes during bootstrap": { ...WITH_CHURN, founded: false },
  "any disks lost during bootstrap": { founded: false, faults: ["losses"], stormMs: 2000 },
  "any disks lost with a master": { faults: ["losses"], nodeClass: MasterNode, stormMs: MASTER_STORM_MS },
  "rollbacks during bootstrap": { founded: false, faults: ["copies"] },
  "rollbacks during bootstrap with a master": {
    founded: false,
    faults: ["copies"],
    nodeClass: MasterNode,
    stormMs: MASTER_STORM_MS,
  },
  "replaced hosts that keep running": WITH_ZOMBIE,
  "clones, moves, old nodes and lost majorities": { faults: ["hosts"], nodes: 3, stormMs: MASTER_STORM_MS },
  "a custom state machine": COUNTING,
  "a custom state machine with a master": { ...COUNTING, nodeClass: MasterNode, stormMs: MASTER_STORM_MS },
};
