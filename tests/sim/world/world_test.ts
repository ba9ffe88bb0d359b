import { formatProposalId } from "../../../src/paxos/instance/proposal_id.ts";
import { PlainNode } from "../../../src/mod.ts";
import { LivenessPhase } from "../../../src/sim/storms/liveness.ts";
import { Datagram } from "../../../src/sim/world/datagram.ts";
import { SimDisk } from "../../../src/sim/world/disk.ts";
import { Random } from "../../../src/machine/define/random.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { ask, deliver, inFlight, manualWorld } from "./manual_world.ts";

const IMMEDIATE = ["joins", "clients"] as const;

const promised = (world: World, node: string) =>
  formatProposalId(world.hosts.get(node)!.node!.paxos.acceptor.promisedId);

Deno.test("advancing a world's time fires no timers and delivers no datagrams", () => {
  const world = manualWorld();
  const before = world.inFlight.size;
  world.step({ kind: "cut", from: "A", to: "B" }, 60_000);
  assertEquals(world.inFlight.size, before);
  assertEquals([world.nowMs, world.events], [60_000, 1]);
});

Deno.test("a promise is sent only after it is durable", () => {
  const world = manualWorld({ shortcuts: IMMEDIATE });
  ask(world, "A", "x");
  assertEquals(inFlight(world, "A", "B", "prepare"), []);
  world.step({ kind: "saved", node: "A" });
  deliver(world, "A", "B", "prepare");
  assertEquals(inFlight(world, "B", "A", "promise"), []);
  world.step({ kind: "saved", node: "B" });
  assertEquals(inFlight(world, "B", "A", "promise").length, 1);
});

Deno.test("a crash event's saved flag decides whether the pending save survives", () => {
  for (const [saved, expected] of [[false, "none"], [true, "1.A"]] as const) {
    const world = manualWorld({ shortcuts: IMMEDIATE });
    ask(world, "A", "x");
    assertEquals(promised(world, "A"), "1.A");
    world.step({ kind: "crash", node: "A", saved });
    assertEquals(world.hosts.get("A")!.up, false);
    world.step({ kind: "restart", node: "A" });
    assertEquals(promised(world, "A"), expected);
  }
});

Deno.test("by default, a crash randomly completes, tears or loses the pending save", () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 60; seed++) {
    const disk = new SimDisk();
    disk.durable = "old";
    disk.save("new text", () => {});
    disk.crash(new Random(seed));
    if (disk.torn === null) assertEquals(disk.durable, "new text");
    else assertEquals(disk.durable, "old");
    seen.add(disk.torn === null ? "whole" : disk.torn === "" ? "lost" : "torn");
    assert(disk.torn === null || ("new text".startsWith(disk.torn)));
  }
  assertEquals([...seen].sort(), ["lost", "torn", "whole"]);
});

Deno.test("a node refuses to start after a bit flips in its state file", () => {
  for (let seed = 0; seed < 30; seed++) {
    const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
    ask(world, "A", "x");
    const { disk } = world.hosts.get("A")!;
    world.step({ kind: "crash", node: "A" });
    const whole = disk.durable!;
    disk.rot(new Random(seed));
    assertEquals([...disk.durable!].filter((character, index) => character !== whole[index]).length, 1);
    world.step({ kind: "restart", node: "A" });
    assertEquals(world.hosts.get("A")!.up, false, disk.durable!);
    assert(world.hosts.get("A")!.refusal !== null);
    assertEquals(world.step({ kind: "restart", node: "A" }), false);
  }
});

Deno.test("an unreadable state file is a violation unless corruption was injected", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  ask(world, "A", "x");
  world.step({ kind: "crash", node: "A" });
  world.hosts.get("A")!.disk.durable += "}";
  world.step({ kind: "restart", node: "A" });
  assertEquals(world.violation?.kind, "error");
});

