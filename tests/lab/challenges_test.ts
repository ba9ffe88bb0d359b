import { beginChallenge, replayWithRule, solve, winners } from "../../src/lab/challenges/attempt.ts";
import { CHALLENGES } from "../../src/lab/challenges/challenge.ts";
import { verdictOf } from "../../src/lab/model/verdict.ts";
import { assert, assertEquals } from "../assert.ts";
import { summarize } from "./summarize.ts";

/** Per challenge: the final node states with the rule off and on, and the verdict with the rule on. */
const ENDS: Readonly<Record<string, readonly [string, string, string]>> = {
  "One is enough": ["A tea!, B -, C coffee!", "A -, B -, C -", "Nothing is chosen yet: A and C wait for more yeses."],
  "My drink or none": ["A tea!, B coffee, C coffee!", "A tea!, B tea, C tea!", "Tea is chosen, and A and C know it."],
  "A clean start": ["A tea!, B coffee, C coffee!", "A tea!, B tea, C tea!", "Tea is chosen, and A and C know it."],
  "Quick to answer": ["A tea!, B coffee, C coffee!", "A tea!, B tea, C tea!", "Tea is chosen, and A and C know it."],
  "Two masters": ["A master, B master, C -", "A master, B -, C -", "Only A is master."],
  "The echo": ["A tea!, B coffee, C coffee!", "A tea!, B tea, C -", "Tea is chosen, and A knows it."],
  "An old yes": ["A tea!, B tea, C coffee!", "A -, B coffee, C coffee!", "Coffee is chosen, and C knows it."],
  "First heard, first believed": [
    "A tea!, B tea, C coffee!",
    "A coffee!, B coffee, C coffee!",
    "Coffee is chosen, and A and C know it.",
  ],
};

for (const challenge of CHALLENGES) {
  Deno.test(`challenge "${challenge.title}": the solution breaks safety only while the rule is off`, () => {
    const run = beginChallenge(challenge);
    assertEquals(winners(challenge, run.last), null);
    solve(challenge, run);
    const control = replayWithRule(challenge, run);
    assertEquals([summarize(run.last), summarize(control.last), verdictOf(control.last)], ENDS[challenge.title]);
    assert(winners(challenge, run.last) !== null);
    for (const moment of control.moments) assertEquals([winners(challenge, moment), moment.violation], [null, null]);
  });
}
