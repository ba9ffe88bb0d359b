import { type MemberChange, Members, NO_SEAT, UNFILLED_SEAT } from "../../src/store/members.ts";
import { assertEquals } from "../assert.ts";

function admit(name: string, memory: string, instead: string, address = name): MemberChange {
  return { kind: "admit", name, address, memory, instead };
}

function found(...names: string[]): Members {
  return new Members(names.map((name) => [name, name]));
}

Deno.test("any two quorums intersect, for every cluster size (M2)", () => {
  const sizes = [1, 2, 3, 4, 5].map((length) => found(..."ABCDE".slice(0, length)).quorumSize);
  assertEquals(sizes, [1, 2, 2, 3, 3]);
});

Deno.test("a delayed admission has no effect if the seat has changed (M5)", () => {
  const members = found("A", "B");
  members.apply(admit("A", "first", UNFILLED_SEAT), 0);
  members.apply(admit("A", "second", UNFILLED_SEAT), 1);
  assertEquals([members.seatOf("A"), members.changedAt("A")], ["first", 0]);
  members.apply(admit("A", "second", "first"), 2);
  members.apply(admit("A", "third", "first"), 3);
  assertEquals([members.seatOf("A"), members.changedAt("A")], ["second", 2]);
});

Deno.test("admitting a new name adds a member, and an address change keeps the storage ID (M2)", () => {
  const members = found("B", "C");
  members.apply(admit("A", "a", NO_SEAT), 4);
  members.apply(admit("A", "a", "a", "elsewhere"), 5);
  assertEquals(members.names, ["A", "B", "C"]);
  assertEquals(members.find("A"), { name: "A", address: "elsewhere", memory: "a", since: 4 });
});

Deno.test("a removed member leaves a tombstone that its readmission must quote (M7)", () => {
  const members = found("A", "B");
  members.apply(admit("A", "a", UNFILLED_SEAT), 0);
  members.apply({ kind: "remove", name: "A", instead: "a" }, 1);
  assertEquals([members.names, members.seatOf("A")], [["B"], "removed a"]);
  for (const instead of [UNFILLED_SEAT, NO_SEAT, "a"]) members.apply(admit("A", "again", instead), 2);
  assertEquals(members.names, ["B"]);
  members.apply(admit("A", "again", "removed a"), 3);
  assertEquals(members.seatOf("A"), "again");
});

Deno.test("the last member cannot be removed (M7)", () => {
  const members = found("A", "B");
  for (const name of ["A", "B"]) members.apply({ kind: "remove", name, instead: UNFILLED_SEAT }, 0);
  assertEquals(members.names, ["B"]);
});

Deno.test("the oldest tombstone is dropped when too many members have been removed (M7)", () => {
  const members = found("A");
  for (let i = 0; i < 33; i++) {
    members.apply(admit(`N${i}`, `n${i}`, NO_SEAT), 2 * i);
    members.apply({ kind: "remove", name: `N${i}`, instead: `n${i}` }, 2 * i + 1);
  }
  assertEquals([members.seatOf("N0"), members.seatOf("N1")], [NO_SEAT, "removed n1"]);
});
