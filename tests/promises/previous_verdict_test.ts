import { assertEquals } from "../assert.ts";
import { type FileResult, problemsOf } from "./previous_verdict.ts";

const ACCEPTED = [{ file: "a.ts", test: "one", reason: "corrected" }];

function results(failing: (string | null)[], counts: Partial<FileResult> = {}, file = "a.ts"): Map<string, FileResult> {
  const failures = failing.map((test) => ({ file, test }));
  return new Map([[file, { passed: 1, failed: failures.length, ignored: 0, failures, ...counts }]]);
}

Deno.test("a release's tests pass only if exactly the accepted ones fail", () => {
  const stale = 'a.ts: "one" is an accepted difference, but did not fail';
  assertEquals(problemsOf(results([]), []), []);
  assertEquals(problemsOf(results(["one"]), ACCEPTED), []);
  assertEquals(problemsOf(results(["one", "two"]), ACCEPTED), ['a.ts: "two" failed']);
  assertEquals(problemsOf(results([]), ACCEPTED), [stale]);
  assertEquals(problemsOf(results(["one"], {}, "b.ts"), ACCEPTED), ['b.ts: "one" failed', stale]);
});

Deno.test("an accepted difference does not excuse a crash in the same file", () => {
  assertEquals(problemsOf(results(["one", null]), ACCEPTED), ["a.ts did not load, or crashed"]);
  assertEquals(problemsOf(results(["one"], { failed: 2 }), ACCEPTED), ["a.ts has 2 failures, but names only 1"]);
  const killed = new Map([...results(["one"], { passed: 0 }), ...results([], {}, "b.ts")]);
  assertEquals(problemsOf(killed, ACCEPTED), ["a.ts passed no test"]);
});

Deno.test("a release's tests fail if none runs", () => {
  assertEquals(problemsOf(new Map(), []), ["no test passed"]);
  assertEquals(problemsOf(results([], { passed: 0, ignored: 3 }), []), ["no test passed"]);
});
