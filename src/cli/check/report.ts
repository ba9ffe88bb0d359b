// Formats the output of `paxos check`, distinguishing complete searches from partial ones.
import type { Report } from "../../sim/model_checker/explore.ts";
import { type Model, modelOf } from "../../sim/model_checker/model.ts";
import { planOf } from "../../sim/model_checker/gallery.ts";
import { BUGS } from "../../sim/bugs/index.ts";
import type { Style } from "../../sim/report/diagram.ts";
import { tellStory } from "../../sim/report/story.ts";
import { type CheckJob, modelOfJob } from "./job.ts";
import type { JobResult } from "./pool.ts";
import { EXIT } from "../shared/command.ts";
import { asTyped } from "../shared/self.ts";

export function boundsLine({ nodes, bounds }: Model): string {
  const { numbers, reach, instances, crashes, losses, ticks } = bounds;
  const proposers = Object.entries(numbers).map(([name, highest]) => `${name} up to number ${highest}`);
  const deliveries = Object.entries(reach).map(([type, names]) =>
    `${type} reaches ${names.length === 0 ? "nobody" : `${names.join(", ")} alone`}`
  );
  const time = ticks === 0 ? [] : [`a lease lasts ${ticks} ticks`];
  const lost = Object.entries(losses).map(([name, limit]) => `disks that ${name} loses: ${limit}`);
  const extent = [`instances: ${instances}`, `crashes: ${crashes}`, ...lost];
  return [`${nodes.length} nodes`, `prepare: ${proposers.join(", ")}`, ...extent, ...time, ...deliveries].join("; ");
}

/** Returns 0 for a complete search without violations, 1 for a violation, and 3 for an incomplete search. */
export function exitCodeOf(done: readonly JobResult[]): number {
  const reports = done.map(({ report }) => report);
  if (reports.some((report) => report !== null && hasFailed(report))) return EXIT.no;
  return reports.every((report) => report?.complete) ? EXIT.done : EXIT.unknown;
}

/** An unmet reachability condition is a failure only if the search was complete. */
function hasFailed({ finding, complete, never }: Report): boolean {
  return finding !== null || (complete && never.length > 0);
}

export function checkJson(done: readonly JobResult[], wallMs: number): unknown {
  const reports = done.map(({ report }) => report);
  const states = (one: JobResult): number => one.report?.states ?? one.progress.states;
  return {
    unique_states: done.reduce((sum, one) => sum + states(one), 0),
    depth: Math.max(...done.map(({ report, progress }) => report?.depth ?? progress.depth)),
    complete: reports.every((report) => report?.complete ?? false),
    wall_ms: Math.round(wallMs),
    violations: done.flatMap(({ job, report }) => report === null ? [] : violationsOf(job, report)),
    models: done.map((one) => ({
      name: one.job.plan,
      bounds: boundsLine(modelOfJob(one.job)),
      unique_states: states(one),
      depth: one.report?.depth ?? one.progress.depth,
      complete: one.report?.complete ?? false,
      never: one.report?.never ?? [],
      wall_ms: Math.round(one.wallMs),
    })),
  };
}

function violationsOf(job: CheckJob, report: Report): unknown[] {
  const { finding, complete, never } = report;
  const replay = commandOf(job);
  if (finding !== null) {
    const { violation: { kind, message }, moves, schedule } = finding;
    return [{ model: job.plan, kind, message, moves, events: schedule.events.length, replay }];
  }
  return complete ? never.map((name) => ({ model: job.plan, kind: "never", message: name, replay })) : [];
}

/** Returns the command that reproduces the violation. */
function commandOf({ plan, nodes, bug }: CheckJob): string {
  const what = bug === null ? plan : `--bug ${bug}`;
  return `paxos check ${what}${bug === null && nodes !== 3 ? ` --nodes ${nodes}` : ""}`;
}

export function reportLines(done: readonly JobResult[], interrupted: boolean, wallMs: number, style: Style): string[] {
  const lines = done.flatMap((one) => modelLines(one, interrupted, style));
  const counterexamples = done.flatMap(({ job, report }) =>
    report?.finding ? ["", ...counterexampleLines(job, report, style)] : []
  );
  return [...lines, ...counterexamples, ...(counterexamples.length > 0 ? [""] : []), summaryOf(done, wallMs)];
}

function modelLines({ job, report, progress, wallMs }: JobResult, interrupted: boolean, style: Style): string[] {
  const model = modelOfJob(job);
  const head = `${job.plan}: ${model.summary}`;
  const bounds = style.dim(`  ${boundsLine(model)}`);
  if (report === null) {
    const end = `${interrupted ? "interrupted" : "ended"} at ${formatCount(progress.states)} states`;
    return [head, bounds, `  ${end}, depth ${progress.depth}: not proved`];
  }
  const { finding, complete, states, depth, never } = report;
  const seconds = `${(wallMs / 1000).toFixed(1)} s`;
  if (finding !== null) {
    const broken = `  broken: ${finding.violation.kind}, after ${formatCount(states)} unique states, ${seconds}`;
    return [head, bounds, style.red(broken)];
  }
  const extent = complete ? "complete: " : "bounded at ";
  const end = complete ? "" : ": not proved, no rule was broken so far";
  const result = `  ${extent}${formatCount(states)} unique states, depth ${depth}${end}, ${seconds}`;
  const missing = never.map((name) => `  ${complete ? "never" : "not yet"}: ${name}`);
  return [head, bounds, result, ...missing.map((line) => complete ? style.red(line) : line)];
}

function counterexampleLines(job: CheckJob, { finding }: Report, style: Style): string[] {
  const { schedule, violation, moves } = finding!;
  const bug = BUGS.find(({ name }) => name === job.bug);
  const off = bug === undefined
    ? null
    : { rule: bug.rule, control: { ...bug.control, ...modelOf(planOf(job.plan)!, job.nodes).subject } };
  const planted = bug ? `, bug ${bug.name}` : "";
  const title = `Model ${job.plan} breaks a rule in ${moves} moves: ${job.nodes} nodes${planted}.`;
  const shrunk = { schedule, violation, cutShort: false };
  const subject = modelOfJob(job).subject;
  return tellStory({ title, command: asTyped(commandOf(job)), shrunk, subject, off, isShortest: true }, style);
}

function summaryOf(done: readonly JobResult[], wallMs: number): string {
  const states = done.reduce((sum, { report, progress }) => sum + (report?.states ?? progress.states), 0);
  const depth = Math.max(...done.map(({ report, progress }) => report?.depth ?? progress.depth));
  const reports = done.map(({ report }) => report);
  const models = `${done.length} model${done.length === 1 ? "" : "s"}`;
  const seconds = `${(wallMs / 1000).toFixed(1)} s`;
  const counted = `${formatCount(states)} unique states, depth ${depth}`;
  if (reports.some((report) => report?.finding)) return `A rule is broken; ${counted} in ${models}, ${seconds}.`;
  if (reports.some((report) => report !== null && hasFailed(report))) {
    return `An expected state is unreachable, so a model proves nothing; ${counted} in ${models}, ${seconds}.`;
  }
  return reports.every((report) => report?.complete)
    ? `complete: ${counted} in ${models}, ${seconds}; within these bounds no rule is broken.`
    : `not complete: ${counted} in ${models}, ${seconds}; no rule was broken so far, and nothing is proved.`;
}

function formatCount(count: number): string {
  return count.toLocaleString("en");
}
