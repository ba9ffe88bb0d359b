import type { Command } from "../../../src/node/state/state_machine.ts";
import { Values } from "../../../src/node/state/values.ts";
import { assert, assertEquals } from "../../assert.ts";
import { copy } from "../../paxos/instance/ids.ts";

/** Returns the reason why the command was refused, or `undefined` if it was applied. */
function apply(values: Values, instanceNumber: number, command: Command): string | undefined {
  return values.apply(command, instanceNumber).result;
}

Deno.test("each key stores its value and the instance that set it", () => {
  const values = new Values();
  apply(values, 1, { value: "x" });
  apply(values, 2, { key: "colour", value: "red" });
  assertEquals([values.read(""), values.read("colour"), values.read("size")], ["x", "red", null]);
  assertEquals([values.decidedBy(""), values.decidedBy("colour"), values.decidedBy("size")], [1, 2, null]);
});

Deno.test("a deleted key reads as null and can be set again", () => {
  const values = new Values();
  apply(values, 1, { key: "k", value: "x" });
  apply(values, 2, { key: "k", value: null });
  assertEquals([values.read("k"), values.save()], [null, []]);
  assertEquals(apply(values, 3, { key: "k", value: "y", expect: null }), undefined);
});

Deno.test("expect compares with the key's current value, and null matches a missing key", () => {
  const values = new Values();
  assertEquals(apply(values, 1, { value: "x", expect: "a" }), 'the value is none, not "a"');
  assertEquals(apply(values, 2, { value: "", expect: null }), undefined);
  assertEquals(apply(values, 3, { value: "y", expect: null }), 'the value is "", not none');
  assertEquals(apply(values, 4, { value: "y", expect: "" }), undefined);
  assertEquals(apply(values, 5, { key: "k", value: "z", expect: "y" }), 'the value is none, not "y"');
});

Deno.test("expectInstance matches only the instance that last set the key", () => {
  const values = new Values();
  assertEquals(apply(values, 1, { value: "x", expectInstance: 0 }), "there is no value, not instance 0");
  apply(values, 2, { value: "x" });
  assertEquals(apply(values, 3, { value: "y", expectInstance: 2 }), undefined);
  assertEquals(apply(values, 4, { value: "z", expectInstance: 2 }), "instance 3 decided the value, not instance 2");
});

Deno.test("the reason for a failed condition truncates long values", () => {
  const values = new Values();
  apply(values, 1, { value: "x".repeat(20_000) });
  assert(apply(values, 2, { value: "y", expect: "z".repeat(20_000) })!.length < 200);
});

Deno.test("values and their instances survive save and restore", () => {
  const before = new Values();
  const after = new Values();
  apply(before, 1, { key: "k", value: "x" });
  after.restore(copy(before.save()));
  assertEquals([after.read("k"), after.decidedBy("k")], ["x", 1]);
});
