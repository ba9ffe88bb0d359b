import { cut, decide, deliver, submit } from "../../../src/learn/lab/model/actions.ts";
import { costOf } from "../../../src/learn/lab/model/cost.ts";
import { describeCuts } from "../../../src/learn/lab/model/explanations.ts";
import { Run } from "../../../src/learn/lab/model/run.ts";
import { DEFAULT_START } from "../../../src/learn/lab/model/start.ts";
import { verdictOf } from "../../../src/learn/lab/model/verdict.ts";
import { codesIn, runOf } from "../../../src/learn/lab/puzzles/board.ts";
import { assertEquals } from "../../assert.ts";

Deno.test("the verdict distinguishes chosen from learned, and counts a round trip only once it is answered", () => {
  const run = new Run({ ...DEFAULT_START, byHand: true });
  decide(run, "A", "tea");
  const from = run.last.index + 1;
  submit(run, "A", "coffee", true);
  const after = (...names: string[]) => {
    deliver(run, ...names);
    const sent = run.moments.slice(from).flatMap(({ flight, isLost }) => flight ? [{ flight, isLost }] : []);
    return [costOf(sent), verdictOf(run.last)];
  };
  const waiting = "Tea is chosen, and all have learned it. A waits for a majority.";
  assertEquals(after("A>B prepare"), ["1 message, 0 round trips", waiting]);
  assertEquals(after("B>A promise"), ["2 messages, 1 round trip", waiting]);
  assertEquals(after("A>B accept"), ["3 messages, 1 round trip", "Coffee is chosen, but no node has learned it."]);
  assertEquals(after("B>A accepted"), ["4 messages, 2 round trips", "Coffee is chosen, and A has learned it."]);
});

Deno.test("a value that a lone node claims to have learned is not called chosen", () => {
  assertEquals(/Tea is chosen/.test(verdictOf(runOf(codesIn("A1"), "quorum-minus-one").last)), false);
});

Deno.test("cut wires are described in words, with their direction if they have one", () => {
  const run = new Run(DEFAULT_START);
  cut(run, "C", "A");
  run.act({ kind: "cut", from: "B", to: "A" });
  assertEquals(describeCuts(run.last.cuts), "The wire between A and C is cut. The wire from B to A is cut.");
});
