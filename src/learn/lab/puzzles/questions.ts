// The final quiz: the player decides what each node does during an attack.
import type { Run } from "../model/run.ts";
import { codesIn, perform, runOf } from "./board.ts";

/** A moment at which a node must do the right thing. */
export interface Question {
  /** What has happened, and what the node must decide. */
  readonly text: string;
  /** The answer that keeps the rule. */
  readonly right: string;
  /** The answer that breaks it. */
  readonly wrong: string;
  /** Why the right answer is right. */
  readonly reason: string;
  /** The moves up to this moment. */
  readonly before: string;
  /** The moves played after the answer. */
  readonly attack: string;
  /** The planted bug that gives the wrong answer. */
  readonly bug: string;
  /** Whether a wrong answer replays from the start, because the bug takes effect before the question. */
  readonly restarts?: boolean;
}

/** The questions. Each was played with both answers: see `tests/learn/lab/questions_test.ts`. */
export const QUESTIONS: readonly Question[] = [
  {
    text: "A wants tea, and has one yes of three: its own. What does it do?",
    right: "Keep asking",
    wrong: "Learn tea",
    reason: "One node is no majority.",
    before: "A1",
    attack: "C1",
    bug: "quorum-minus-one",
    restarts: true,
  },
  {
    text: "C wants coffee. B promises, and adds that it has accepted tea. What does C propose?",
    right: "Tea",
    wrong: "Coffee",
    reason: "Tea may already be chosen.",
    before: "A1 A2 A3 A4 A5 C1 C2",
    attack: "C3 C4 C5",
    bug: "own-value-wins",
  },
  {
    text: "B has promised 1.C. Now “accept tea 1.A” arrives. What does B do?",
    right: "Refuse",
    wrong: "Accept",
    reason: "1.A is older than its promise.",
    before: "A1 A2 A3 C1 C2 C3",
    attack: "A4 A5 C4 C5",
    bug: "promise-ignored",
  },
  {
    text: "B has promised 1.C. It restarts, and then “accept tea 1.A” arrives. What does B do?",
    right: "Refuse",
    wrong: "Accept",
    reason: "Its promise is on its disk.",
    before: "A1 A2 A3 C1 C2 C3",
    attack: "B× A4 A5 C4 C5",
    bug: "forget-disk",
  },
  {
    text: "B has accepted tea. It restarts, and then C asks what it has accepted. What does B say?",
    right: "Tea",
    wrong: "Nothing",
    reason: "What it has accepted is on its disk.",
    before: "A1 A2 A3 A4 A5 C1",
    attack: "B× C2 C3 C4 C5",
    bug: "forget-disk",
  },
  {
    text: "A prepares again. It has accepted tea under 1.A, and B reports coffee under 1.C. What does A propose?",
    right: "Coffee",
    wrong: "Tea",
    reason: "The report with the highest number counts.",
    before: "A1 A2 A3 C1 C2 C3 C4 C5 A4 A! A+ A2",
    attack: "A3 A4 A5",
    bug: "first-accepted-wins",
  },
  {
    text: "A tries again as 2.A. Now B’s old promise for 1.A arrives. What does A do with it?",
    right: "Ignore it",
    wrong: "Count it",
    reason: "Since then, B may have accepted something.",
    before: "A1 A2 C1 C2 C3 C4 C5 A+ A2 A! A+",
    attack: "A3 A4 A5",
    bug: "stale-promise-counts",
  },
  {
    text: "C sends its prepare again, also to itself, and promises again. How many promises does it have?",
    right: "One",
    wrong: "Two",
    reason: "Each node’s promise counts once.",
    before: "A1 A2 A3 A4 A5 C1",
    attack: "C+ C4 C5",
    bug: "duplicate-counts-twice",
  },
];

/** The number of right answers that wins the quiz. */
export const RIGHT_ANSWERS = 6;

/** Returns the run up to the question, with all rules on. */
export function momentOf({ before }: Question): Run {
  return runOf(codesIn(before), null);
}

/** Plays the attack after an answer. Returns the run, and the moment at which it was given. */
export function playAfterAnswer(question: Question, isRight: boolean): { readonly run: Run; readonly from: number } {
  const { before, attack, bug, restarts = false } = question;
  const [past, played] = restarts && !isRight ? ["", `${before} ${attack}`] : [before, attack];
  const run = runOf(codesIn(past), isRight ? null : bug);
  const from = run.last.index;
  for (const code of codesIn(played)) perform(run, code);
  return { run, from };
}
