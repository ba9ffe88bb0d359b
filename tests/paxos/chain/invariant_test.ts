import { ReplicatedValue } from "../../../src/mod.ts";
import { assertThrows } from "../../assert.ts";
import { answers, begin, entry } from "../../support/alone.ts";

const id = (number: number) => ({ number, node: "B" });
const prepare = (number: number) => ({ type: "prepare", instanceNumber: 1, proposalId: id(number) }) as const;

Deno.test("advancing to an earlier instance violates an invariant", () => {
  assertThrows(() => begin(ReplicatedValue).advance(0), Error, "the instance number never decreases");
});

Deno.test("a createInstance override that drops the promise violates an invariant", () => {
  class DropsPromise extends ReplicatedValue {
    override createInstance() {
      return super.createInstance();
    }
  }
  const node = begin(DropsPromise);
  answers(node, "B", prepare(5));
  assertThrows(() => node.learn(entry("x")), Error, "a promise outlives its instance");
});

Deno.test("an acceptor that promises a lower ID, or replies without recording it, violates an invariant", () => {
  const node = begin(ReplicatedValue);
  answers(node, "B", prepare(5));
  const { acceptor } = node.paxos;
  acceptor.receivePrepare = ({ proposalId }) => ({
    type: "promise",
    proposalId,
    acceptedId: null,
    acceptedValue: null,
  });
  acceptor.receiveAccept = ({ proposalId }) => ({ type: "accepted", proposalId });
  assertThrows(() => node.receive("B", prepare(4)), Error, "a prepare never lowers the promise");
  assertThrows(() => node.receive("B", prepare(6)), Error, "a promise is recorded");
  assertThrows(
    () => node.receive("B", { ...prepare(6), type: "accept", value: entry("x") }),
    Error,
    "a vote is recorded",
  );
});
