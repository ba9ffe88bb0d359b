import { assertEquals } from "../assert.ts";
import { type Line, problemsOf, type Verdict } from "./command_load.ts";

const VERDICTS = new Map<string, Verdict>([
  ["a", { outcome: "chosen", answer: 1 }],
  ["b", { outcome: "unknown" }],
  ["c", { outcome: "not_chosen" }],
]);

/** Each letter is a line's ID, and a space is a missing line. */
function problemsIn(ids: string): string[] {
  const lines = [...ids].map((id, index): Line => [index + 1, { id, atMs: 0 }]);
  return problemsOf(lines.filter(([, { id }]) => id !== " "), VERDICTS);
}

Deno.test("the journal check accepts an unknown command whether or not it has run", () => {
  assertEquals([problemsIn("a"), problemsIn("ab")], [[], []]);
});

Deno.test("the journal check reports a command that is lost, repeated, moved, refused or invented", () => {
  assertEquals(["", "aa", "ba", "abb", "ac", "ax", "a b"].map(problemsIn), [
    ["command a returned line 1, but is in the lines []"],
    ["command a returned line 1, but is in the lines [1,2]"],
    ["command a returned line 1, but is in the lines [2]"],
    ["command b ended as unknown, but is in the lines [2,3]"],
    ["command c ended as not_chosen, but is in the lines [2]"],
    ["nobody sent command x"],
    ["the line numbers have a gap"],
  ]);
});
