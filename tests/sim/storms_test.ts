// Few storms of each kind; tests/long has more, and `paxos sim` as many as you like.
import { FollowingNode, MasterNode, PlainNode } from "../../src/mod.ts";
import type { Entry } from "../../src/node/entry.ts";
import { PLAIN, RESTLESS, type Slip, WITH_MASTER } from "../../src/sim/bugs/bug.ts";
import { findBug } from "../../src/sim/bugs/index.ts";
import { mixed } from "../../src/sim/bugs/modes.ts";
import { MASTER_STORM_MS } from "../../src/sim/faults/fault_profile.ts";
import { assert } from "../assert.ts";
import Counter from "../support/counter.ts";
import { rage } from "./storms.ts";

Deno.test("storms over the real node break no rule, and each ends in a calm in which all is well", () => {
  assert(rage({}, 100) > 100 * 500, "storms in which nothing happens show nothing");
});

Deno.test("storms over nodes with a master break no rule", () => {
  rage({ nodeClass: MasterNode, stormMs: MASTER_STORM_MS }, 100);
});

Deno.test("storms that are aimed at leases, like those over their bugs, break no rule", () => {
  rage(WITH_MASTER, 100);
});

Deno.test("storms over nodes that may become master and others that only follow it break no rule", () => {
  rage({ ...WITH_MASTER, nodeClass: mixed(FollowingNode) }, 100);
  rage({ nodeClass: mixed(FollowingNode), stormMs: MASTER_STORM_MS }, 40);
});

Deno.test("storms in which members come and go and disks are lost break no rule", () => {
  rage(RESTLESS, 60);
  rage({ ...RESTLESS, founded: false, nodes: 4 }, 40);
  rage({ ...RESTLESS, nodeClass: MasterNode }, 60);
});

Deno.test("nodes of the first release and new ones work together, in either direction, and most clusters change their rules", () => {
  let changes = 0;
  const counting: Slip = (Base) =>
    class extends Base {
      override learn(entry: Entry): void {
        if (entry.version !== undefined) changes++;
        super.learn(entry);
      }
    };
  rage({ nodeClass: counting(PlainNode), faults: ["versions"] }, 60);
  rage({ nodeClass: counting(MasterNode), stormMs: MASTER_STORM_MS, faults: ["versions"] }, 60);
  assert(changes > 60, `${changes} nodes have learned of new rules`);
});

Deno.test("clusters of one and of two nodes work", () => {
  for (const nodes of [1, 2]) rage({ ...PLAIN, founded: false, nodes }, 40);
});

Deno.test("nodes replicate a state machine of your own", () => {
  const machines: Counter[] = [];
  const createMachine = () => {
    machines.push(new Counter());
    return machines.at(-1)!;
  };
  rage({ createMachine }, 40);
  assert(machines.some((machine) => machine.save() > 10_000), "nothing was counted");
});

Deno.test("with clocks that are off by far more than the bound nodes still agree, and come to an end", () => {
  rage({ ...findBug("clocks-beyond-bound")!.subject, tolerates: ["mastership", "linearizability"] }, 60);
});

Deno.test("in the storms entries carry several updates, too", () => {
  const sizes = new Map<number, number>();
  class Counting extends PlainNode {
    override learn(entry: Entry): void {
      const size = entry.updates?.length ?? 0;
      sizes.set(size, (sizes.get(size) ?? 0) + 1);
      super.learn(entry);
    }
  }
  rage({ ...PLAIN, nodeClass: Counting }, 40);
  assert((sizes.get(2) ?? 0) > 40 && [...sizes.keys()].some((size) => size > 2), JSON.stringify([...sizes]));
});
