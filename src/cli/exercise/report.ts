// Prints the goals and the story of a failure, as text or for `--json`.
import { format } from "node:util";
import type { Goal } from "../../learn/exercises/goal.ts";
import type { Story, StoryEvent } from "../../learn/exercises/story.ts";
import { ReportedError } from "../../system/platform/errors.ts";
import { wrap } from "../help.ts";
import { EXIT } from "../shared/command.ts";
import { type Colours, colours, escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type GoalResult, gradeGoals, interceptGlobals } from "./verdict.ts";
import type { Answer } from "./files.ts";

export interface Verdict extends Pick<GoalResult, "story" | "error"> {
  readonly missed: readonly Goal[];
}

/** Prints a line for each goal, and then the story of an error or of the first missed goal. */
export function printResults(results: Iterable<GoalResult>, terminal: Terminal): Verdict {
  const colour = colours(terminal.isInteractive, terminal.env("NO_COLOR"));
  const row = (name: string, runs: string, ...costs: string[]) =>
    `${name.padEnd(21)}  ${runs.padStart(4)}  ${costs.map((cost) => cost.padEnd(16)).join("")}`.trimEnd();
  terminal.print(colour.dim(`        ${row("GOAL", "RUNS", "YOURS", "SHIPPED")}`));
  const missed: GoalResult[] = [];
  for (const result of results) {
    const { goal, runs, cost, shippedCost, story } = result;
    const costs = goal.cost === undefined ? [] : [cost, shippedCost];
    const line = row(goal.name, String(runs), ...costs.map((one) => one === null ? "-" : goal.cost!.describe(one)));
    terminal.print(`${story === null ? colour.green("met   ") : colour.red("MISSED")}  ${line}`);
    if (story !== null) missed.push(result);
  }
  if (missed.length === 0) return { missed: [], story: null, error: null };
  const { goal, story, error } = missed.find(({ error }) => error !== null) ?? missed[0]!;
  for (const line of storyLines(story!, error === null ? goal : null, colour)) terminal.print(line);
  return { missed: missed.map(({ goal }) => goal), story, error };
}

/** Without a goal, the story leads to an error, which the caller reports. */
function storyLines({ events, verdict }: Story, goal: Goal | null, colour: Colours): string[] {
  const down = new Set<string>();
  const shown = events.filter((event) => {
    if (event.kind === "crash") down.add(event.node);
    if (event.kind === "restart") down.delete(event.node);
    // Leave out most messages that changed nothing. Only the lab shows all of them.
    if (event.kind !== "message" || event.isCause || event.effect !== "") return true;
    return event.isLost
      ? !down.has(event.node) && !/^(accepted|sync)/.test(event.label)
      : event.label.startsWith("snapshot");
  });
  const labels = shown.map((event) => escapeForTerminal(labelOf(event)));
  const width = Math.max(...labels.map(({ length }) => length));
  const lines = shown.map(({ atMs, effect, isCause }, index) => {
    const time = `${Math.round(atMs)} ms`.padStart(9);
    const text = `${time}  ${labels[index]!.padEnd(width)}  ${escapeForTerminal(effect)}`;
    return isCause ? colour.red(`! ${text.trimEnd()}`) : `  ${text.trimEnd()}`;
  });
  if (goal === null) return ["", "The events that led to the error:", "", ...lines, ""];
  const [what, hint] = [verdict.slice(0, -1).join(" "), `Hint: ${verdict.at(-1)}`].map(escapeForTerminal);
  return ["", wrap(`Missed "${goal.name}": ${goal.rule}.`), "", ...lines, "", wrap(what!), wrap(hint!), ""];
}

function labelOf(event: StoryEvent): string {
  if (event.kind !== "message") return `${event.label.startsWith("(") ? " " : event.node}       ${event.label}`;
  return `${event.node} <- ${event.from}  ${event.label}${event.isLost ? " is LOST" : ""}`;
}

interface Submission {
  /** The name of the exercise, or "all". */
  readonly exercise: string;
  readonly files: readonly string[];
  /** The files that do not exist. */
  readonly missing: readonly string[];
  readonly goals: readonly Goal[];
  readonly seed: number | undefined;
  load(): Promise<Answer[]>;
}

/**
 * Prints one object of the same shape whatever is wrong with the answers, so that a course's script needs no special
 * case.
 */
export async function gradeAsJson(submission: Submission, terminal: Terminal): Promise<number> {
  const { exercise, files, missing, goals, seed } = submission;
  const results: GoalResult[] = [];
  let error: Error | null;
  try {
    // A file may print while it is loaded.
    using _ = interceptGlobals((args) => terminal.note(escapeForTerminal(format(...args))));
    for (const result of gradeGoals(exercise, goals, await submission.load(), seed)) results.push(result);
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
