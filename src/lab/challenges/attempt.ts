import { disagreement, masters, perform } from "../model/actions.ts";
import type { Moment } from "../model/moment.ts";
import { Run } from "../model/run.ts";
import { MINIMAL_VISIBILITY, type Visibility } from "../model/visibility.ts";
import { DEFAULT_START, type Start } from "../model/start.ts";
import type { Challenge } from "./challenge.ts";

/** Late messages are visible in challenges, because attacks depend on them. */
export function visibilityOf({ start }: Challenge): Visibility {
  return { ...MINIMAL_VISIBILITY, numbers: true, promises: true, late: true, disks: start.slowDisks ?? false };
}

/** Returns the run's parameters. With the rule on, saves are instant, because the replayed moves never complete one. */
export function startOf({ start }: Challenge, isRuleOn: boolean): Start {
  const usual = { ...DEFAULT_START, byHand: true, ...start };
  return isRuleOn ? { ...usual, rule: null, slowDisks: false } : usual;
}

/** Starts the run. If there is a master, B has already been elected. */
export function beginChallenge(challenge: Challenge): Run {
  const run = new Run(startOf(challenge, false));
  if (run.start.master) run.until((moment) => masters(moment)[0] === "B");
  return run;
}

/** Returns two nodes that disagree; `null` if there are none. */
export function winners({ start }: Challenge, moment: Moment): readonly [string, string] | null {
  if (!start.master) return disagreement(moment);
  const [first, second] = masters(moment);
  return first !== undefined && second !== undefined ? [first, second] : null;
}

/** Performs the winning moves. */
export function solve(challenge: Challenge, run: Run): void {
  for (const line of challenge.solution) perform(run, line);
  if (!run.start.byHand) run.until((moment) => winners(challenge, moment) !== null);
}

/** Repeats the moves with the rule on. If messages are delivered automatically, continues until there is another master. */
export function replayWithRule(challenge: Challenge, won: Run): Run {
  const run = new Run(startOf(challenge, true));
  if (run.start.byHand) return run.replay(won.events);
  const isAct = (kind: string | undefined) => kind === "cut" || kind === "mend";
  const first = won.events.findIndex(({ act }) => isAct(act.kind));
  run.replay(won.events.slice(0, first)).replay(won.events.slice(first).filter(({ act }) => isAct(act.kind)));
  const [old] = masters(run.last);
  run.until((moment) => masters(moment).some((name) => name !== old));
  return run;
}

/** Returns the first moment at which the rule makes a difference. */
export function firstDivergence(off: Run, on: Run): Moment {
  const held = ({ nodes }: Moment) =>
    [...nodes.values()].map(({ drink }) => `${drink?.value} ${drink?.chosenBy ?? ""}`).join();
  const without = new Map(off.moments.map((moment) => [moment.event?.id ?? 0, moment]));
  const parting = on.moments.find((moment) => held(moment) !== held(without.get(moment.event?.id ?? 0) ?? moment));
  return parting ?? on.last;
}