Deno.test("a node that lost its disk has no vote until its new storage ID is admitted", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  world.step({ kind: "wipe", node: "A" });
  world.step({ kind: "restart", node: "A" });
  const { node } = world.hosts.get("A")!;
  assertEquals([node!.instanceNumber, node!.membership.voter.hasVote], [1, false]);
  deliver(world, "C", "B", "position_request");
  deliver(world, "B", "C", "position");
  world.step({ kind: "timer", node: "A", name: "join" });
  deliver(world, "C", "B", "prepare");
  deliver(world, "B", "C", "promise");
  deliver(world, "C", "B", "accept");
  deliver(world, "B", "C", "accepted");
  assertEquals(world.hosts.get("C")!.node!.state.members.find("A")?.memory, node!.membership.voter.storageId);
});

Deno.test("a removed member exits once the others know, and returns only through a join", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  world.step({ kind: "remove", node: "A", member: "C" });
  // One poll decides whether to refuse, and one whether to propose.
  for (const _poll of [1, 2]) {
    deliver(world, "A", "B", "position_request");
    deliver(world, "B", "A", "position");
  }
  deliver(world, "A", "B", "prepare");
  deliver(world, "B", "A", "promise");
  deliver(world, "A", "C", "accept");
  deliver(world, "A", "B", "accept");
  for (const from of ["A", "B"]) deliver(world, from, "C", "accepted");
  deliver(world, "B", "A", "accepted");
  deliver(world, "A", "B", "accepted");
  assertEquals(world.hosts.get("C")!.retired, false);
  for (const from of ["A", "B"]) {
    deliver(world, "C", from, "position_request");
    deliver(world, from, "C", "position");
  }
  assertEquals([world.hosts.get("C")!.retired, world.step({ kind: "restart", node: "C" })], [true, false]);
  assertEquals([world.step({ kind: "join", node: "C" }), world.hosts.get("C")!.up], [true, true]);
});

Deno.test("the liveness check is skipped when a majority of disks is lost", () => {
  const violations = [[], ["A"], ["A", "B"]].map((lost) => {
    // This world delivers no datagrams, so the check fails whenever it runs.
    const world = manualWorld();
    for (const node of lost) world.step({ kind: "wipe", node });
    new LivenessPhase(world, {}).run();
    return world.violation?.kind;
  });
  assertEquals(violations, ["liveness", "liveness", undefined]);
});

Deno.test("a hung disk completes no save until it recovers", () => {
  const world = manualWorld({ shortcuts: IMMEDIATE });
  world.step({ kind: "hang_disk", node: "A" });
  ask(world, "A", "x");
  assertEquals(world.step({ kind: "saved", node: "A" }), false);
  assertEquals(inFlight(world, "A", "B", "prepare"), []);
  world.step({ kind: "mend_disk", node: "A" });
  assertEquals(world.step({ kind: "saved", node: "A" }), true);
  assertEquals(inFlight(world, "A", "B", "prepare").length, 1);
});

Deno.test("a cut link drops datagrams in one direction only", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  world.step({ kind: "cut", from: "A", to: "B" });
  ask(world, "A", "x");
  deliver(world, "A", "B", "prepare");
  assertEquals(promised(world, "B"), "none");
  world.step({ kind: "mend", from: "A", to: "B" });
  world.step({ kind: "cut", from: "B", to: "A" });
  world.step({ kind: "timer", node: "A", name: "retransmit" }, 100);
  deliver(world, "A", "B", "prepare");
  assertEquals(promised(world, "B"), "1.A");
});

Deno.test("a paused node queues messages and handles them when it resumes", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  ask(world, "A", "x");
  world.step({ kind: "pause", node: "B" });
  deliver(world, "A", "B", "prepare");
  assertEquals(world.step({ kind: "timer", node: "B", name: "sync" }, 5000), false);
  assertEquals([promised(world, "B"), inFlight(world, "B", "A", "promise").length], ["none", 0]);
  world.step({ kind: "resume", node: "B" });
  assertEquals([promised(world, "B"), inFlight(world, "B", "A", "promise").length], ["1.A", 1]);
});

Deno.test("a fast clock fires timers early and reports more elapsed time", () => {
  const [fast, accurate] = [2, 1].map((rate) => manualWorld({ clocks: { A: { rate, offsetMs: 7 } } }));
  const due = (world?: World) => world!.timers("A").get("sync")!.dueMs;
  assertEquals(due(fast), due(accurate) / 2);
  fast!.step({ kind: "cut", from: "A", to: "B" }, 1000);
  const now = (node: string) => fast!.hosts.get(node)!.node!.env.now();
  assertEquals([now("A"), now("B")], [2007, 1000]);
});

