import { assertEquals } from "../assert.ts";
import { timerProblemsOf } from "./timer_runs.ts";

Deno.test("the timer check reports a timer that is lost, repeated or early, and a run without timers", () => {
  assertEquals(timerProblemsOf([[1, [0]], [2, []], [3, [5, 9]], [4, [-1]], [5, [60_000]]]), [
    "the timer of line 2 ran 0 times",
    "the timer of line 3 ran 2 times",
    "the timer of line 4 ran 1 ms early",
  ]);
  assertEquals(timerProblemsOf([]), ["no timer was scheduled"]);
});
