import { collection, defineMachine } from "../../src/machine/machine.ts";
import { FollowingNode, Values } from "../../src/mod.ts";
import { assertComplete, assertCurrent, assertNoEffect } from "../../src/node/machine/calls/invariants.ts";
import { OlderRuntime } from "../../src/node/machine/older/older_runtime.ts";
import { keyedRuntimeOf } from "../../src/node/machine/keyed/keyed_runtime.ts";
import { PLAIN_RUNTIME } from "../../src/node/machine/plain_runtime.ts";
import { migrationUpdate } from "../../src/node/machine/replicated/maintenance_updates.ts";
import { PARTS } from "../../src/node/replica/context.ts";
import type { Update } from "../../src/node/state/entry.ts";
import { InvariantViolation } from "../../src/paxos/chain/invariant.ts";
import { withParts } from "../../src/sim/world/with_parts.ts";
import { assert, assertEquals, assertThrows } from "../assert.ts";
import { VirtualCluster } from "../support/virtual_cluster.ts";
import { MachineCluster } from "./machine_cluster.ts";
import { ObjectSpeculation } from "../../src/node/machine/older/speculation.ts";
import { Rollout } from "../../src/node/machine/deploys/rollout.ts";
import { Call } from "../../src/node/state/calls.ts";

const Single = defineMachine({
  name: "counter",
  initial: { count: 0 },
  commands: { add: (state) => ++state.count },
});

const Keyed = defineMachine({
  name: "counter",
  collections: { counts: collection<string, number>() },
  commands: { add: ({ counts }) => counts.set("all", (counts.get("all") ?? 0) + 1) },
  queries: { count: ({ counts }) => counts.get("all") },
});

const Upgraded = defineMachine({
  ...Keyed.definition,
  version: 2,
  previous: Single,
  upgrade: ({ counts }, old: { count: number }) => counts.set("all", old.count),
});

const ADD: Update = { value: '["add"]', session: [0, "direct", 1] };

Deno.test("the built-in store has the plain runtime, and a subclass of Values the classic one", () => {
  assert(new VirtualCluster().node("A")[PARTS].runtime === PLAIN_RUNTIME);
  const custom = new VirtualCluster({ createMachine: () => new class extends Values {}() });
  assert(custom.node("A")[PARTS].runtime instanceof OlderRuntime);
});

Deno.test("a running node changes its runtime at an upgrade to collections, and keeps its counts of calls", () => {
  const cluster = new MachineCluster(Single);
  cluster.Machine = Upgraded;
  cluster.restart(["A", "B"]);
  const parts = cluster.node("A")[PARTS];
  cluster.command("add");
  assertEquals(parts.runtime.isKeyed, false);
  cluster.restart(["C"]);
  cluster.command("add");
  assertEquals(cluster.everywhere("count"), 2);
  assertEquals(parts.runtime.isKeyed, true);
  assertEquals(parts.runtime.reports.activity(() => true, true)!.commands[0]!.ok, 2);
});

Deno.test("maintenance has the bytes that nodes of 0.7 expect", () => {
  const expected = String.raw`{"value":"[\".migrate\",2]","session":[0,"",0],"timer":"_machine/.upkeep"}`;
  assertEquals(JSON.stringify(migrationUpdate(2)), expected);
});

Deno.test("an output stays current after a plain write, but not after a command", () => {
  const cluster = new MachineCluster(Keyed);
  const node = cluster.node("A");
  const ranIn = node.instanceNumber;
  cluster.write({ key: "other", value: "1" });
  assertCurrent(node, ranIn);
  assertThrows(() => assertCurrent(node, node.instanceNumber + 1), InvariantViolation);
  cluster.command("add");
  assertThrows(() => assertCurrent(node, ranIn), InvariantViolation);
});

for (const [kind, Machine] of Object.entries({ initial: Single, collections: Keyed })) {
  Deno.test(`a run that changes the state of a machine with ${kind} violates an invariant`, () => {
    const { state, instanceNumber } = new MachineCluster(Machine).node("A");
    assertThrows(
      () => assertNoEffect(state, () => state.apply({ updates: [ADD] }, instanceNumber)),
      InvariantViolation,
    );
  });
}

Deno.test("a speculation that is not reverted violates an invariant", () => {
  const { state, instanceNumber } = new MachineCluster(Single).node("A");
  const speculate = () => new ObjectSpeculation(state).run(ADD, { instanceNumber, position: 0, now: 0 });
  assertThrows(() => assertNoEffect(state, speculate), InvariantViolation);
});

Deno.test("a page that runs although no migration is due violates an invariant", () => {
  class Eager extends Rollout {
    override get work(): Rollout["work"] {
      return this.node.state.rules.hasBuiltIns ? super.work ?? "page" : null;
    }
  }
  const Machine = defineMachine({ ...Keyed.definition, migrations: {} });
  const nodeClass = withParts(FollowingNode, { Rollout: Eager });
  assertThrows(() => new MachineCluster(Machine, { nodeClass }), InvariantViolation, "migrates only data");
});

Deno.test("a cluster time that was built on a program's own view of the node needs no runtime", () => {
  const { name, env, state, heartbeats, time } = new MachineCluster(Keyed).node("A");
  assertEquals(Reflect.construct(time.constructor, [{ name, env, state }, heartbeats]).forQuery, time.forQuery);
});

Deno.test("a run without the output of a new command violates an invariant", () => {
  const node = new MachineCluster(Keyed).node("A");
  const run = { instanceNumber: node.instanceNumber, now: 0, updates: [ADD, { ...ADD, key: "other" }] };
  assertComplete(node, { ...run, outputs: [{}, null] });
  assertThrows(() => assertComplete(node, { ...run, outputs: [null, null] }), InvariantViolation);
  assertThrows(() => assertComplete(node, { ...run, outputs: [{}] }), InvariantViolation);
});

Deno.test("a query that bypasses the scheduler after a full slice violates an invariant", () => {
  const { scheduler } = keyedRuntimeOf(new MachineCluster(Keyed).node("A"))!.calls;
  const call = new Call("query", '["count"]');
  scheduler.charge(call, 100);
  assertThrows(() => scheduler.charge(call, 1), InvariantViolation);
});