Deno.test("a duplicated datagram is delivered separately from the original", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  ask(world, "A", "x");
  const [datagram] = inFlight(world, "A", "B", "prepare");
  world.step({ kind: "duplicate", datagram: datagram! });
  for (let copy = 1; copy <= 2; copy++) {
    deliver(world, "A", "B", "prepare");
    assertEquals(inFlight(world, "B", "A", "promise").length, copy);
  }
});

Deno.test("with all shortcuts, a write completes in five events and a read in three", () => {
  const world = manualWorld({ shortcuts: [...IMMEDIATE, "saves"] });
  ask(world, "A", "x");
  deliver(world, "A", "B", "prepare");
  deliver(world, "B", "A", "promise");
  deliver(world, "A", "B", "accept");
  deliver(world, "B", "A", "accepted");
  assertEquals(world.history.map(({ outcome }) => outcome), [{ type: "chosen", instanceNumber: 1 }]);
  world.step({ kind: "call", client: 1, node: "A", operation: { type: "read" } });
  deliver(world, "A", "B", "position_request");
  deliver(world, "B", "A", "position");
  assertEquals(world.history[1]!.outcome, { type: "ok", value: "x", instanceNumber: 1 });
  assertEquals(world.events, 8);
});

Deno.test("World.step rejects impossible events without counting them", () => {
  const world = manualWorld();
  assertEquals(world.step({ kind: "saved", node: "A" }), false);
  assertEquals(world.step({ kind: "resume", node: "A" }), false);
  assertEquals(world.step({ kind: "restart", node: "A" }), false);
  assertEquals(world.step({ kind: "retry", client: 0, node: "A" }), false);
  assertEquals(world.step({ kind: "timer", node: "A", name: "no such" }), false);
  assertEquals(world.step({ kind: "deliver", datagram: 1_000_000 }), false);
  assertEquals(world.events, 0);
});

Deno.test("with goesOn, a world continues after a violation and keeps the first one", () => {
  const world = manualWorld({ options: { goesOn: true } });
  world.blame({ kind: "error", message: "as a test" });
  assertEquals(world.step({ kind: "crash", node: "A" }), true);
  world.blame({ kind: "chain", message: "later" });
  assertStringIncludes(world.violation!.message, "as a test");
});

Deno.test("by default, a world rejects all events after a violation", () => {
  const world = manualWorld();
  world.blame({ kind: "error", message: "as a test" });
  assertEquals(world.step({ kind: "crash", node: "A" }), false);
  world.blame({ kind: "chain", message: "later" });
  assertStringIncludes(world.violation!.message, "as a test");
});

Deno.test("an endless loop of immediate messages is a liveness violation", () => {
  class SnapshotLoopNode extends PlainNode {
    override sendSnapshot(to: string): void {
      super.sendSnapshot(to, "x");
    }
    override catchUp(from: string): void {
      this.sendSnapshot(from);
    }
  }
  const world = manualWorld({ subject: { nodeClass: SnapshotLoopNode }, shortcuts: ["joins"] });
  world.hosts.get("A")!.push({ kind: "message", from: "B", message: { type: "sync", instanceNumber: 0 } });
  world.step({ kind: "cut", from: "A", to: "C" });
  assertEquals(world.violation?.kind, "liveness");
});

Deno.test("one datagram in 64 goes through the codec, which detects mutation after sending", () => {
  const put = { kind: "put" as const, key: "", value: "x", session: [0, "s", 1] as const };
  const entry = { operations: [put] };
  const accept = { type: "accept", instanceNumber: 0, proposalId: { number: 1, node: "A" }, value: entry } as const;
  const content = { kind: "peer", cluster: "sim", from: "A", leaseWindowMs: 0, message: accept } as const;
  const datagrams = Array.from({ length: 64 }, (_, id) => new Datagram(id, "A", "B", "accept", content));
  const read = datagrams.map((datagram) => datagram.read());
  assertEquals(read, datagrams.map(() => content));
  assertEquals(read.filter((one) => one !== content).length, 1);
  put.value = "y";
  assertThrows(() => datagrams.forEach((datagram) => datagram.read()), Error, "has modified a message");
});
