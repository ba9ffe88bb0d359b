// Changes the nodes of a run in free play: their strategies, or the rule that they lack.
import { findBug } from "../../../sim/bugs/index.ts";
import { MasterNode } from "../../../mod.ts";
import { Run } from "./run.ts";
import { CHAIN_START, DEFAULT_START, type Start, STRATEGIES, strategiesOf, type Strategy } from "./start.ts";
import { PAXOS_VISIBILITY, type Visibility } from "./visibility.ts";

/** Textbook Multi-Paxos, which most planted bugs build on. */
const TEXTBOOK: readonly Strategy[] = ["Resolution", "Synchronization"];

export const FREE_PLAY: Start = { ...CHAIN_START, strategies: TEXTBOOK };

export const FREE_PLAY_VISIBILITY: Visibility = { ...PAXOS_VISIBILITY, chain: true, leases: true };

/**
 * Returns the strategies to show as switched on. A server's node without a master skips phase 1 only under load, so
 * that is omitted.
 */
export function enabledStrategies(start: Start): readonly Strategy[] {
  return strategiesOf(start) ?? (start.master ? STRATEGIES : TEXTBOOK);
}

/**
 * Switches a strategy on or off. MasterLease switches all others on. Any planted bug is removed, because it has its own
 * node class.
 */
export function withStrategy(start: Start, strategy: Strategy, isOn: boolean): Start {
  const master = isOn && strategy === "MasterLease";
  const isKept = (name: Strategy) => name !== "MasterLease" && enabledStrategies(start).includes(name);
  const strategies = STRATEGIES.filter((name) => master || (name === strategy ? isOn : isKept(name)));
  const { nodes, seed, firstNumber } = start;
  return { ...DEFAULT_START, ...(firstNumber && { firstNumber }), nodes, seed, master, strategies };
}

/** Takes a rule away, or restores all with `null`. The strategies become those of the planted bug. */
export function withRule(start: Start, rule: string | null): Start {
  if (rule === null) return { ...start, rule };
  const master = findBug(rule)!.control.nodeClass === MasterNode;
  const slowDisks = start.slowDisks || rule === "speak-before-save";
  return { ...start, rule, master, slowDisks, strategies: master ? STRATEGIES : TEXTBOOK };
}

/**
 * Repeats the events up to moment `index` on other nodes. If their messages have too little in common, the new run is
 * empty.
 */
export function repeatWith(run: Run, index: number, start: Start): Run {
  const { master, nodes, slowDisks, model } = run.start;
  const isAlike = start.master === master && start.nodes === nodes && start.slowDisks === slowDisks &&
    start.model === model;
  if (!isAlike) return new Run(start);
  // Mark all events as manual, so that a shared link lists each one. The new nodes would schedule different automatic
  // events.
  const events = run.events.slice(0, index).map((event) => ({ ...event, isAutomatic: false }));
  return new Run(start, run.isRecorded ? run.schedule : undefined).replay(events);
}
