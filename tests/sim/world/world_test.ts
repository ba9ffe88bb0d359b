import type { Command } from "../../../src/node/state/state_machine.ts";
import { formatProposalId } from "../../../src/paxos/proposal_id.ts";
import { PlainNode } from "../../../src/mod.ts";
import { LivenessPhase } from "../../../src/sim/liveness.ts";
import { Datagram } from "../../../src/sim/world/datagram.ts";
import { SimDisk } from "../../../src/sim/world/disk.ts";
import { Random } from "../../../src/machine/random.ts";
import type { World } from "../../../src/sim/world/world.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { ask, deliver, inFlight, quietWorld } from "../worlds.ts";

const AT_ONCE = ["joins", "clients"] as const;

const promised = (world: World, node: string) =>
  formatProposalId(world.hosts.get(node)!.node!.paxos.acceptor.promisedId);

Deno.test("nothing happens in a world but what it is told", () => {
  const world = quietWorld();
  const before = world.inFlight.size;
  world.step({ kind: "cut", from: "A", to: "B" }, 60_000);
  assertEquals(world.inFlight.size, before);
  assertEquals([world.nowMs, world.events], [60_000, 1]);
});

Deno.test("a promise leaves only after it is durable", () => {
  const world = quietWorld({ shortcuts: AT_ONCE });
  ask(world, "A", "x");
  assertEquals(inFlight(world, "A", "B", "prepare"), []);
  world.step({ kind: "saved", node: "A" });
  deliver(world, "A", "B", "prepare");
  assertEquals(inFlight(world, "B", "A", "promise"), []);
  world.step({ kind: "saved", node: "B" });
  assertEquals(inFlight(world, "B", "A", "promise").length, 1);
});

Deno.test("a crash loses what is not durable, or keeps it, as the event says", () => {
  for (const [saved, expected] of [[false, "none"], [true, "1.A"]] as const) {
    const world = quietWorld({ shortcuts: AT_ONCE });
    ask(world, "A", "x");
    assertEquals(promised(world, "A"), "1.A");
    world.step({ kind: "crash", node: "A", saved });
    assertEquals(world.hosts.get("A")!.up, false);
    world.step({ kind: "restart", node: "A" });
    assertEquals(promised(world, "A"), expected);
  }
});

