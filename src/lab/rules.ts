// Student-facing descriptions of the protocol rules.
import { BUGS } from "../sim/bugs/index.ts";
import { CHALLENGES } from "./challenges/challenge.ts";
import { MISSING_RULES, type MissingRule } from "./puzzles/puzzles.ts";

const MISSING: readonly MissingRule[] = Object.values(MISSING_RULES);

/** Returns the rule that this planted bug takes away, as a sentence. */
export function ruleOf(bug: string): string {
  const known = MISSING.find((missing) => missing.bug === bug) ?? CHALLENGES.find(({ start }) => start.rule === bug);
  if (known !== undefined) return known.rule;
  const { rule } = BUGS.find(({ name }) => name === bug)!;
  return `${rule[0]!.toUpperCase()}${rule.slice(1)}.`;
}
