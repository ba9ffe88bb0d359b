// Updates that set or delete one key, without a transaction.
import { assert, assertEquals } from "../assert.ts";
import { copy } from "../paxos/instance/ids.ts";
import { type Command, Replica } from "./replica.ts";

/** Returns the reason why the command was refused, or `undefined` if it was applied. */
function apply(replica: Replica, instanceNumber: number, command: Command): string | undefined {
  replica.instanceNumber = instanceNumber;
  const result = replica.apply([command])[0]!;
  return result.kind === "refused" ? result.text : undefined;
}

const decidedBy = ({ store }: Replica, key: string) => store.rows.get(key)?.[2] ?? null;

Deno.test("each key stores its value and the instance that set it", () => {
  const replica = new Replica();
  apply(replica, 1, { value: "x" });
  apply(replica, 2, { key: "colour", value: "red" });
  assertEquals([replica.state.store.read(""), replica.state.store.read("colour"), replica.state.store.read("size")], [
    "x",
    "red",
    null,
  ]);
  assertEquals([decidedBy(replica, ""), decidedBy(replica, "colour"), decidedBy(replica, "size")], [1, 2, null]);
});

Deno.test("a deleted key reads as null and can be set again", () => {
  const replica = new Replica();
  apply(replica, 1, { key: "k", value: "x" });
  apply(replica, 2, { key: "k", value: null });
  assertEquals([replica.state.store.read("k"), replica.store.rows.list], [null, []]);
  assertEquals(apply(replica, 3, { key: "k", value: "y", expect: null }), undefined);
});

Deno.test("expect compares with the key's current value, and null matches a missing key", () => {
  const replica = new Replica();
  assertEquals(apply(replica, 1, { value: "x", expect: "a" }), 'the value is none, not "a"');
  assertEquals(apply(replica, 2, { value: "", expect: null }), undefined);
  assertEquals(apply(replica, 3, { value: "y", expect: null }), 'the value is "", not none');
  assertEquals(apply(replica, 4, { value: "y", expect: "" }), undefined);
  assertEquals(apply(replica, 5, { key: "k", value: "z", expect: "y" }), 'the value is none, not "y"');
});

Deno.test("expectInstance matches only the instance that last set the key", () => {
  const replica = new Replica();
  assertEquals(apply(replica, 1, { value: "x", expectInstance: 0 }), "there is no value, not instance 0");
  apply(replica, 2, { value: "x" });
  assertEquals(apply(replica, 3, { value: "y", expectInstance: 2 }), undefined);
  assertEquals(apply(replica, 4, { value: "z", expectInstance: 2 }), "instance 3 decided the value, not instance 2");
});

Deno.test("the reason for a failed condition truncates long values", () => {
  const replica = new Replica();
  apply(replica, 1, { value: "x".repeat(20_000) });
  assert(apply(replica, 2, { value: "y", expect: "z".repeat(20_000) })!.length < 200);
});

Deno.test("values and their instances survive save and restore", () => {
  const before = new Replica();
  const after = new Replica();
  apply(before, 1, { key: "k", value: "x" });
  after.state.restore(copy(before.state.save()));
  assertEquals([after.state.store.read("k"), decidedBy(after, "k")], ["x", 1]);
});