Deno.test("without such a word chance decides: whole, torn with the old file standing, or lost", () => {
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

Deno.test("any one bit that turns around in a state file is noticed, and the node stays down", () => {
  for (let seed = 0; seed < 30; seed++) {
    const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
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

Deno.test("after a torn save and with one damaged copy, the last durable state is still there", () => {
  for (let seed = 0; seed < 30; seed++) {
    const disk = new SimDisk();
    disk.durable = "0";
    for (const text of ["1", "2"]) {
      disk.save(text, () => {});
      disk.complete();
    }
    disk.save("3", () => {});
    disk.crash(new Random(seed), false);
    assertEquals([disk.spoil(), disk.spoil()], [true, false], "one copy is damaged at a time");
    assertEquals([disk.durable, disk.rotten], ["2", false]);
  }
});

Deno.test("a node that refuses a file that has not rotted is an error", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
  ask(world, "A", "x");
  world.step({ kind: "crash", node: "A" });
  world.hosts.get("A")!.disk.durable += "}";
  world.step({ kind: "restart", node: "A" });
  assertEquals(world.violation?.kind, "error");
});

Deno.test("a node that has lost its disk is silent until its new memory is admitted", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
  world.step({ kind: "wipe", node: "A" });
  world.step({ kind: "restart", node: "A" });
  const { node } = world.hosts.get("A")!;
  assertEquals([node!.instanceNumber, node!.seat.hasVote], [1, false]);
  deliver(world, "C", "B", "prepare");
  deliver(world, "B", "C", "promise");
  deliver(world, "C", "B", "accept");
  deliver(world, "B", "C", "accepted");
  assertEquals(world.hosts.get("C")!.node!.state.members.find("A")?.memory, node!.seat.memory);
});

Deno.test("a member that is removed ends once the others know, and joins anew only if its operator says so", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
  world.step({ kind: "remove", node: "A", member: "C" });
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

Deno.test("the calm blames no cluster that has no quorum of disks left", () => {
  const blamed = [[], ["A"], ["A", "B"]].map((lost) => {
    // Its datagrams go nowhere, so it never comes to an end by itself.
    const world = quietWorld();
    for (const node of lost) world.step({ kind: "wipe", node });
    new LivenessPhase(world, {}).run();
    return world.violation?.kind;
  });
  assertEquals(blamed, ["liveness", "liveness", undefined]);
});

Deno.test("a hung disk ends no save until it is mended", () => {
  const world = quietWorld({ shortcuts: AT_ONCE });
  world.step({ kind: "hang_disk", node: "A" });
  ask(world, "A", "x");
  assertEquals(world.step({ kind: "saved", node: "A" }), false);
  assertEquals(inFlight(world, "A", "B", "prepare"), []);
  world.step({ kind: "mend_disk", node: "A" });
  assertEquals(world.step({ kind: "saved", node: "A" }), true);
  assertEquals(inFlight(world, "A", "B", "prepare").length, 1);
});

Deno.test("a cut loses what arrives one way, and not the other", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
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

Deno.test("a paused node neither hears nor forgets: what arrived meanwhile it takes as one burst", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
  ask(world, "A", "x");
  world.step({ kind: "pause", node: "B" });
  deliver(world, "A", "B", "prepare");
  assertEquals(world.step({ kind: "timer", node: "B", name: "sync" }, 5000), false);
  assertEquals([promised(world, "B"), inFlight(world, "B", "A", "promise").length], ["none", 0]);
  world.step({ kind: "resume", node: "B" });
  assertEquals([promised(world, "B"), inFlight(world, "B", "A", "promise").length], ["1.A", 1]);
});

Deno.test("a clock that runs fast lets timers go off early, and its node sees more time pass", () => {
  const [fast, true_] = [2, 1].map((rate) => quietWorld({ clocks: { A: { rate, offsetMs: 7 } } }));
  const due = (world?: World) => world!.timers("A").get("sync")!.dueMs;
  assertEquals(due(fast), due(true_) / 2);
  fast!.step({ kind: "cut", from: "A", to: "B" }, 1000);
  const now = (node: string) => fast!.hosts.get(node)!.node!.env.now();
  assertEquals([now("A"), now("B")], [2007, 1000]);
});

Deno.test("a duplicate is a datagram of its own", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
  ask(world, "A", "x");
  const [datagram] = inFlight(world, "A", "B", "prepare");
  world.step({ kind: "duplicate", datagram: datagram! });
  for (let copy = 1; copy <= 2; copy++) {
    deliver(world, "A", "B", "prepare");
    assertEquals(inFlight(world, "B", "A", "promise").length, copy);
  }
});

Deno.test("with all shortcuts a decision takes five events and a read three, and the clients are told", () => {
  const world = quietWorld({ shortcuts: [...AT_ONCE, "saves"] });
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

Deno.test("an impossible event does not happen and changes nothing", () => {
  const world = quietWorld();
  assertEquals(world.step({ kind: "saved", node: "A" }), false);
  assertEquals(world.step({ kind: "resume", node: "A" }), false);
  assertEquals(world.step({ kind: "restart", node: "A" }), false);
  assertEquals(world.step({ kind: "retry", client: 0, node: "A" }), false);
  assertEquals(world.step({ kind: "timer", node: "A", name: "no such" }), false);
  assertEquals(world.step({ kind: "deliver", datagram: 1_000_000 }), false);
  assertEquals(world.events, 0);
});

Deno.test("a run that goes on after a violation keeps the first one", () => {
  const world = quietWorld({ options: { goesOn: true } });
  world.blame({ kind: "error", message: "as a test" });
  assertEquals(world.step({ kind: "crash", node: "A" }), true);
  world.blame({ kind: "chain", message: "later" });
  assertStringIncludes(world.violation!.message, "as a test");
});

Deno.test("after a violation nothing happens any more", () => {
  const world = quietWorld();
  world.blame({ kind: "error", message: "as a test" });
  assertEquals(world.step({ kind: "crash", node: "A" }), false);
  world.blame({ kind: "chain", message: "later" });
  assertStringIncludes(world.violation!.message, "as a test");
});

Deno.test("nodes that answer each other without end, in no time, are blamed for it", () => {
  class Chatty extends PlainNode {
    override sendSnapshot(to: string): void {
      super.sendSnapshot(to, "x");
    }
    override catchUp(from: string): void {
      this.sendSnapshot(from);
    }
  }
  const world = quietWorld({ subject: { nodeClass: Chatty }, shortcuts: ["joins"] });
  world.hosts.get("A")!.push({ kind: "message", from: "B", message: { type: "sync", instanceNumber: 0 } });
  world.step({ kind: "cut", from: "A", to: "C" });
  assertEquals(world.violation?.kind, "liveness");
});

Deno.test("of 64 datagrams one is written and read as on a real network, and shows whether its sender has modified it", () => {
  const update = { value: "x", session: [0, "s", 1] as [number, string, number] };
  const entry = { updates: [update] };
  const accept = { type: "accept", instanceNumber: 0, proposalId: { number: 1, node: "A" }, value: entry } as const;
  const content = { kind: "peer", cluster: "sim", from: "A", leaseWindowMs: 0, message: accept } as const;
  const datagrams = Array.from({ length: 64 }, (_, id) => new Datagram(id, "A", "B", "accept", content));
  const read = datagrams.map((datagram) => datagram.read());
  assertEquals(read, datagrams.map(() => content));
  assertEquals(read.filter((one) => one !== content).length, 1);
  update.value = "y";
  assertThrows(() => datagrams.forEach((datagram) => datagram.read()), Error, "has modified a message");
});

Deno.test("a snapshot has the state of when it was sent, though the machine of a user returns one that still changes", () => {
  const createMachine = () => {
    let values: (string | null)[] = [];
    return {
      apply: ({ value }: Command) => ({ applied: values.push(value) > 0 }),
      read: () => values.join(),
      save: () => values,
      restore: (state: unknown) => void (values = state as string[]),
    };
  };
  const world = quietWorld({ subject: { createMachine }, shortcuts: [...AT_ONCE, "saves"] });
  const choose = (value: string) => {
    ask(world, "A", value);
    deliver(world, "A", "B", "prepare");
    deliver(world, "B", "A", "promise");
    deliver(world, "A", "B", "accept");
    deliver(world, "A", "B", "accepted");
    deliver(world, "B", "A", "accepted");
  };
  choose("x");
  world.hosts.get("A")!.push({ kind: "message", from: "C", message: { type: "sync", instanceNumber: 0 } });
  choose("y");
  deliver(world, "A", "C", "snapshot");
  const read = (node: string) => world.hosts.get(node)!.node!.state.sessions.machine.read("");
  assertEquals([read("A"), read("C")], ["x,y", "x"]);
});
