import { Acceptor } from "../../../src/paxos/instance/acceptor.ts";
import { assertEquals } from "../../assert.ts";
import { accept, accepted, copy, id, nack, prepare, promise } from "./ids.ts";

Deno.test("an acceptor nacks IDs below its promise and reports the promised ID", () => {
  const acceptor = new Acceptor();
  assertEquals(acceptor.receivePrepare(prepare("5.B")), promise("5.B"));
  assertEquals(acceptor.receivePrepare(prepare("4.C")), nack("4.C", "5.B"));
  assertEquals(acceptor.receivePrepare(prepare("5.A")), nack("5.A", "5.B"));
  assertEquals(acceptor.receiveAccept(accept("4.C", "x")), nack("4.C", "5.B"));
  assertEquals(acceptor.save(), { promisedId: id("5.B"), acceptedId: null, acceptedValue: null });
});

Deno.test("an acceptor repeats its reply to a duplicate prepare or accept", () => {
  const acceptor = new Acceptor();
  for (let i = 0; i < 2; i++) assertEquals(acceptor.receivePrepare(prepare("5.B")), promise("5.B"));
  for (let i = 0; i < 2; i++) assertEquals(acceptor.receiveAccept(accept("5.B", "x")), accepted("5.B"));
});

Deno.test("an accept without a prior prepare succeeds and raises the promised ID (S2)", () => {
  const acceptor = new Acceptor();
  acceptor.receivePrepare(prepare("1.A"));
  assertEquals(acceptor.receiveAccept(accept("2.B", "y")), accepted("2.B"));
  assertEquals(acceptor.save(), { promisedId: id("2.B"), acceptedId: id("2.B"), acceptedValue: "y" });
  assertEquals(acceptor.receiveAccept(accept("1.A", "x")), nack("1.A", "2.B"), "the late accept must not replace y");
});

Deno.test("a promise reports the highest accepted proposal, even after a restart", () => {
  const before = new Acceptor();
  before.receiveAccept(accept("1.A", "x"));
  before.receiveAccept(accept("2.B", "y"));
  assertEquals(before.receivePrepare(prepare("3.C")), promise("3.C", "2.B", "y"));
  const after = new Acceptor();
  after.restore(copy(before.save()));
  assertEquals(after.receivePrepare(prepare("2.C")), nack("2.C", "3.C"));
  assertEquals(after.receivePrepare(prepare("4.A")), promise("4.A", "2.B", "y"));
});

Deno.test("an acceptor accepts a repeated proposal, but no second value under its ID", () => {
  const acceptor = new Acceptor<string[]>();
  const proposalId = { number: 1, node: "A" };
  const answers = ["x", "x", "y"].map((text) => acceptor.receiveAccept({ type: "accept", proposalId, value: [text] }));
  assertEquals([answers.map(({ type }) => type), acceptor.acceptedValue], [["accepted", "accepted", "nack"], ["x"]]);
});
