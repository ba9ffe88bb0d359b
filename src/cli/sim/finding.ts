// Shrinks a failing seed, and reports the result of the storms, as text or for `--json`.
import { encodeRun } from "../../learn/lab/link.ts";
import { runOf } from "../../learn/lab/model/recordings.ts";
import { withStubbedTimers } from "../../server/user_code/stubbed_globals.ts";
import type { Bug } from "../../sim/bugs/bug.ts";
import { findBug } from "../../sim/bugs/index.ts";
import type { Style } from "../../sim/report/diagram.ts";
import { tellStory } from "../../sim/report/story.ts";
import { replay } from "../../sim/shrink/replay.ts";
import { record, type Schedule } from "../../sim/shrink/schedule.ts";
import { MAX_REPLAYED_EVENTS, shrinkInSteps, type Shrunk, type Steps } from "../../sim/shrink/shrink.ts";
import type { Subject } from "../../sim/storms/subject.ts";
import { colours, escapeForTerminal } from "../../system/platform/escape.ts";
import { quoted, withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";
import { nextTurn, type SeedOutcome, type SimJob } from "./job.ts";

/** A failing seed with its shrunk counterexample. */
export interface Finding extends SeedOutcome {
  /** The number of nodes in the counterexample, which may be lower than in the storm. */
  readonly nodes: number;
  /** `null` if replaying the storm does not reproduce the violation, or if shrinking was stopped. */
  readonly shrunk: Shrunk | null;
  readonly wasStopped: boolean;
}

/** How long to shrink before signals get their turn. */
const SLICE_MS = 50;

/**
 * Runs the storm again and shrinks it, as long as `shouldContinue` returns true. That function receives the number of
 * remaining events.
 */
export async function shrinkFailure(
  outcome: SeedOutcome,
  subject: Subject,
  bug: Bug | undefined,
  shouldContinue: (events: number) => boolean,
): Promise<Finding> {
  const { schedule } = withStubbedTimers(() => record(outcome.result.genes, subject));
  const finding = (shrunk: Shrunk | null, wasStopped: boolean): Finding => (
    { ...outcome, nodes: (shrunk?.schedule ?? schedule).hosts.length, shrunk, wasStopped }
  );
  const steps = shrinkSteps(schedule, subject, bug);
  for (let pauseAtMs = 0;;) {
    const { done, value } = withStubbedTimers(() => steps.next());
    if (done) return finding(value, false);
    if (performance.now() < pauseAtMs) continue;
    await nextTurn();
    if (!shouldContinue(value)) return finding(null, true);
    pauseAtMs = performance.now() + SLICE_MS;
  }
}

function* shrinkSteps(schedule: Schedule, subject: Subject, bug: Bug | undefined): Steps<Shrunk | null> {
  const shrunk = yield* shrinkInSteps(schedule, subject);
  const control = bug && controlOf(bug, subject);
  // Shrinking may break an assumption, so that correct nodes fail too. If so, shrink again and require them to pass.
  if (control && shrunk && replay(shrunk.schedule, control).violation !== null) {
    return (yield* shrinkInSteps(schedule, subject, MAX_REPLAYED_EVENTS, control)) ?? shrunk;
  }
  return shrunk;
}

/** Returns the same cluster without the planted bug. */
function controlOf({ control }: Bug, { nodes, faults = [] }: Subject): Subject {
  return { ...control, ...(nodes !== undefined && { nodes }), faults };
}

export function replayCommand(seed: number, { bug, nodeFile, fromFile, master, nodes, faults }: SimJob): string {
  return [
    `paxos sim --seed ${seed}`,
    ...(bug === null ? [] : [`--bug ${bug}`]),
    ...(master ? ["--master"] : []),
    ...(nodes === null ? [] : [`--nodes ${nodes}`]),
    ...(faults.length === 0 ? [] : [`--faults ${faults.join(",")}`]),
    ...(nodeFile === null ? [] : [`--node ${quoted(nodeFile)}`]),
    ...(fromFile === undefined ? [] : [`--from ${quoted(fromFile)}`]),
  ].join(" ");
}

function findingLines(
  { seed, result: { violation }, nodes, shrunk, wasStopped }: Finding,
  job: SimJob,
  bug: Bug | undefined,
  subject: Subject,
  style: Style,
): string[] {
  const command = withProgramName(replayCommand(seed, job));
  const title = `Seed ${seed} breaks a rule: ${nodes} nodes${bug === undefined ? "" : `, bug ${bug.name}`}.`;
  if (shrunk === null) {
    const next = wasStopped
      ? `Shrinking was interrupted. For the unshrunk run, interrupt this too: ${command} --trace FILE`
      : `The run could not be shrunk. For a full trace: ${command} --trace FILE`;
    const message = style.escape(`${violation?.kind}: ${violation?.message}`);
    return [title, style.red(message), style.escape(next)];
  }
  const off = bug === undefined ? null : { rule: bug.rule, control: controlOf(bug, subject) };
  return withStubbedTimers(() => tellStory({ title, command, shrunk, subject, off }, style));
}

/** Returns the command that opens the counterexample in the lab; `null` if the lab cannot run these nodes. */
export async function labCommand(
  { seed, shrunk }: Finding,
  { bug, master, nodeFile }: SimJob,
): Promise<string | null> {
  if (shrunk === null || nodeFile !== null) return null;
  if (shrunk.schedule.events.some(({ act }) => act.kind === "deploy")) return null;
  const run = runOf(shrunk.schedule, { rule: bug, master, seed });
  return withProgramName(`paxos lab --run ${await encodeRun(run, run.last.index)}`);
}

/** The work done so far. */
export interface Summary {
  seeds: number;
  events: number;
  virtualMs: number;
  last: SeedOutcome | null;
  finding: Finding | null;
  interrupted: boolean;
}

export function toJson({ seeds, events, virtualMs, finding }: Summary, job: SimJob, wallMs: number): unknown {
  const violations = finding === null ? [] : [{
    seed: finding.seed,
    kind: finding.result.violation!.kind,
    message: finding.result.violation!.message,
    replay: replayCommand(finding.seed, job),
  }];
  return { seeds, events, virtual_ms: Math.round(virtualMs), wall_ms: Math.round(wallMs), violations };
}

export function report(
  { seeds, events, virtualMs, finding, interrupted }: Summary,
  job: SimJob,
  subject: Subject,
  wallMs: number,
  terminal: Terminal,
): void {
  const bug = findBug(job.bug ?? "");
  const style = { escape: escapeForTerminal, ...colours(terminal.isInteractive, terminal.env("NO_COLOR")) };
  for (const line of finding === null ? [] : [...findingLines(finding, job, bug, subject, style), ""]) {
    terminal.print(line);
  }
  const done = `${seeds} seed${seeds === 1 ? "" : "s"}, ${events} events, ` +
    `${(virtualMs / 60_000).toFixed(1)} virtual minutes in ${(wallMs / 1000).toFixed(1)} s`;
  const end = interrupted ? ", interrupted" : "";
  if (finding !== null) terminal.print(`${done}${end}: seed ${finding.seed} breaks a rule.`);
  else if (job.bug === null) terminal.print(`${done}${end}: no rule was broken.`);
  else terminal.print(`${done}${end}: the bug ${job.bug} was not found. More seeds may find it: --seeds N.`);
}
