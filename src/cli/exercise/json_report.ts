// The output of `paxos exercise --json`.
import { format } from "node:util";
import type { Goal } from "../../exercises/goal.ts";
import { ReportedError } from "../../platform/errors.ts";
import { EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { confine } from "./confine.ts";
import type { Answer } from "./files.ts";
import { type GoalResult, judge } from "./verdict.ts";

export interface Submission {
  /** The name of the exercise, or "all". */
  readonly exercise: string;
  readonly files: readonly string[];
  /** The files that do not exist. */
  readonly missing: readonly string[];
  readonly goals: readonly Goal[];
  readonly seed: number | undefined;
  load(): Promise<Answer[]>;
}

/** Prints one object of the same shape whatever is wrong with the answers, so that a course's script needs no special case. */
export async function gradeAsJson(submission: Submission, terminal: Terminal): Promise<number> {
  const { exercise, files, missing, goals, seed } = submission;
  const results: GoalResult[] = [];
  let error: Error | null;
  try {
    // A file may print while it is loaded.
    using _ = confine((args) => terminal.note(escapeForTerminal(format(...args))));
    for (const result of judge(exercise, goals, await submission.load(), seed)) results.push(result);
    error = results.at(-1)!.error;
  } catch (thrown) {
    if (!(thrown instanceof ReportedError)) throw thrown;
    error = thrown;
  }
  const passed = error === null && results.every(({ story }) => story === null);
  terminal.print(JSON.stringify({
    exercise,
    files,
    missing,
    seed: seed ?? 0,
    passed,
    error: error?.message ?? null,
    goals: goals.map((goal, index) => goalFields(goal, results[index])),
  }));
  if (error !== null) throw error;
  return passed ? EXIT.done : EXIT.no;
}

function goalFields({ name, rule }: Goal, result: GoalResult | undefined): Record<string, unknown> {
  return {
    name,
    rule,
    met: result === undefined ? null : result.story === null,
    runs: result?.runs ?? 0,
    cost: result?.cost ?? null,
    shipped_cost: result?.shippedCost ?? null,
    problem: result?.story?.verdict.slice(0, -1).join(" ") ?? null,
    hint: result?.story?.verdict.at(-1) ?? null,
  };
}
