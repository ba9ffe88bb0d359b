// The rules for several clusters on one network, and for their creation.
import { MachineState } from "../../../src/machine/run/machine_state.ts";
import { firstEntry } from "../../../src/node/membership/bootstrap.ts";
import type { NodeState } from "../../../src/node/node_state.ts";
import { Members } from "../../../src/store/members.ts";
import { BootstrapChecker } from "../../../src/sim/checkers/bootstrap.ts";
import { ClustersChecker } from "../../../src/sim/checkers/clusters.ts";
import { TrueChain } from "../../../src/sim/checkers/true_chain.ts";
import { assertEquals } from "../../assert.ts";

const nameOf = (storageId: string): string => storageId[0]!.toUpperCase();
const emptyState = (names: readonly string[]) => new MachineState(new Members(names.map((name) => [name, name])));

/** Returns the state of a disk after instance 0 of the cluster with these storage IDs. */
function stateOf(memory: string, seats: readonly string[]): NodeState {
  const state = emptyState(seats.map(nameOf));
  const members = seats.map((id) => ({ name: nameOf(id), address: nameOf(id), memory: id, firstInstance: 1 }));
  state.apply(firstEntry(members), 0);
  const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
  const wasMember = seats.includes(memory);
  return { memory, wasMember, instanceNumber: 1, snapshot: state.save(), acceptor, leaseWindowMs: 0 };
}

const OLD = ["a1", "b1", "c1"];
const NEW = ["a2", "b2", "c1"];

function clustersChecker(): ClustersChecker {
  const create = (names: readonly string[]) => ({ chain: new TrueChain(emptyState(names)), checkers: [] });
  return new ClustersChecker(create(["A", "B", "C"]), create);
}

Deno.test("the clusters checker lets only a storage ID that was never a member move to another cluster", () => {
  const checker = clustersChecker();
  assertEquals([OLD, NEW].map((seats) => checker.saved("A", stateOf("a2", seats))?.kind), [undefined, undefined]);
  assertEquals([OLD, NEW].map((seats) => checker.saved("C", stateOf("c1", seats))?.kind), [undefined, "chain"]);
});

Deno.test("the clusters checker counts a cluster as live once a quorum stores it at the same time", () => {
  const checker = clustersChecker();
  checker.saved("A", stateOf("a1", OLD));
  checker.lost("A");
  checker.saved("B", stateOf("b1", OLD));
  checker.saved("A", stateOf("a2", NEW));
  assertEquals([checker.count, checker.liveId], [2, undefined]);
  checker.saved("C", stateOf("c1", NEW));
  assertEquals(checker.liveId, stateOf("c1", NEW).snapshot.clusterId);
});

Deno.test("the bootstrap checker requires a create request for a member's storage ID, without waitForAll", () => {
  const violationAfter = (memory: string) => {
    const checker = new BootstrapChecker(new Map(), false);
    checker.requested({ operation: "create", requestId: "1", memory });
    return checker.saved("A", stateOf("a2", NEW))?.kind;
  };
  assertEquals(["a2", "a1"].map(violationAfter), [undefined, "validity"]);
});

Deno.test("a new cluster may choose a value only if the older disks of its members were lost or still empty", () => {
  const violationAfter = (...steps: ("C joins" | "C is lost" | "all are heard")[]) => {
    const checker = new BootstrapChecker(new Map(), true);
    for (const step of steps) {
      if (step === "C joins") checker.saved("C", stateOf("c1", OLD));
      if (step === "C is lost") checker.lost("C");
      for (const memory of step === "all are heard" ? NEW : []) {
        checker.sent(nameOf(memory), {
          type: "hello",
          instanceNumber: 0,
          hello: { memory, asks: false, mode: "none" },
        });
      }
    }
    const state = stateOf("a2", NEW);
    checker.saved("A", state);
    const chosen = { kind: "chosen", instanceNumber: 1, entry: {}, results: [] } as const;
    return checker.announced({ name: "A", ...state }, chosen)?.kind;
  };
  assertEquals(violationAfter("C joins", "all are heard"), "agreement");
  assertEquals(violationAfter("C joins", "C is lost", "all are heard"), undefined);
  assertEquals(violationAfter("all are heard", "C joins"), undefined);
});
