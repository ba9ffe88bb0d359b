// Grades answers, and prints the goals and the story of a failure.
import { format } from "node:util";
import { runInNewContext } from "node:vm";
import { type Goal, type Grade, grade } from "../../exercises/goal.ts";
import { storyOf } from "../../exercises/narration.ts";
import type { Story, StoryEvent } from "../../exercises/story.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { wrap } from "../help.ts";
import { type Colours, colours, escapeForTerminal } from "../shared/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { withoutRealTime } from "../user_code/user_file.ts";
import { type Answer, blame, partsOf } from "./files.ts";

/** The slowest goal takes a second or two. */
const GOAL_TIMEOUT_MS = 30_000;
/** Limits what one event of a story shows of the answer's own output. */
const [MAX_PRINTED_LINES, MAX_PRINTED_LENGTH] = [3, 100];
const CONSOLE_METHODS = ["log", "info", "debug", "warn", "error"] as const;

export interface Verdict {
  readonly missed: readonly Goal[];
  /** The story of the first missed goal. */
  readonly story: Story | null;
  /** What an answer threw. No goal is graded after that. */
  readonly error: Error | null;
}

/** Prints a line for each goal as soon as it is graded, and then the story of the first missed one. */
export function judge(title: string, goals: readonly Goal[], answers: readonly Answer[], terminal: Terminal): Verdict {
  const colour = colours(terminal.isInteractive, terminal.env("NO_COLOR"));
  const row = (name: string, runs: string, ...costs: string[]) =>
    `${name.padEnd(21)}  ${runs.padStart(4)}  ${costs.map((cost) => cost.padEnd(16)).join("")}`.trimEnd();
  terminal.print(colour.dim(`        ${row("GOAL", "RUNS", "YOURS", "SHIPPED")}`));
  const missed: Goal[] = [];
  let [story, error]: [Story | null, Error | null] = [null, null];
  for (const goal of goals) {
    const { runs, cost, failure } = gradeSafely(goal, answers);
    const costs = goal.cost === undefined ? [] : [cost, grade(goal, {}).cost];
    const line = row(goal.name, String(runs), ...costs.map((one) => one === null ? "-" : goal.cost!.describe(one)));
    terminal.print(`${failure === null ? colour.green("met   ") : colour.red("MISSED")}  ${line}`);
    if (failure === null) continue;
    missed.push(goal);
    const { thrown } = failure.run;
    if (thrown !== null) error = blame(thrown.error, answers);
    if (story !== null && error === null) continue;
    story = storyOf(`${title}: ${goal.name}`, failure, error === null ? goal.hint : error.message.split("\n")[0]!);
    if (error !== null) break;
  }
  if (story !== null) {
    for (const line of storyLines(story, error === null ? missed[0]! : null, colour)) terminal.print(line);
  }
  return { missed, story, error };
}

/** Grades with real time forbidden, the answer's output captured, and a limit in case of an endless loop. */
export function gradeSafely(goal: Goal, answers: readonly Answer[], timeoutMs: number = GOAL_TIMEOUT_MS): Grade {
  const printed: string[] = [];
  const capture = (...args: unknown[]) => {
    if (printed.length < MAX_PRINTED_LINES) printed.push(format(...args).slice(0, MAX_PRINTED_LENGTH));
  };
  const original = Object.fromEntries(CONSOLE_METHODS.map((name) => [name, console[name]]));
  const run = () => grade(goal, partsOf(answers), () => printed.splice(0));
  try {
    for (const name of CONSOLE_METHODS) console[name] = capture;
    const limited = (): Grade => runInNewContext("run()", { run }, { timeout: timeoutMs, displayErrors: false });
    return withoutRealTime(limited, { clocksAndRandom: true });
  } catch (error) {
    // It is an `Error` of the new context, which `instanceof` does not recognize.
    if ((error as { code?: unknown } | null)?.code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
    throw new ConfigurationError(
      `${answers.map(({ path }) => path).join(", ")}: the goal "${goal.name}" was stopped after ${
        timeoutMs / 1000
      } s. Look for an endless loop: ` +
        "simulated time stands still while your code runs, so wait with this.out.setTimer.",
    );
  } finally {
    Object.assign(console, original);
  }
}

/** Without a goal, the story leads to an error, which the caller reports. */
function storyLines({ events, verdict }: Story, goal: Goal | null, colour: Colours): string[] {
  const down = new Set<string>();
  const shown = events.filter((event) => {
    if (event.kind === "crash") down.add(event.node);
    if (event.kind === "restart") down.delete(event.node);
    // The lab also shows the messages that changed nothing.
    if (event.kind !== "message" || event.isCause || event.effect !== "") return true;
    return event.isLost
      ? !down.has(event.node) && !/^(accepted|sync)/.test(event.label)
      : event.label.startsWith("snapshot");
  });
  const heads = shown.map((event) => escapeForTerminal(headOf(event)));
  const width = Math.max(...heads.map(({ length }) => length));
  const lines = shown.map(({ atMs, effect, isCause }, index) => {
    const text = `${`${Math.round(atMs)} ms`.padStart(9)}  ${heads[index]!.padEnd(width)}  ${
      escapeForTerminal(effect)
    }`;
    return isCause ? colour.red(`! ${text.trimEnd()}`) : `  ${text.trimEnd()}`;
  });
  if (goal === null) return ["", "The events that led to the error:", "", ...lines, ""];
  const [what, hint] = [verdict.slice(0, -1).join(" "), `Hint: ${verdict.at(-1)}`].map(escapeForTerminal);
  return ["", wrap(`Missed "${goal.name}": ${goal.rule}.`), "", ...lines, "", wrap(what!), wrap(hint!), ""];
}

function headOf(event: StoryEvent): string {
  if (event.kind !== "message") return `${event.label.startsWith("(") ? " " : event.node}       ${event.label}`;
  return `${event.node} <- ${event.from}  ${event.label}${event.isLost ? " is LOST" : ""}`;
}
