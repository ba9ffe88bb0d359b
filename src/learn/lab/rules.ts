// Student-facing descriptions of the protocol rules.
import { BUGS } from "../../sim/bugs/index.ts";
import { MISSING_RULES } from "./puzzles/puzzles.ts";

/** The rules that the lab teaches, by the name of the planted bug that takes each away. */
export const TAUGHT_RULES: ReadonlyMap<string, string> = new Map([
  ...Object.values(MISSING_RULES).map(({ bug, rule }) => [bug, rule] as const),
  ["speak-before-save", "A node saves first, then answers."],
  ["duel", "A proposer that is refused waits for a random time."],
  ["lease-outlives-master", "A master’s lease expires on its own clock."],
]);

/** Returns the rule that this planted bug takes away, as a sentence. */
export function ruleOf(bug: string): string {
  const { rule } = BUGS.find(({ name }) => name === bug)!;
  return TAUGHT_RULES.get(bug) ?? `${rule[0]!.toUpperCase()}${rule.slice(1)}.`;
}
