// Summarizes a moment in a sentence for the caption.
import { disagreement, masters } from "./actions.ts";
import type { Moment, NodeView } from "./moment.ts";

function hasLearned({ drink }: NodeView): boolean {
  return drink !== null && drink.chosenBy !== null;
}

/** Returns whether the node belongs to majorities for different values. */
export function saidYesToBoth(name: string, { majorities }: Moment): boolean {
  return new Set(majorities.filter(({ members }) => members.includes(name)).map(({ drink }) => drink)).size > 1;
}

/** Returns what made it possible that two nodes disagree. */
export function causeOf(moment: Moment): string {
  const doubleVoters = [...moment.nodes.keys()].filter((name) => saidYesToBoth(name, moment));
  return doubleVoters.length > 0
    ? `${doubleVoters.join(" and ")} said yes to both.`
    : "They did not wait for a majority.";
}

/** Returns one or two sentences, such as "They agree: tea is chosen." */
export function verdictOf(moment: Moment): string {
  const { nodes } = moment;
  const pair = disagreement(moment);
  if (pair !== null) {
    const [first, second] = pair.map((name) => `${name} says ${nodes.get(name)!.drink!.value}`);
    return `${first}, and ${second}. ${causeOf(moment)}`;
  }
  const holders = masters(moment);
  if (holders.length > 1) return `${holders.join(" and ")} are master at the same time.`;
  const chosenTwice = [...new Set(moment.majorities.map(({ drink }) => drink))];
  if (chosenTwice.length > 1) return `A majority chose ${chosenTwice.join(", and another one ")}. ${causeOf(moment)}`;
  if (moment.violation !== null) return `A rule is broken: ${moment.violation}.`;
  const knowing = [...nodes.values()].filter(hasLearned);
  const latest = knowing.toSorted((a, b) => b.drink!.chosenBy! - a.drink!.chosenBy!)[0];
  if (latest !== undefined) {
    const { value } = latest.drink!;
    const names = knowing.filter(({ drink }) => drink!.value === value).map(({ name }) => name);
    const isKnown = names.length === nodes.size;
    return isKnown ? `They agree: ${value} is chosen.` : `${capital(value)} is chosen, and ${listOf(names)} it.`;
  }
  const chosen = moment.decided.findLast(({ drink }) => drink !== null)?.drink;
  if (chosen) return `A majority has chosen ${chosen}, but no machine knows it yet.`;
  if (holders.length === 1) return `Only ${holders[0]} is master.`;
  const waiting = [...nodes.values()].filter(({ tally }) => tally !== null).map(({ name }) => name);
  if (waiting.length === 0) return "Nothing is chosen yet.";
  return `Nothing is chosen yet: ${waiting.join(" and ")} ${waiting.length > 1 ? "wait" : "waits"} for a majority.`;
}

function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Returns "A knows" or "A and B know". */
function listOf(names: readonly string[]): string {
  const last = names.at(-1)!;
  return names.length === 1 ? `${last} knows` : `${names.slice(0, -1).join(", ")} and ${last} know`;
}
