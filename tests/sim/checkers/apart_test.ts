// Which changes of cluster the checker of separately bootstrapped clusters allows.
import { ChainState } from "../../../src/node/apply/chain_state.ts";
import { Members } from "../../../src/node/state/members.ts";
import { ApartChecker } from "../../../src/sim/checkers/apart.ts";
import { TrueChain } from "../../../src/sim/checkers/true_chain.ts";
import { assertEquals } from "../../assert.ts";

const emptyState = (names: readonly string[]) => new ChainState(new Members(names.map((name) => [name, name])));

/** Node A follows the cluster of B and then that of C. Each stay names its storage ID and the one in its seat. */
function violationAfter(...stays: (readonly [storageId: string, seat: string | null])[]) {
  const files = new Map([["A", ["A", "B"]], ["B", ["A", "B"]], ["C", ["A", "C"]]]);
  const checker = new ApartChecker(files, (names) => ({ chain: new TrueChain(emptyState(names)), checkers: [] }));
  return stays.map(([memory, seat], index) => {
    const from = "BC"[index]!;
    const members = ["A", from].map((name) => ({ name, address: name, memory: name === "A" ? seat : name, since: 0 }));
    const snapshot = { ...emptyState([]).save(), members: { members, removed: [] } };
    const acceptor = { promisedId: null, acceptedId: null, acceptedValue: null };
    checker.sent(from, { type: "snapshot", instanceNumber: 1, snapshot, lease: "none", answers: null });
    checker.saved("A", { memory, wasMember: false, instanceNumber: 1, snapshot, acceptor, leaseWindowMs: 0 });
    const caughtUp = { kind: "caught_up", instanceNumber: 1, from } as const;
    return checker.announced({ name: "A", instanceNumber: 1, snapshot }, caughtUp);
  }).find((violation) => violation !== null)?.message;
}

const CHANGE = "node A of the cluster of A,B takes the state of the one of A,C";

Deno.test("a node that was never admitted may turn to another cluster with a new storage ID", () => {
  assertEquals(violationAfter(["first", null], ["second", null]), undefined);
});

Deno.test("a node may keep its storage ID only if the other cluster has admitted that", () => {
  assertEquals(violationAfter(["first", null], ["first", "first"]), undefined);
  assertEquals(violationAfter(["first", null], ["first", null]), CHANGE);
});

Deno.test("a member never turns to another cluster", () => {
  assertEquals(violationAfter(["first", "first"], ["second", null]), CHANGE);
  assertEquals(violationAfter(["first", "first"], ["first", "first"]), CHANGE);
});
