import { Learner } from "../../../src/paxos/instance/learner.ts";
import { assertEquals } from "../../assert.ts";
import { accepted, copy, id } from "./ids.ts";

Deno.test("a learner fixes the chosen ID once a quorum has accepted it", () => {
  const learner = new Learner(2);
  assertEquals(learner.receiveAccepted("A", accepted("1.A")), null);
  assertEquals(learner.receiveAccepted("B", accepted("1.A")), id("1.A"));
  assertEquals(learner.receiveAccepted("C", accepted("2.C")), id("1.A"));
});

Deno.test("a learner ignores duplicate votes from one acceptor (S8)", () => {
  const learner = new Learner(2);
  for (let i = 0; i < 5; i++) assertEquals(learner.receiveAccepted("A", accepted("1.A")), null);
  assertEquals(learner.acceptedBy(id("1.A")), ["A"]);
});

Deno.test("a learner never adds up votes for different IDs (S8)", () => {
  const learner = new Learner(2);
  assertEquals(learner.receiveAccepted("A", accepted("1.A")), null);
  assertEquals(learner.receiveAccepted("B", accepted("2.B")), null);
  assertEquals(learner.receiveAccepted("C", accepted("2.B")), id("2.B"));
});

Deno.test("a learner keeps each acceptor's highest vote regardless of arrival order", () => {
  const learner = new Learner(2);
  for (const vote of ["1.A", "3.B", "2.C"]) learner.receiveAccepted("A", accepted(vote));
  assertEquals(learner.receiveAccepted("B", accepted("1.A")), null, "the vote of A for 1.A is forgotten");
  assertEquals(learner.receiveAccepted("B", accepted("3.B")), id("3.B"));
});

Deno.test("a restored learner keeps its votes and its decision", () => {
  const before = new Learner(2);
  const after = new Learner(2);
  before.receiveAccepted("A", accepted("1.A"));
  after.receiveAccepted("C", accepted("1.A"));
  after.restore(copy(before.save()));
  assertEquals(after.acceptedBy(id("1.A")), ["A"]);
  assertEquals(after.receiveAccepted("B", accepted("1.A")), id("1.A"));
  before.restore(copy(after.save()));
  assertEquals(before.chosenId, id("1.A"));
});
