// Summarizes a moment in a sentence for the caption. A value is chosen once a majority has accepted one proposal for
// it. A node has learned it once it knows that.
import { disagreement, masters } from "./actions.ts";
import type { Moment } from "./moment.ts";
import { inInstance, type Visibility } from "./visibility.ts";

/** Returns one or two sentences, such as "Tea is chosen, and all have learned it." */
export function verdictOf(moment: Moment, visibility: Visibility = {}): string {
  return faultOf(moment, visibility) ??
    [choiceOf(moment, visibility), describeWaiting(moment, visibility)].filter((part) => part !== null).join(" ");
}

/** Says what has gone wrong, if anything. It blames no acceptor, because accepting a second value is legal. */
function faultOf(moment: Moment, visibility: Visibility): string | null {
  const { nodes, majorities, violation } = moment;
  const chosen = [...new Set(majorities.map(({ drink }) => drink))];
  const pair = disagreement(moment);
  if (pair !== null) {
    const [first, second] = pair.map((name) => `${name} has learned ${nodes.get(name)!.drink!.value}`);
    const cause = chosen.length > 1 ? "A majority has accepted each." : "At least one had no majority.";
    const about = visibility.chain ? ` about @${nodes.get(pair[0])!.drink!.chosenBy}` : "";
    return `They disagree${about}: ${first}, and ${second}. ${cause}`;
  }
  const holders = masters(moment);
  if (holders.length > 1) return `${listOf(holders)} are master at the same time.`;
  const instance = visibility.chain ? `@${majorities[0]?.instanceNumber}` : "one instance";
  if (chosen.length > 1) return `A rule is broken: ${instance} has chosen ${listOf(chosen)}.`;
  return violation === null ? null : `A rule is broken: ${violation}.`;
}

/** Names the latest chosen value, and who has learned it. */
function choiceOf(moment: Moment, visibility: Visibility): string {
  const nodes = [...moment.nodes.values()];
  const latest = moment.decided.findLast(({ drink }) => drink !== null);
  if (latest === undefined) {
    const [master] = masters(moment);
    return master === undefined ? "Nothing is chosen yet." : `Only ${master} is master.`;
  }
  const chosen = `${inInstance(capitalize(latest.drink!), latest.instanceNumber, visibility)} is chosen`;
  const names = nodes.filter(({ reached }) => (reached ?? 0) > latest.instanceNumber).map(({ name }) => name);
  if (names.length === nodes.length) return `${chosen}, and all have learned it.`;
  if (names.length > 0) return `${chosen}, and ${listOf(names)} ${names.length > 1 ? "have" : "has"} learned it.`;
  return `${chosen}, but no ${nodes.some(({ isDown }) => isDown) ? "running " : ""}node has learned it.`;
}

/** Returns a sentence that names the proposers which still wait for a majority; `null` if there are none. */
function describeWaiting({ nodes, decided }: Moment, { chain }: Visibility): string | null {
  const waiting = [...nodes.values()]
    .filter(({ state, instanceNumber }) => state !== null && instanceNumber > (decided.at(-1)?.instanceNumber ?? 0))
    .filter(({ tally }) => tally !== null && 2 * tally.yes.length <= nodes.size);
  if (waiting.length === 0) return null;
  const who = `${listOf(waiting.map(({ name }) => name))} ${waiting.length > 1 ? "wait" : "waits"}`;
  return `${who} for a majority${chain ? ` in @${waiting[0]!.instanceNumber}` : ""}.`;
}

function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Returns "A", "A and B" or "A, B and C". */
export function listOf(names: readonly string[]): string {
  return names.length === 1 ? names[0]! : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
