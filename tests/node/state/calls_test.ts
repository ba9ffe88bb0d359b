import { Random } from "../../../src/machine/random.ts";
import { bind, Call, unbind, withoutArgument } from "../../../src/node/state/calls.ts";
import { refusesBindings } from "../../../src/node/state/rules.ts";
import { assertEquals } from "../../assert.ts";

const PIECES = ["]", "]@", "]@1", "@", "-", "0", "2", "2-3", '"', "\\", "\n", " ", "[", "😀"];
const VERSIONS = [1, 2, 10, 999, Number.MAX_SAFE_INTEGER];

function unbind(text: string) {
  const { unbound, binding } = new Call("command", text);
  return [unbound, binding];
}

Deno.test("a call has the binding that bind was given, and takes no argument for a binding", () => {
  const random = new Random(1);
  for (let turn = 0; turn < 3000; turn++) {
    const text = Array.from({ length: random.below(30) }, () => random.pick(PIECES)).join("");
    const call = JSON.stringify(random.pick<unknown>([[text], ["add", text], [["add", { [text]: [1] }]]]));
    const version = random.pick(VERSIONS);
    const binding = { since: Math.min(version, random.pick(VERSIONS)), version };
    assertEquals(unbind(bind(call, binding)), [call, binding]);
    for (const json of [call, `${call} `, JSON.stringify(text)]) assertEquals(unbind(json), [json, null]);
  }
});

Deno.test("a binding names a range only if the call is older than its version", () => {
  assertEquals(bind('["add",1]', { since: 3, version: 3 }), '["add",1]@3');
  assertEquals(bind('["add",1]', { since: 2, version: 3 }), '["add",1]@2-3');
});

Deno.test("a malformed suffix stays part of the call", () => {
  const suffixes = ["", "0", "01", "-1", "1-", "0-1", "1-2-3", "1.5", "1e3", " 1", "1\n", "1@2", "9".repeat(17)];
  for (const text of [...suffixes.map((suffix) => `["add"]@${suffix}`), "add@1", ""]) {
    assertEquals(unbind(text), [text, null]);
  }
});

Deno.test("errors and metrics name a bound call without its argument", () => {
  assertEquals(withoutArgument('["find","private"]@1-2'), '["find"]');
  assertEquals(new Call("command", '[["add","private"],["take"]]@2').names, ["add", "take"]);
});

Deno.test("only the protocol versions 2 to 6 refuse bindings", () => {
  assertEquals([1, 2, 3, 4, 5, 6, 7, 8, 1000].filter(refusesBindings), [2, 3, 4, 5, 6]);
});
