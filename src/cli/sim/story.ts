// Describes a seed that breaks a rule.
import type { Bug } from "../../sim/bugs/bug.ts";
import type { Style } from "../../sim/report/diagram.ts";
import { record } from "../../sim/shrink/schedule.ts";
import { replay } from "../../sim/shrink/replay.ts";
import { MAX_REPLAYED_EVENTS, shrink, type Shrunk } from "../../sim/shrink/shrink.ts";
import type { Subject } from "../../sim/subject.ts";
import { tellStory } from "../../sim/report/story.ts";
import { asTyped, quoted } from "../shared/self.ts";
import type { SeedOutcome, SimJob } from "./job.ts";

/** A seed that breaks a rule, with its shortest story. */
export interface Finding extends SeedOutcome {
  readonly nodes: number;
  /** The events that matter; `null` if a replay does not show the violation. */
  readonly shrunk: Shrunk | null;
}

/** Runs the storm again and shrinks it. */
export function examine(outcome: SeedOutcome, subject: Subject, bug?: Bug): Finding {
  const { schedule } = record(outcome.result.genes, subject);
  let shrunk = shrink(schedule, subject);
  const control = bug && controlOf(bug, subject);
  // The shortest run may have lost what the rule relies on. Then it would not show what the rule is for.
  if (control && shrunk && replay(shrunk.schedule, control).violation !== null) {
    shrunk = shrink(schedule, subject, MAX_REPLAYED_EVENTS, control) ?? shrunk;
  }
  return { ...outcome, nodes: schedule.hosts.length, shrunk };
}

/** Returns the same cluster with the rule in place. */
function controlOf({ control }: Bug, { nodes, faults = [] }: Subject): Subject {
  return { ...control, ...(nodes !== undefined && { nodes }), faults };
}

/** Returns the command that shows the seed again. */
export function replayCommand(seed: number, { bug, nodeFile, master, nodes, faults }: SimJob): string {
  return [
    `paxos sim --seed ${seed}`,
    ...(bug === null ? [] : [`--bug ${bug}`]),
    ...(master ? ["--master"] : []),
    ...(nodes === null ? [] : [`--nodes ${nodes}`]),
    ...(faults.length === 0 ? [] : [`--faults ${faults.join(",")}`]),
    ...(nodeFile === null ? [] : [`--node ${quoted(nodeFile)}`]),
  ].join(" ");
}

export function findingLines(
  { seed, result: { violation }, nodes, shrunk }: Finding,
  job: SimJob,
  bug: Bug | undefined,
  subject: Subject,
  style: Style,
): string[] {
  const command = asTyped(replayCommand(seed, job));
  const title = `Seed ${seed} breaks a rule: ${nodes} nodes${bug === undefined ? "" : `, bug ${bug.name}`}.`;
  if (shrunk === null) {
    return [
      title,
      style.red(style.escape(`${violation?.kind}: ${violation?.message}`)),
      `It could not be shrunk; to see all of it: ${style.escape(command)} --trace FILE`,
    ];
  }
  const off = bug === undefined ? null : { rule: bug.rule, control: controlOf(bug, subject) };
  return tellStory({ title, command, shrunk, subject, off }, style);
}
