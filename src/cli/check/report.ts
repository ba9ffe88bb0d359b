// Formats the output of `paxos check`, distinguishing complete searches from partial ones.
import type { Report } from "../../sim/model_checker/explore.ts";
import { type Model, modelOf } from "../../sim/model_checker/model.ts";
import { planOf } from "../../sim/model_checker/gallery.ts";
import { BUGS } from "../../sim/bugs/index.ts";
import type { Style } from "../../sim/report/diagram.ts";
import { tellStory } from "../../sim/report/story.ts";
import { type CheckJob, type JobResult, modelOfJob } from "./pool.ts";
import { EXIT } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { withProgramName } from "../shared/self.ts";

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
  if (done.some(({ job, report }) => report !== null && violationsOf(job, report).length > 0)) return EXIT.no;
  return extentOf(done).complete ? EXIT.done : EXIT.unknown;
}

/** How far these searches have come together, with the names that JSON uses. */
function extentOf(done: readonly JobResult[]): { unique_states: number; depth: number; complete: boolean } {
  return {
    unique_states: done.reduce((sum, { report, progress }) => sum + (report ?? progress).states, 0),
    depth: Math.max(...done.map(({ report, progress }) => (report ?? progress).depth)),
    complete: done.every(({ report }) => report?.complete),
  };
}

export function checkJson(done: readonly JobResult[], wallMs: number): unknown {
  return {
    ...extentOf(done),
    wall_ms: Math.round(wallMs),
    violations: done.flatMap(({ job, report }) => report === null ? [] : violationsOf(job, report)),
    models: done.map((one) => ({
      name: one.job.plan,
      bounds: boundsLine(modelOfJob(one.job)),
      ...extentOf([one]),
      never: one.report?.never ?? [],
      wall_ms: Math.round(one.wallMs),
    })),
  };
}

/** An unmet reachability condition is a violation only if the search was complete. */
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
  const title = `${job.plan}: ${model.summary}`;
  const bounds = style.dim(`  ${boundsLine(model)}`);
  if (report === null) {
    const end = `${interrupted ? "interrupted" : "ended"} at ${formatCount(progress.states)} states`;
    return [title, bounds, `  ${end}, depth ${progress.depth}: not proved`];
  }
  const { finding, complete, states, depth, never } = report;
  const seconds = `${(wallMs / 1000).toFixed(1)} s`;
  if (finding !== null) {
    const broken = `  broken: ${finding.violation.kind}, after ${formatCount(states)} unique states, ${seconds}`;
    return [title, bounds, style.red(broken)];
  }
  const extent = complete ? "complete: " : "bounded at ";
  const end = complete ? "" : ": not proved, no rule was broken so far";
  const result = `  ${extent}${formatCount(states)} unique states, depth ${depth}${end}, ${seconds}`;
  const missing = never.map((name) => `  ${complete ? "never" : "not yet"}: ${name}`);
  return [title, bounds, result, ...missing.map((line) => complete ? style.red(line) : line)];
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
  return tellStory({ title, command: withProgramName(commandOf(job)), shrunk, subject, off, isShortest: true }, style);
}

function summaryOf(done: readonly JobResult[], wallMs: number): string {
  const { unique_states: states, depth, complete } = extentOf(done);
  const models = counted(done.length, "model");
  const extent = `${formatCount(states)} unique states, depth ${depth} in ${models}, ${(wallMs / 1000).toFixed(1)} s`;
  if (done.some(({ report }) => report?.finding)) return `A rule is broken; ${extent}.`;
  if (exitCodeOf(done) === EXIT.no) return `An expected state is unreachable, so a model proves nothing; ${extent}.`;
  return complete
    ? `complete: ${extent}; within these bounds no rule is broken.`
    : `not complete: ${extent}; no rule was broken so far, and nothing is proved.`;
}

function formatCount(count: number): string {
  return count.toLocaleString("en");
}
