// For each planted bug a storm that shows it, found by `deno task pin` and kept in `pins.json`. Running a storm again takes
// milliseconds, finding it takes up to minutes.
import type { Bug } from "../../src/sim/bugs/bug.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import { record } from "../../src/sim/shrink/schedule.ts";
import { blockOf, Search } from "../../src/sim/search.ts";
import { shrink, type Shrunk } from "../../src/sim/shrink/shrink.ts";
import { type Genes, runStorm } from "../../src/sim/storm.ts";

/** What a test says when a pinned storm does not show its bug. */
export const PIN_AGAIN = "if the nodes have changed, search all bugs again: deno task pin";

/** How many events the story of a bug may have. */
export const mostEvents = (name: string): number => TWO_ELECTIONS.includes(name) || name === REPLACEMENT ? 30 : 20;
/** This bug needs a member to be replaced while two nodes propose. */
const REPLACEMENT = "prepare-outlives-members";
/** These bugs need two elections and a restart. */
const TWO_ELECTIONS = ["adopts-own-grant", "never-voted-need-not-wait", "old-view", "view-while-waiting"];
/** How many storms are searched. */
const MOST_SEEDS = 20_000;
/** Storms of one block vary each other, and so do their stories: this many of a block are shrunk. */
const STORIES_OF_BLOCK = 4;

/** The storms of one bug, each as `seed atEvent:seed ...`: its seed and its forks. */
export interface Pin {
  /** The first storm that shows the bug. */
  readonly storm: string;
  /** A storm that shrinks to a short story. */
  readonly story: string;
}

/** The pins by the name of the bug. */
export function readPins(): Readonly<Record<string, Pin>> {
  return JSON.parse(Deno.readTextFileSync(PINS_FILE));
}

/** Where the pins are kept. */
export const PINS_FILE: URL = new URL("pins.json", import.meta.url);

/** `80 212:85` for seed 80, forked at event 212 by seed 85. */
export function formatGenes({ seed, forks }: Genes): string {
  return [`${seed}`, ...forks.map((fork) => `${fork.atEvent}:${fork.seed}`)].join(" ");
}

/** Reads what `formatGenes` writes. */
export function parseGenes(text: string): Genes {
  const [seed, ...forks] = text.split(" ");
  return {
    seed: Number(seed),
    forks: forks.map((fork) => {
      const [atEvent, seed] = fork.split(":").map(Number);
      return { atEvent: atEvent!, seed: seed! };
    }),
  };
}

/** Whether the storm shows the bug. */
export function shows(bug: Bug, genes: Genes): boolean {
  const { violation } = runStorm(genes, bug.subject);
  return violation !== null && bug.kinds.includes(violation.kind);
}

/** The few events of a storm that show the bug; `null` if they are too many. */
export function shortStory(bug: Bug, genes: Genes): Shrunk | null {
  const shrunk = shrink(record(genes, bug.subject).schedule, bug.subject);
  return shrunk !== null && shrunk.schedule.events.length <= mostEvents(bug.name) ? shrunk : null;
}

/** Shrinking may remove what lets the rule help, such as the peers' knowledge of an older copy. Such a story does not show the rule. */
function tellsStory(bug: Bug, genes: Genes): boolean {
  const story = shortStory(bug, genes);
  return story !== null && replay(story.schedule, bug.control ?? {}).violation === null;
}

/** Keeps what still holds of the old pin, and searches for the rest; a storm that is not found is missing. */
export function findPin(bug: Bug, old: Partial<Pin> = {}): Partial<Pin> {
  let storm = old.storm !== undefined && shows(bug, parseGenes(old.storm)) ? old.storm : undefined;
  let story = old.story !== undefined && shows(bug, parseGenes(old.story)) && tellsStory(bug, parseGenes(old.story))
    ? old.story
    : undefined;
  const search = new Search(bug.subject);
  for (let seed = 0, shrunk = 0; seed < MOST_SEEDS && (storm === undefined || story === undefined); seed++) {
    if (seed % blockOf(bug.subject) === 0) shrunk = 0;
    const { genes, violation } = search.run(seed);
    if (violation === null || !bug.kinds.includes(violation.kind)) continue;
    storm ??= formatGenes(genes);
    if (story === undefined && shrunk++ < STORIES_OF_BLOCK && tellsStory(bug, genes)) story = formatGenes(genes);
  }
  return { ...(storm !== undefined && { storm }), ...(story !== undefined && { story }) };
}
