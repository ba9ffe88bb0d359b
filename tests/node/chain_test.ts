// The chain without strategies, which only reacts to messages.
import { Proposer } from "../../src/paxos/instance/proposer.ts";
import type { PromiseMessage } from "../../src/paxos/instance/messages.ts";
import type { Entry } from "../../src/store/entry.ts";
import { ReplicatedValue } from "../../src/node/replicated_value.ts";
import { MasterNode } from "../../src/mod.ts";
import { assert, assertEquals } from "../assert.ts";
import { accept, accepted, copy, id, nack, prepare, promise } from "../paxos/instance/ids.ts";
import { answers, begin, entry } from "../support/alone.ts";

/** Lets the node learn that its instance chose the value. */
function choose(node: ReplicatedValue, proposalId: string, value: string): string[] {
  answers(node, id(proposalId).node, accept(proposalId, entry(value)));
  return answers(node, "C", accepted(proposalId));
}

Deno.test("a promise goes to the proposer, and an accepted message to all members", () => {
  const node = begin(ReplicatedValue);
  assertEquals(answers(node, "B", prepare("1.B")), ["B: promise 1.B @1, accepted nothing"]);
  assertEquals(answers(node, "B", accept("1.B", entry("x"))), ["B: accepted 1.B @1", "C: accepted 1.B @1"]);
  assertEquals(answers(node, "C", prepare("0.C")), ["C: nack 0.C @1, promised 1.B"]);
});

Deno.test("a proposal is dropped if its ID names a node other than the sender (S3)", () => {
  const node = begin(ReplicatedValue);
  const before = copy(node.save());
  assertEquals(answers(node, "B", prepare("9.C")), ["ignores a proposal under the ID of another node"]);
  assertEquals(node.save(), before);
});

Deno.test("an instance is decided when a quorum has accepted, and the node moves on to the next one", () => {
  const node = begin(ReplicatedValue);
  assertEquals(choose(node, "1.B", "x"), ["learns that instance 1 chose x"]);
  assertEquals([node.instanceNumber, node.state.store.read("")], [2, "x"]);
});

Deno.test("advancing keeps the promise and clears the accepted proposal (S4)", () => {
  const node = begin(ReplicatedValue);
  choose(node, "5.B", "x");
  assertEquals(node.save().acceptor, { promisedId: id("5.B"), acceptedId: null, acceptedValue: null });
  assertEquals(answers(node, "C", prepare("4.C")), ["C: nack 4.C @2, promised 5.B"]);
});

Deno.test("a snapshot only moves a node forward, and keeps its promise (S4, A1)", () => {
  const node = begin(ReplicatedValue);
  const ahead = begin(ReplicatedValue);
  const old = {
    type: "snapshot",
    instanceNumber: 1,
    snapshot: ahead.state.save(),
    lease: "none",
    answers: null,
  } as const;
  for (const value of ["x", "y"]) choose(ahead, "1.B", value);
  answers(node, "B", accept("5.B", entry("z")));
  const newer = { ...old, instanceNumber: 3, snapshot: copy(ahead.state.save()) };
  assertEquals(answers(node, "B", newer), ["catches up with B to instance 3"]);
  assertEquals(answers(node, "B", old), []);
  assertEquals([node.instanceNumber, node.state.store.read("")], [3, "y"]);
  assertEquals(node.save().acceptor, { promisedId: id("5.B"), acceptedId: null, acceptedValue: null });
  assertEquals(node.paxos.prepare(), prepare("6.A"), "numbers that were seen in use are in use still");
});

Deno.test("Paxos messages for other instances never reach the roles (S5)", () => {
  const node = begin(ReplicatedValue);
  choose(node, "1.B", "x");
  const before = copy(node.save());
  const messages = [
    prepare("9.B"),
    promise<Entry>("9.A"),
    nack("9.A", "9.B"),
    accept("9.B", entry("y")),
    accepted("9.B"),
  ];
  for (const instanceNumber of [1, 3]) {
    for (const message of messages) assertEquals(answers(node, "B", message, instanceNumber), [], message.type);
  }
  assertEquals(node.save(), before);
  assertEquals(node.paxos.prepare(), prepare("2.A"));
});

Deno.test("a proposer with a quorum of promises broadcasts its accept and votes in the same step (S1)", () => {
  const node = begin(ReplicatedValue);
  node.paxos.proposeValue(entry("x"));
  node.broadcast(node.paxos.prepare());
  assertEquals(answers(node, "B", promise<Entry>("1.A")), [
    "B: prepare 1.A @1",
    "C: prepare 1.A @1",
    "B: accept 1.A @1 x",
    "C: accept 1.A @1 x",
    "B: accepted 1.A @1",
    "C: accepted 1.A @1",
  ]);
  assertEquals(node.save().acceptor.acceptedId, id("1.A"), "so its vote is saved before it leaves");
});

Deno.test("a restored node keeps its promise and never reuses a proposal ID (S3)", () => {
  const before = begin(ReplicatedValue);
  const after = begin(ReplicatedValue);
  before.broadcast(before.paxos.prepare());
  answers(before, "B", accept("2.B", entry("y")));
  after.restore(copy(before.save()));
  assertEquals(answers(after, "C", prepare("1.C")), ["C: nack 1.C @1, promised 2.B"]);
  assertEquals(answers(after, "C", prepare("3.C")), ["C: promise 3.C @1, accepted 2.B y"]);
  assertEquals(after.paxos.prepare(), prepare("4.A"));
});

Deno.test("a node without strategies never prepares, and reports a timed-out update as unknown", () => {
  const node = begin(ReplicatedValue);
  const update = { value: "x", session: [1, "s", 1] } as const;
  node.step({ kind: "request", from: "", request: { operation: "propose", requestId: "r", update, timeoutMs: 0 } });
  assertEquals(answers(node, "B", { type: "sync", instanceNumber: 9 }), []);
  node.step({ kind: "timer", name: "deadline" });
  assertEquals(answers(node, "B", { type: "sync", instanceNumber: 9 }), ["unknown"]);
});

Deno.test("at most five calls lie between step and the proposer", () => {
  let methods: string[] = [];
  class Traced extends Proposer<Entry> {
    override receivePromise(from: string, message: PromiseMessage<Entry>) {
      const frames = new Error().stack!.split("\n").slice(2).map((line) => line.trim().split(" ")[1]!);
      methods = frames.slice(0, frames.findIndex((name) => name.endsWith(".step")));
      return super.receivePromise(from, message);
    }
  }
  for (const nodeClass of [ReplicatedValue, MasterNode]) {
    const node = begin(nodeClass);
    Object.assign(node.paxos, { proposer: new Traced("A", 2) });
    answers(node, "B", promise<Entry>("1.A"));
    assert(methods.length > 0 && methods.length <= 5, methods.join(", "));
  }
});
