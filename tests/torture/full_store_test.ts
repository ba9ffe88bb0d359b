import { assertEquals } from "../assert.ts";
import { type Expected, type Found, keyProblemsOf } from "./full_store.ts";

const EXPECTED = new Map<string, Expected>([
  ["a", { bytes: 2, revision: 7, presence: "present" }],
  ["b", { bytes: 2, presence: "unknown" }],
  ["c", { bytes: 2, revision: 7, presence: "absent" }],
]);

const entry = (key: string, text = key + key, revision = 7): Found => ({ key, text, revision });
const problemsIn = (found: Found[]) => keyProblemsOf(found, EXPECTED);

Deno.test("the check of a full store accepts an unknown put whether or not it was applied", () => {
  assertEquals([[entry("a")], [entry("a"), entry("b")]].map(problemsIn), [[], []]);
});

Deno.test("the check of a full store reports a key that is lost, changed, rewritten, deleted or refused", () => {
  assertEquals(problemsIn([]), ["a is lost"]);
  assertEquals(problemsIn([entry("a", "x")]), ["a has a wrong value"]);
  assertEquals(problemsIn([entry("a", "aa", 9), entry("c"), entry("d")]), [
    "a has revision 9, but was acknowledged with 7",
    "c exists, although it was deleted",
    "d exists, although its put was refused",
  ]);
});
