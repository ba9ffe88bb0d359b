import { collection, machine } from "../../src/machine/machine.ts";
import { FollowingNode } from "../../src/mod.ts";
import { assertComplete, assertCurrent, assertNoEffect } from "../../src/machine/run/commands/invariants.ts";
import { migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import type { Entry } from "../../src/store/entry.ts";
import type { ClientUpdate } from "../../src/protocol/requests.ts";
import { InvariantViolation } from "../../src/paxos/chain/invariant.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { MachineCluster } from "./machine_cluster.ts";
import { Rollout } from "../../src/machine/deploys/rollout.ts";
import { Call } from "../../src/machine/run/call.ts";

const Counter = machine({
  name: "counter",
  collections: { counts: collection<string, number>() },
  commands: { add: ({ counts }) => counts.set("all", (counts.get("all") ?? 0) + 1) },
  queries: { count: ({ counts }) => counts.get("all") },
});

const ADD: ClientUpdate = { value: '["add"]', session: [0, "direct", 1] };

Deno.test("the built-in store has no runtime", () => {
  assert(new VirtualCluster().node("A").execution.runtime === null);
});

Deno.test("the stored form of a maintenance update never changes", () => {
  const expected = String.raw`{"value":"[\".migrate\",2]","session":[0,"",0],"timer":"_machine/.upkeep"}`;
  assertEquals(JSON.stringify(migrationCall(2)), expected);
});

Deno.test("an output stays current after a plain write, but not after a command", () => {
  const cluster = new MachineCluster(Counter);
  const node = cluster.node("A");
  const ranIn = node.instanceNumber;
  cluster.write({ key: "other", value: "1" });
  assertCurrent(node, ranIn);
  assertThrows(() => assertCurrent(node, node.instanceNumber + 1), InvariantViolation);
  cluster.command("add");
  assertThrows(() => assertCurrent(node, ranIn), InvariantViolation);
});

Deno.test("a run that changes the state of a machine violates an invariant", () => {
  const { state, instanceNumber } = new MachineCluster(Counter).node("A");
  const entry: Entry = { updates: [ADD], outputs: [{ writes: [["_machine/counts/all", "1"]] }] };
  assertThrows(
    () => assertNoEffect(state, () => state.apply(entry, instanceNumber)),
    InvariantViolation,
    "a run leaves the replicated state as it was",
  );
});

Deno.test("a page that runs although no migration is due violates an invariant", () => {
  class Eager extends Rollout {
    override get work(): Rollout["work"] {
      return this.node.state.dataVersion.isEmpty ? super.work : super.work ?? "page";
    }
  }
  const nodeClass = withParts(FollowingNode, { Rollout: Eager });
  assertThrows(() => new MachineCluster(Counter, { nodeClass }), InvariantViolation, "migrates only data");
});

Deno.test("a run without the output of a new command violates an invariant", () => {
  const node = new MachineCluster(Counter).node("A");
  const run = { instanceNumber: node.instanceNumber, now: 0, updates: [ADD, { ...ADD, key: "other" }] };
  assertComplete(node, { ...run, outputs: [{}, null] });
  assertThrows(() => assertComplete(node, { ...run, outputs: [null, null] }), InvariantViolation);
  assertThrows(() => assertComplete(node, { ...run, outputs: [{}] }), InvariantViolation);
});

Deno.test("a query that bypasses the scheduler after a full slice violates an invariant", () => {
  const { scheduler } = new MachineCluster(Counter).node("A").execution.runtime!;
  const call = new Call("query", '["count"]');
  scheduler.charge(call, 100);
  assertThrows(() => scheduler.charge(call, 1), InvariantViolation);
});
