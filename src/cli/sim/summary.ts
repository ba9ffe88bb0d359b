// Reports the result of the storms, as text or for `--json`.
import { findBug } from "../../sim/bugs/index.ts";
import type { Subject } from "../../sim/storms/subject.ts";
import { colours, escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "../shared/terminal.ts";
import { type Finding, findingLines, replayCommand } from "./finding.ts";
import type { SeedOutcome, SimJob } from "./job.ts";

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
