// A thousand storms of each kind, none of which breaks a rule of the real node.
import { MasterNode } from "../../src/mod.ts";
import { REPLACING, RESTLESS, WITH_MASTER } from "../../src/sim/bugs/bug.ts";
import { WITH_ZOMBIE } from "../../src/sim/bugs/zombie.ts";
import type { Subject } from "../../src/sim/subject.ts";
import { MASTER_STORM_MS } from "../../src/sim/faults/fault_profile.ts";
import Counter from "../support/counter.ts";
import { rage } from "../sim/storms.ts";

const SUBJECTS: Readonly<Record<string, Subject>> = {
  "plain nodes": {},
  "nodes with a master": { nodeClass: MasterNode, stormMs: MASTER_STORM_MS },
  "nodes with a master, aimed at leases": WITH_MASTER,
  "members that come and go": RESTLESS,
  "members that come and go, and a master": { ...RESTLESS, nodeClass: MasterNode },
  "members that replace each other": REPLACING,
  "a cluster that is founded meanwhile": { ...RESTLESS, founded: false },
  "machines that were replaced and go on running": WITH_ZOMBIE,
  "a state machine of your own": { createMachine: () => new Counter() },
  "a state machine of your own, and a master": {
    createMachine: () => new Counter(),
    nodeClass: MasterNode,
    stormMs: MASTER_STORM_MS,
  },
};

for (const [name, subject] of Object.entries(SUBJECTS)) {
  Deno.test(`1,000 storms break no rule: ${name}`, () => void rage(subject, 1000));
}
