import { decodeState, encodeState, type NodeState, StateDamage } from "../../src/node/node_state.ts";
import { PROTOCOL_VERSION } from "../../src/store/protocol_version.ts";
import { PlainNode } from "../../src/mod.ts";
import { assertEquals, assertThrows } from "../assert.ts";
import { accept, id } from "../paxos/instance/ids.ts";
import { answers, begin, entry } from "../support/alone.ts";

const OWNER = { name: "A", cluster: "test" };

/** The state of a node that has accepted something. */
function state(): NodeState {
  const node = begin(PlainNode);
  answers(node, "B", accept("5.B", entry('h\u00e9 "\n\ud800')));
  return node.save();
}

Deno.test("a state file is read back as it was written", () => {
  assertEquals(decodeState(encodeState(state(), OWNER), OWNER), state());
});

Deno.test("a damaged state is refused, and never taken for an empty one (S6)", () => {
  const text = encodeState(state(), OWNER);
  for (const damaged of ["", text.slice(0, -1), `${text}}`, text.replace('"acceptor"', '"accepter"')]) {
    assertThrows(() => decodeState(damaged, OWNER), StateDamage);
  }
});

Deno.test("a state whose promise is below what it has accepted is neither saved nor used (S2, S6)", () => {
  const whole = state();
  const broken = { ...whole, acceptor: { ...whole.acceptor, promisedId: id("4.B") } };
  assertThrows(() => encodeState(broken, OWNER), StateDamage, "promise is below what it has accepted");
  const text = encodeState(whole, OWNER).replace('"promisedId":{"number":5', '"promisedId":{"number":4');
  assertThrows(() => decodeState(text, OWNER), StateDamage, "promise is below what it has accepted");
});

Deno.test("a state file from another node, cluster or newer program is refused, but not reported as damaged (S6, M1)", () => {
  const text = encodeState(state(), OWNER);
  const kindOf = (text: string, owner = OWNER) => assertThrows(() => decodeState(text, owner), StateDamage).kind;
  assertEquals(kindOf(text, { ...OWNER, name: "B" }), "foreign");
  assertEquals(kindOf(text, { ...OWNER, cluster: "other" }), "foreign");
  assertEquals(kindOf(text.replace(/"format":\d+/, '"format":99')), "newer");
});

Deno.test("a state whose snapshot has a newer protocol number is refused, with both numbers", () => {
  const saved = state();
  const version = PROTOCOL_VERSION + 1;
  const text = encodeState({ ...saved, snapshot: { ...saved.snapshot, version } }, OWNER);
  const message = `it has protocol ${version}, and this program has ${PROTOCOL_VERSION}`;
  assertEquals(assertThrows(() => decodeState(text, OWNER), StateDamage, message).kind, "newer");
});
