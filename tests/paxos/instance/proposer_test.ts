import { MAX_PROPOSAL_NUMBER } from "../../../src/paxos/instance/proposal_id.ts";
import { Proposer } from "../../../src/paxos/instance/proposer.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { accept, id, nack, prepare, promise } from "./ids.ts";

/** Returns proposer A of a three-node cluster after it has prepared 1.A. */
function preparing(value: string | null = "mine"): Proposer {
  const proposer = new Proposer("A", 2);
  proposer.propose(value);
  assertEquals(proposer.prepare(), prepare("1.A"));
  return proposer;
}

Deno.test("a proposer uses its own value when no promise in the quorum reports one", () => {
  const proposer = preparing();
  assertEquals(proposer.receivePromise("A", promise("1.A")), null);
  assertEquals(proposer.receivePromise("B", promise("1.A")), accept("1.A", "mine"));
  assert(proposer.free);
});

Deno.test("a proposer adopts the value with the highest accepted ID regardless of promise order (P2c)", () => {
  const reports = [promise("9.A", "3.C", "low"), promise("9.A", "5.B", "high"), promise("9.A")];
  for (const order of [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]) {
    const proposer = new Proposer("A", 3);
    proposer.observe(id("8.B"));
    proposer.propose("mine");
    proposer.prepare();
    const answers = order.map((from) => proposer.receivePromise("ABC"[from]!, reports[from]!));
    assertEquals(answers, [null, null, accept("9.A", "high")]);
    assert(!proposer.free, "the value is not its own");
  }
});

Deno.test("a promise counts for its own ID only (S8)", () => {
  const proposer = preparing();
  proposer.receivePromise("B", promise("1.A", "0.C", "old"));
  assertEquals(proposer.prepare(), prepare("2.A"));
  assertEquals(proposer.receivePromise("A", promise("2.A")), null);
  assertEquals(proposer.receivePromise("B", promise("1.A")), null);
  assertEquals(proposer.receivePromise("B", promise("2.B")), null);
  assertEquals(proposer.receivePromise("C", promise("2.A")), accept("2.A", "mine"));
});

Deno.test("a promise counts once for each acceptor (S8)", () => {
  const proposer = preparing();
  for (let i = 0; i < 5; i++) assertEquals(proposer.receivePromise("B", promise("1.A")), null);
});

Deno.test("neither a late promise nor a new value changes the accept for an ID (S3)", () => {
  const proposer = preparing();
  proposer.receivePromise("A", promise("1.A"));
  proposer.receivePromise("B", promise("1.A"));
  assertEquals(proposer.receivePromise("C", promise("1.A", "0.C", "late")), null);
  assertEquals(proposer.propose("another value"), null);
  assertEquals(proposer.accept, accept("1.A", "mine"));
});

Deno.test("a proposer with a quorum of promises sends its accept as soon as it gets a value", () => {
  const proposer = preparing(null);
  proposer.receivePromise("A", promise("1.A"));
  assertEquals(proposer.receivePromise("B", promise("1.A")), null);
  assertEquals(proposer.propose("mine"), accept("1.A", "mine"));
});

Deno.test("a proposer prepares above the ID reported in a nack", () => {
  const proposer = preparing();
  assertEquals(proposer.receiveNack(nack("1.A", "7.C")), true);
  assertEquals(proposer.prepare(), prepare("8.A"));
  assertEquals(proposer.receiveNack(nack("1.A", "7.C")), false, "an earlier ID was refused, not this one");
});

Deno.test("prepare throws once proposal numbers are exhausted", () => {
  const proposer = new Proposer("A", 2);
  proposer.observe({ number: MAX_PROPOSAL_NUMBER - 1, node: "B" });
  assertEquals(proposer.exhausted, false);
  assertEquals(proposer.prepare().proposalId.number, MAX_PROPOSAL_NUMBER);
  assertEquals(proposer.exhausted, true);
  assertThrows(() => proposer.prepare(), RangeError, "4503599627370496");
});
