// The assertions of transfers, leases and sessions stop a node when one of its parts is broken.
import { Stage } from "../../src/node/replication/transfer/stage.ts";
import { Heap } from "../../src/common/heap.ts";
import { ChainState } from "../../src/store/chain_state.ts";
import { Members } from "../../src/store/members.ts";
import { Sessions, type SessionState } from "../../src/store/sessions.ts";
import type { InstanceChanges } from "../../src/store/rows/changes.ts";
import { Lease } from "../../src/node/strategies/lease/lease.ts";
import { assertThrows } from "../assert.ts";

const recordAt = (at: number): InstanceChanges => [at, [["k", "", at]]];
const sliceOf = (since: number, upTo: number) => ({ since, upTo, changes: [recordAt(upTo - 1)] });

function assertViolates(rule: string, run: () => unknown): void {
  assertThrows(run, Error, `invariant violated: ${rule}`);
}

Deno.test("a transfer stage that accepts changes before it has a position violates an invariant", () => {
  class ContinuesAnything extends Stage {
    protected override continues = () => true;
  }
  assertViolates("a stage without a position", () => new ContinuesAnything("id", null).add(sliceOf(5, 8), null));
});

Deno.test("a transfer that rewinds its stage, or installs it before the last page, violates an invariant", () => {
  const stage = new Stage("id", 5);
  stage.add(sliceOf(5, 8), null);
  stage.upTo = 5;
  assertViolates("staged changes are in the order", () => stage.add(sliceOf(5, 6), null));
  const digest = { sum: 0, keys: 0, bytes: 0 };
  assertViolates("a stage is installed only after", () => new Stage("id", null).missingFor(digest, 0, null));
});

Deno.test("a node that becomes master by a lease that it has not proposed violates an invariant", () => {
  class MasterByAnyGrant extends Lease {
    protected override makesMaster = () => true;
  }
  const lease = new MasterByAnyGrant(1000);
  lease.begin("own", 0, 0);
  assertViolates("a master counts its lease", () => lease.learn({ node: "A", memory: "own" }, 1, 0));
});

Deno.test("using a deadline that has left the heap violates an invariant", () => {
  const heap = new Heap<string>();
  const removed = heap.add("a", 1);
  heap.add("b", 2);
  heap.remove(removed);
  assertViolates("only a node of the heap is removed", () => heap.remove(removed));
  assertViolates("only a node of the heap is moved", () => heap.move(removed, 3));
});

Deno.test("evicting a session that is no longer in the table violates an invariant", () => {
  const sessions = new Sessions(new ChainState(new Members([])).store, 1);
  const sessionAt = (at: number): SessionState => [0, `s${at}`, 1, at, true];
  const table = [1, 2, 3].map(sessionAt);
  sessions.restoreTable({ sessions: table, watermark: -1 });
  Object.assign(table[0]!, { 1: "renamed" });
  assertViolates("a session is evicted by its latest update", () => sessions.forget(3));
});
