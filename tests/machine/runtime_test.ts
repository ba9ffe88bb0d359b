import { collection, machine } from "../../src/machine/machine.ts";
import { FollowingNode } from "../../src/mod.ts";
import { CommandRunner } from "../../src/machine/run/commands/command_runner.ts";
import { migrationCall } from "../../src/machine/run/maintenance_updates.ts";
import type { CommandCall, Commit } from "../../src/store/operations.ts";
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

const ADD: CommandCall = { kind: "command", text: '["add"]', session: [0, "direct", 1] };

Deno.test("a node without a state machine has no machine runtime", () => {
  assert(new VirtualCluster().node("A").execution.runtime === null);
});

Deno.test("the stored form of a maintenance update never changes", () => {
  const expected = String.raw`{"kind":"maintenance","text":"[\".migrate\",2]"}`;
  assertEquals(JSON.stringify(migrationCall(2)), expected);
});

/** Reuses a peer's output without checking that the state is still the one on which its command ran. */
class UncheckedRunner extends CommandRunner {
  protected override isUnchangedSince(): boolean {
    return true;
  }
}

Deno.test("a command's output can be reused after a plain write, but not after another command", () => {
  const cluster = new MachineCluster(Counter, { nodeClass: withParts(FollowingNode, { UncheckedRunner }) });
  const commit: Commit = { kind: "commit", session: ADD.session, call: ADD, writes: [], result: "1" };
  const reuseAt = (name: string, instanceNumber: number) => {
    const runtime = cluster.node(name).execution.runtime!;
    runtime.receive({ run: { instanceNumber, now: 0, operations: [commit] } });
    const selection = { items: [ADD], maxBytes: Infinity, spaceLimit: null, refusalToSave: () => null };
    return runtime.complete({}, selection).operations;
  };
  const ranIn = cluster.node("A").instanceNumber;
  const violation = "only for the state on which its command ran";
  cluster.write({ key: "other", value: "1" });
  assertEquals(reuseAt("A", ranIn), [commit]);
  assertThrows(() => reuseAt("A", cluster.node("A").instanceNumber + 1), InvariantViolation, violation);
  cluster.restart(["A"]);
  cluster.command("add");
  assertThrows(() => reuseAt("A", ranIn), InvariantViolation, violation);
});

Deno.test("a command that writes to the store directly violates an invariant", () => {
  const commands = { bypass: (): void => cluster.node(cluster.running).state.store.write("stray", "1", 1) };
  const cluster: MachineCluster = new MachineCluster(machine({ name: "stray", collections: {}, commands }));
  assertThrows(() => cluster.command("bypass"), InvariantViolation, "a run leaves the replicated state as it was");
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

Deno.test("a query that bypasses the scheduler after its time slice is used up violates an invariant", () => {
  const { scheduler } = new MachineCluster(Counter).node("A").execution.runtime!;
  const call = new Call("query", '["count"]');
  scheduler.charge(call, 100);
  assertThrows(() => scheduler.charge(call, 1), InvariantViolation);
});
