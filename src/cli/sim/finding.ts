// Shrinks and reports a failing seed.
import type { Bug } from "../../sim/bugs/bug.ts";
import type { Style } from "../../sim/report/diagram.ts";
import { record } from "../../sim/shrink/schedule.ts";
import { replay } from "../../sim/shrink/replay.ts";
import { MAX_REPLAYED_EVENTS, shrink, type Shrunk } from "../../sim/shrink/shrink.ts";
import type { Subject } from "../../sim/subject.ts";
import { tellStory } from "../../sim/report/story.ts";
import { asTyped, quoted } from "../shared/self.ts";
import type { SeedOutcome, SimJob } from "./job.ts";

/** A failing seed with its shrunk counterexample. */
export interface Finding extends SeedOutcome {
  readonly nodes: number;
  /** `null` if replaying the storm does not reproduce the violation. */
  readonly shrunk: Shrunk | null;
}

/** Runs the storm again and shrinks it. */
export function shrinkFailure(outcome: SeedOutcome, subject: Subject, bug?: Bug): Finding {
  const { schedule } = record(outcome.result.genes, subject);
  let shrunk = shrink(schedule, subject);
  const control = bug && controlOf(bug, subject);
  // Shrinking may break an assumption, so that correct nodes fail too. If so, shrink again and require them to pass.
  if (control && shrunk && replay(shrunk.schedule, control).violation !== null) {
    shrunk = shrink(schedule, subject, MAX_REPLAYED_EVENTS, control) ?? shrunk;
  }
  return { ...outcome, nodes: schedule.hosts.length, shrunk };
}

/** Returns the same cluster without the planted bug. */
function controlOf({ control }: Bug, { nodes, faults = [] }: Subject): Subject {
  return { ...control, ...(nodes !== undefined && { nodes }), faults };
}

/** Returns the command that reproduces the seed's storm. */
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
      `The run could not be shrunk. For a full trace: ${style.escape(command)} --trace FILE`,
    ];
  }
  const off = bug === undefined ? null : { rule: bug.rule, control: controlOf(bug, subject) };
  return tellStory({ title, command, shrunk, subject, off }, style);
}
