// `pins.jsonl` has a line for each planted bug without a scenario. It holds a storm that shows the bug, and a story: a
// short counterexample that was shrunk from a storm. Shrinking costs far more than finding a storm, so the story is
// stored as its events, which do not depend on the random numbers of storms.
import type { Bug } from "../../../src/sim/bugs/bug.ts";
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import type { Schedule } from "../../../src/sim/shrink/schedule.ts";
import { type Genes, runStorm } from "../../../src/sim/storms/storm.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { SCENARIOS } from "./scenarios.ts";

/** The bugs that need a pin. */
export const PINNED_BUGS: readonly Bug[] = BUGS.filter(({ name }) => !Object.hasOwn(SCENARIOS, name));

/** The hint shown when a pin no longer holds. */
export const PIN_AGAIN = "if the nodes or the storms have changed, renew the pins: deno task generate pin";

export const MAX_STORY_EVENTS = 20;

const PINS_FILE = new URL("pins.jsonl", import.meta.url);

/** A part is missing if the search did not find it. */
export interface Pin {
  readonly storm?: Genes | undefined;
  readonly story?: Schedule | undefined;
}

/** Returns the pins by the name of the bug. */
export function readPins(): Map<string, Pin> {
  const lines = Deno.readTextFileSync(PINS_FILE).split("\n").filter((line) => line !== "");
  return new Map(lines.map((line) => JSON.parse(line)).map(({ bug, ...pin }) => [bug, pin]));
}

/** Writes a line for each bug that needs a pin, and no others. */
export function writePins(pins: ReadonlyMap<string, Pin>): void {
  const lines = PINNED_BUGS.map(({ name }) => `${JSON.stringify({ bug: name, ...pins.get(name) })}\n`);
  Deno.writeTextFileSync(PINS_FILE, lines.join(""));
}

/** Whether the bug explains the violation. */
export function isCausedBy(bug: Bug, violation: Violation | null): boolean {
  return violation !== null && bug.kinds.includes(violation.kind);
}

export function stormShows(bug: Bug, storm: Genes): boolean {
  return isCausedBy(bug, runStorm(storm, bug.subject).violation);
}

/**
 * Whether the story is short and shows the bug. The control must pass it: shrinking can remove what the rule depends
 * on, such as the peers' record of a node's progress.
 */
export function storyShows(bug: Bug, story: Schedule): boolean {
  return story.events.length <= MAX_STORY_EVENTS && isCausedBy(bug, replay(story, bug.subject).violation) &&
    replay(story, bug.control).violation === null;
}
