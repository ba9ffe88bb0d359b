import { disagreement } from "../../../src/learn/lab/model/actions.ts";
import { momentOf, playAfterAnswer, QUESTIONS } from "../../../src/learn/lab/puzzles/questions.ts";
import { assert, assertEquals } from "../../assert.ts";
import { summarize } from "./summarize.ts";

for (const question of QUESTIONS) {
  Deno.test(`"${question.text}" "${question.wrong}" ends in a disagreement, "${question.right}" does not`, () => {
    const asked = momentOf(question).last;
    const right = playAfterAnswer(question, true);
    const wrong = playAfterAnswer(question, false);
    assertEquals(summarize(right.run.moments[right.from]!), summarize(asked));
    if (!question.restarts) {
      assertEquals(summarize(wrong.run.moments[wrong.from]!), summarize(asked), "the question is the same");
    }
    assertEquals(disagreement(wrong.run.moments[wrong.from]!), null);
    assert(disagreement(wrong.run.last) !== null, summarize(wrong.run.last));
    assertEquals([disagreement(right.run.last), right.run.last.violation], [null, null]);
    assert(right.run.last.index > right.from, "the attack goes on");
  });
}
