// own_host.json has the states that 0.9 gave to a program's own `Store`. The write of "hello" exists only as votes.
import { DEFAULT_SETTINGS, type NodeState, PlainNode } from "../../../../src/mod.ts";
import { assertEquals, assertThrows } from "../../../assert.ts";
import recorded from "./own_host.json" with { type: "json" };

function restored(name: string, state: object): PlainNode {
  const founders = new Map(Object.keys(recorded).map((name) => [name, "h"]));
  const node = new PlainNode({ name, founders, env: { now: () => 0, random: () => 0.5 }, settings: DEFAULT_SETTINGS });
  node.restore(state as NodeState);
  return node;
}

Deno.test("an old state saved by a custom host is refused if it has no quota", () => {
  assertThrows(() => restored("A", recorded.A), Error, "On a host of your own");
});

Deno.test("an old state saved by a custom host keeps its membership and its vote if it has a quota", () => {
  for (const [name, state] of Object.entries(recorded)) {
    const node = restored(name, { ...state, snapshot: { ...state.snapshot, quota: 256_000_000 } });
    assertEquals([node.membership.voter.isMember, node.save().acceptor], [true, state.acceptor]);
    node.state.apply(node.paxos.acceptor.acceptedValue!, node.instanceNumber);
    assertEquals([node.state.store.read("k"), node.state.quota], ["hello", 256_000_000]);
  }
});
