import { GALLERY } from "../../sim/model_checker/gallery.ts";
import { modelOf, type Plan } from "../../sim/model_checker/model.ts";
import { LARGE, PLANS, STANDARD } from "../../sim/model_checker/models.ts";
import type { Progress as Explored } from "../../sim/model_checker/search.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { findBug } from "../../sim/bugs/index.ts";
import { traceSchedule } from "../../sim/report/trace.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { type CheckJob, type JobResult, modelOfJob, runJobs } from "./pool.ts";
import { boundsLine, checkJson, exitCodeOf, reportLines } from "./report.ts";
import { type Command, command, EXIT, JSON_OUTPUT } from "../shared/command.ts";
import { colours, escapeForTerminal } from "../../system/platform/escape.ts";
import { Progress } from "../shared/progress.ts";
import { abortOnStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { writeTraceFile } from "../shared/simulation.ts";

/** The search of a model stops after this many states, which take about 2 GB. */
const DEFAULT_STATES = 80_000_000;

const DESCRIPTION = {
  name: "check",
  summary: "model-check a small cluster: explore every order of events",
  parameters: ["MODEL..."],
  options: {
    list: "list the models, and the bugs that --bug can plant",
    "bug BUG": "plant this bug, and show a shortest counterexample",
    large: "check the large set: more proposals, instances and crashes; leave it running overnight",
    "nodes N": "number of nodes in each model, 2 to 5 (default: 3)",
    "states N": `stop a model after N states, and report it as not proved (default: ${DEFAULT_STATES}, about 2 GB)`,
    "trace FILE": "write the counterexample to this file, which `paxos lab` can open",
    ...JSON_OUTPUT,
  },
  help: [
    "Can two nodes ever choose different values? This command runs the real node classes in small models and explores every " +
    "state within their bounds: reordered, lost and duplicated messages, and a crash at any point. If an invariant is violated, " +
    "it prints a shortest counterexample.",
    "Use it after changing the algorithm, or to learn why Paxos needs a rule. For randomized tests of larger clusters and longer " +
    "runs, use `paxos sim`.",
    "MODEL is a name from --list. Without MODEL it checks the standard set, which takes up to a minute.",
    "Exit codes: 0 the search finished without a violation, 1 a violation was found, 3 the search did not finish.",
  ],
  examples: {
    "paxos check": "check the standard set",
    "paxos check --bug first-accepted-wins": "see why a proposer must adopt the highest accepted value",
    "paxos check chain --states 100000": "search part of one model, which takes seconds",
  },
} as const;

export const check: Command = command(DESCRIPTION, async (given, terminal) => {
  if (given.list) return list(terminal);
  const jobs = readJobs(given);
  const beginMs = performance.now();
  using progress = new Progress();
  using stop = abortOnStopSignal();
  const done = await runJobs(jobs, stop.signal, (all) => progress.show(progressLine(jobs, all)));
  progress.clear();
  const wallMs = performance.now() - beginMs;
  if (given.trace !== undefined) writeTrace(given.trace, done, terminal);
  if (given.json) terminal.print(JSON.stringify(checkJson(done, wallMs)));
  else {
    const style = { escape: escapeForTerminal, ...colours(terminal.isInteractive, terminal.env("NO_COLOR")) };
    for (const line of reportLines(done, stop.signal.aborted, wallMs, style)) terminal.print(line);
  }
  return exitCodeOf(done);
});

function list(terminal: Terminal): number {
  const width = Math.max(...PLANS.map(({ name }) => name.length), ...GALLERY.map(({ bug }) => bug.length));
  const printPlans = (title: string, plans: readonly Plan[]): void => {
    terminal.print(title);
    for (const plan of plans) {
      terminal.print(`  ${plan.name.padEnd(width)}  ${plan.summary}`);
      terminal.print(`  ${" ".repeat(width)}  ${boundsLine(modelOf(plan))}`);
    }
  };
  printPlans("The standard set:", STANDARD);
  printPlans("The large set:", LARGE);
  terminal.print("Bugs that can be planted (--bug):");
  for (const { bug, plan } of GALLERY) {
    terminal.print(`  ${bug.padEnd(width)}  ${findBug(bug)!.rule} (${plan})`);
  }
  return EXIT.done;
}

function readJobs({ nodes, bug, states, large, MODEL: names }: Given<typeof DESCRIPTION>): CheckJob[] {
  const maxStates = states === undefined ? DEFAULT_STATES : integerInRange("--states", states, 1, 2 ** 31);
  const count = nodes === undefined ? null : integerInRange("--nodes", nodes, 2, 5);
  if (large && names.length > 0) {
    throw new UsageError("--large cannot be combined with model names: use one or the other");
  }
  if (bug !== undefined) {
    if (large || names.length > 0) throw new UsageError("--bug selects its own model: omit --large and model names");
    const entry = GALLERY.find((entry) => entry.bug === bug);
    if (entry !== undefined) return [{ plan: entry.plan, nodes: count ?? entry.nodes, bug, maxStates }];
    if (findBug(bug) !== undefined) {
      throw new UsageError(`no model can find the bug ${bug}: use paxos sim --bug ${bug}`);
    }
    throw new UsageError(`unknown bug ${JSON.stringify(bug)}: --list shows the names`);
  }
  const plans = names.length > 0 ? names.map(findPlan) : large ? LARGE : STANDARD;
  return plans.map(({ name }) => ({ plan: name, nodes: count ?? 3, bug: null, maxStates }));
}

function findPlan(name: string): Plan {
  const found = PLANS.find((plan) => plan.name === name);
  if (found !== undefined) return found;
  throw new UsageError(`unknown model ${JSON.stringify(name)}: --list shows the names`);
}

function progressLine(jobs: readonly CheckJob[], all: readonly Explored[]): string {
  const started = jobs.map(({ plan }, index) => ({ plan, ...all[index]! })).filter(({ states }) => states > 0);
  return started.slice(-3).map(({ plan, states, expanded, depth }) =>
    `${plan}: ${expanded.toLocaleString("en")} of ${states.toLocaleString("en")} states, depth ${depth}`
  ).join("; ");
}

function writeTrace(path: string, done: readonly JobResult[], terminal: Terminal): void {
  const found = done.find(({ report }) => report?.finding);
  const finding = found?.report?.finding;
  if (!found || !finding) return terminal.note("note: no violation was found, so no trace was written");
  const { plan, bug, nodes } = found.job;
  const { schedule, violation } = finding;
  const header = { check: plan, count: nodes, bug, shortcuts: schedule.shortcuts };
  const { subject } = modelOfJob(found.job);
  writeTraceFile(path, (write) => traceSchedule(schedule, subject, header, violation, write));
}
