import { GALLERY } from "../../check/gallery.ts";
import { modelOf, type Plan } from "../../check/model.ts";
import { LARGE, PLANS, STANDARD } from "../../check/models.ts";
import type { Progress as Explored } from "../../check/search.ts";
import { UsageError } from "../../platform/errors.ts";
import { BUGS } from "../../sim/bugs/index.ts";
import { traceSchedule } from "../../sim/report/trace.ts";
import { type Given, integerInRange } from "../shared/arguments.ts";
import { type CheckJob, modelOfJob } from "./job.ts";
import { type Done, runJobs } from "./pool.ts";
import { boundsLine, checkJson, exitCodeOf, reportLines } from "./report.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { colours, escapeForTerminal } from "../shared/escape.ts";
import { Progress } from "../shared/progress.ts";
import { onStopSignal } from "../shared/signals.ts";
import type { Terminal } from "../shared/terminal.ts";
import { writeTraceFile } from "../shared/trace_file.ts";

/** The search of a model stops after this many states, which take about 2 GB. */
const DEFAULT_STATES = 80_000_000;

const DESCRIPTION = {
  name: "check",
  summary: "try every order of events in a small cluster, and show what breaks a rule",
  parameters: ["MODEL..."],
  options: {
    list: "list the models, and the rules that --bug can switch off",
    "bug BUG": "switch off the rule of this name, and show a shortest failing run",
    large: "check the large set: more proposals, instances and crashes; leave it running overnight",
    "nodes N": "how many nodes a model has, 2 to 5 (default: 3)",
    "states N": `stop a model after this many states, and call it not proved (default: ${DEFAULT_STATES}, about 2 GB)`,
    "trace FILE": "write the events that break a rule to this file; `paxos lab` can show them",
    json: "print one JSON object",
  },
  help: [
    "Can two nodes ever choose different values? This command runs the real classes in small models, and tries everything that can " +
    "happen within their bounds: each order of messages, lost and repeated messages, and a crash at each moment. If a rule breaks, " +
    "it prints a shortest failing run.",
    "Use it after a change to the algorithm, or to learn what a rule of Paxos is for. To test large clusters and long runs at random: " +
    "`paxos sim`.",
    "MODEL is a name from --list. Without MODEL it checks the standard set, which takes up to a minute.",
    "Exit codes: 0 everything was tried and no rule breaks, 1 a rule breaks, 3 the search did not finish.",
  ],
  examples: {
    "paxos check": "check the standard set",
    "paxos check --bug first-accepted-wins": "see why a proposer must repeat the highest accepted value",
    "paxos check chain --states 100000": "search a part of one model, in seconds",
  },
} as const;

export const check: Command = command(DESCRIPTION, async (given, terminal) => {
  if (given.list) return list(terminal);
  const jobs = readJobs(given);
  const beginMs = performance.now();
  const { done, interrupted } = await explore(jobs);
  const wallMs = performance.now() - beginMs;
  if (given.trace !== undefined) writeTrace(given.trace, done, terminal);
  if (given.json) terminal.print(JSON.stringify(checkJson(done, wallMs)));
  else {
    const { red, dim } = colours(terminal.isInteractive, terminal.env("NO_COLOR"));
    const style = { escape: escapeForTerminal, red, dim };
    for (const line of reportLines(done, interrupted, wallMs, style)) terminal.print(line);
  }
  return exitCodeOf(done);
});

function list(terminal: Terminal): number {
  const width = Math.max(...PLANS.map(({ name }) => name.length), ...GALLERY.map(({ bug }) => bug.length));
  const tell = (title: string, plans: readonly Plan[]): void => {
    terminal.print(title);
    for (const plan of plans) {
      terminal.print(`  ${plan.name.padEnd(width)}  ${plan.summary}`);
      terminal.print(`  ${" ".repeat(width)}  ${boundsLine(modelOf(plan))}`);
    }
  };
  tell("The standard set:", STANDARD);
  tell("The large set:", LARGE);
  terminal.print("Rules that can be taken away (--bug):");
  for (const { bug, plan } of GALLERY) {
    terminal.print(`  ${bug.padEnd(width)}  ${BUGS.find(({ name }) => name === bug)!.rule} (${plan})`);
  }
  return EXIT.done;
}

function readJobs({ nodes, bug, states, large, MODEL: names }: Given<typeof DESCRIPTION>): CheckJob[] {
  const maxStates = states === undefined ? DEFAULT_STATES : integerInRange("--states", states, 1, 2 ** 31);
  const count = nodes === undefined ? null : integerInRange("--nodes", nodes, 2, 5);
  if (large && names.length > 0) throw new UsageError("use either --large or models");
  if (bug !== undefined) {
    if (large || names.length > 0) throw new UsageError("--bug has its own model: leave --large and models out");
    const place = GALLERY.find((place) => place.bug === bug) ?? refuseBug(bug);
    return [{ plan: place.plan, nodes: count ?? place.nodes, bug, maxStates }];
  }
  const plans = names.length > 0 ? names.map(findPlan) : large ? LARGE : STANDARD;
  return plans.map(({ name }) => ({ plan: name, nodes: count ?? 3, bug: null, maxStates }));
}

function refuseBug(name: string): never {
  const known = BUGS.some((bug) => bug.name === name);
  throw new UsageError(
    known
      ? `no model here can show ${name}: paxos sim --bug ${name}`
      : `--bug is ${JSON.stringify(name)}: --list shows the names`,
  );
}

function findPlan(name: string): Plan {
  const found = PLANS.find((plan) => plan.name === name);
  if (found !== undefined) return found;
  throw new UsageError(`there is no model ${JSON.stringify(name)}: --list shows the names`);
}

async function explore(jobs: readonly CheckJob[]): Promise<{ done: readonly Done[]; interrupted: boolean }> {
  const progress = new Progress();
  const abort = new AbortController();
  const stopListening = onStopSignal(() => abort.abort());
  try {
    // The longest models come first, so that all cores finish at about the same time.
    const done = await runJobs(jobs, abort.signal, (all) => progress.show(progressLine(jobs, all)));
    return { done, interrupted: abort.signal.aborted };
  } finally {
    stopListening();
    progress.clear();
  }
}

function progressLine(jobs: readonly CheckJob[], all: readonly Explored[]): string {
  const begun = jobs.map(({ plan }, index) => ({ plan, ...all[index]! })).filter(({ states }) => states > 0);
  return begun.slice(-3).map(({ plan, states, expanded, depth }) =>
    `${plan}: ${expanded.toLocaleString("en")} of ${states.toLocaleString("en")} states, depth ${depth}`
  ).join("; ");
}

function writeTrace(path: string, done: readonly Done[], terminal: Terminal): void {
  const found = done.find(({ report }) => report?.finding);
  const finding = found?.report?.finding;
  if (!found || !finding) {
    terminal.note("note: no rule was broken, so no trace was written");
    return;
  }
  const { plan, bug, nodes } = found.job;
  const { schedule, violation } = finding;
  const head = { check: plan, count: nodes, bug, shortcuts: schedule.shortcuts };
  const { subject } = modelOfJob(found.job);
  writeTraceFile(path, (write) => traceSchedule(schedule, subject, head, violation, write));
}
