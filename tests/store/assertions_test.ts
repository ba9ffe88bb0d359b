// The assertions of the store stop a node at a bug, and never because of its input.
import { Stage } from "../../src/node/replication/transfer/stage.ts";
import type { InstanceChanges } from "../../src/store/rows/changes.ts";
import { Contents } from "../../src/store/rows/contents.ts";
import { revisionAt } from "../../src/store/steps.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { transact } from "../node/execution/store_requests.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { Replica, set } from "./replica.ts";
import { entryOf } from "../support/operations.ts";
import { loadState } from "../../src/node/log/replay.ts";
import { BASE } from "../system/storage/sample_state.ts";
import { ChainState } from "../../src/store/chain_state.ts";
import { Members } from "../../src/store/members.ts";

const TWO_WRITES = [{ key: "k", value: "1" }, { key: "k", value: "2" }];
const recordAt = (at: number): InstanceChanges => [at, [["k", "", at]]];

function assertViolates(rule: string, run: () => unknown): void {
  assertThrows(run, Error, `invariant violated: ${rule}`);
}

Deno.test("a repeated or falling revision stops the node instead of becoming a refusal", () => {
  for (const slope of [0, -1]) {
    const replica = new Replica();
    Object.assign(replica.state, { revisionAt: (at: number, position: number) => revisionAt(at, slope * position) });
    assertViolates("revisions rise", () => replica.apply(TWO_WRITES));
  }
});

Deno.test("a node stops if it applies an entry at an earlier instance", () => {
  const cluster = new VirtualCluster({ nodes: ["A"] });
  transact(cluster, set("k", "1"));
  const node = cluster.node("A");
  node.instanceNumber = 0;
  const entry = entryOf({ value: "late", session: [0, "late", 1] });
  assertViolates("the history is in the order", () => node["applyChosenEntry"](entry));
});

Deno.test("a change that bypasses the size accounting stops the next update or expiry", () => {
  const bugs: Record<string, (contents: Contents) => void> = {
    "keys": ({ rows }) => rows.finishWrites(7),
    "leases": ({ leases }) => leases.write("l", { id: "l", createRevision: 1, revision: 1 }),
    "lock delays": ({ delays }) => delays.add("k", "l"),
  };
  for (const [what, bug] of Object.entries(bugs)) {
    const replica = new Replica();
    bug(replica.store.contents);
    assertViolates(`the size of the ${what}`, () => replica.run({ op: "delete", key: "k" }));
    assertViolates(`the size of the ${what}`, () => replica.apply([], { expired: [] }));
  }
});

Deno.test("a state transfer ignores a message whose changes are out of order, or beyond its end", () => {
  const copying = new Stage("first", null);
  copying.add({ since: 5, upTo: 5, changes: [], page: { cursor: "", next: "kb", rows: [], leases: [] } }, null);
  for (const stage of [copying, new Stage("first", 5)]) {
    const add = (...instances: number[]) => stage.add({ since: 5, upTo: 8, changes: instances.map(recordAt) }, null);
    assertEquals([add(7, 6), add(6, 8), add(6, 7)], [false, false, true]);
  }
});

Deno.test("a saved log whose changes are out of order loads, and takes further changes", () => {
  const contents = new Contents();
  const tail = [7, 6, 99].map(recordAt);
  for (const [, changes] of tail) contents.replay(changes);
  const log = { directory: "d", generation: 1, first: 0, next: 0, historyFrom: 0, tail };
  const chain = new ChainState(new Members([]));
  loadState({ ...BASE, snapshot: { ...BASE.snapshot, digest: contents.digest }, log }, null!, chain);
  chain.contents.record(recordAt(8));
  assertEquals(chain.contents.history.latest, 8);
});

Deno.test("writes work after a snapshot with future rows or duplicate keys, and at a huge instance number", () => {
  const replica = new Replica();
  replica.state.restore({ ...replica.state.save(), machine: [["k", "", 99], ["k", "again", 98]] });
  assertEquals([replica.run(set("k")), replica.run({ op: "delete", key: "k" })], ["ok", "ok"]);
  replica.instanceNumber = 2 ** 51;
  assertEquals(replica.apply(TWO_WRITES).map(({ kind }) => kind), ["applied", "applied"]);
});
