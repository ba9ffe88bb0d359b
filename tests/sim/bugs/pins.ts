// `pins.json` stores a failing storm for each planted bug. Replaying one takes milliseconds; finding it can take
// minutes.
import type { Bug } from "../../../src/sim/bugs/bug.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import { record } from "../../../src/sim/shrink/schedule.ts";
import { blockOf, Search } from "../../../src/sim/search.ts";
import { shrink, type Shrunk } from "../../../src/sim/shrink/shrink.ts";
import { type Genes, runStorm } from "../../../src/sim/storm.ts";

/** The hint shown when a pinned storm no longer detects its bug. */
export const PIN_AGAIN = "if the nodes have changed, search all bugs again: deno task generate pin";

/** Maximum length of a bug's shrunk counterexample. */
export const maxCounterexampleEvents = (name: string): number =>
  TWO_ELECTIONS.includes(name) || name === REPLACEMENT ? 30 : 20;
/** This bug needs a member to be replaced while two nodes propose. */
const REPLACEMENT = "prepare-outlives-members";
/** These bugs need two elections and a restart. */
const TWO_ELECTIONS = ["adopts-own-grant", "never-voted-need-not-wait", "old-view", "view-while-waiting"];
const MAX_SEEDS = 20_000;
/** Storms in a block are forks of each other and shrink alike, so only a few are worth trying. */
const SHRINKS_PER_BLOCK = 4;

/** The storms of one bug, each as `seed atEvent:seed ...`: its seed and its forks. */
export interface Pin {
  /** The first storm that shows the bug. */
  readonly storm: string;
  /** A storm that shrinks to a short counterexample. */
  readonly story: string;
}

/** The pins by the name of the bug. */
export function readPins(): Readonly<Record<string, Pin>> {
  return JSON.parse(Deno.readTextFileSync(PINS_FILE));
}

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

/** Shrinks the storm. Returns `null` if the counterexample is still too long. */
export function shortCounterexample(bug: Bug, genes: Genes): Shrunk | null {
  const shrunk = shrink(record(genes, bug.subject).schedule, bug.subject);
  return shrunk !== null && shrunk.schedule.events.length <= maxCounterexampleEvents(bug.name) ? shrunk : null;
}

/**
 * The control must pass too: shrinking can remove what the rule depends on, such as the peers' record of a node's
 * progress.
 */
function hasShortCounterexample(bug: Bug, genes: Genes): boolean {
  const story = shortCounterexample(bug, genes);
  return story !== null && replay(story.schedule, bug.control ?? {}).violation === null;
}

/** Reuses the parts of the old pin that are still valid and searches for the rest, omitting any not found. */
export function findPin(bug: Bug, old: Partial<Pin> = {}): Partial<Pin> {
  let storm = old.storm !== undefined && shows(bug, parseGenes(old.storm)) ? old.storm : undefined;
  let story =
    old.story !== undefined && shows(bug, parseGenes(old.story)) && hasShortCounterexample(bug, parseGenes(old.story))
      ? old.story
      : undefined;
  const search = new Search(bug.subject);
  for (let seed = 0, shrunk = 0; seed < MAX_SEEDS && (storm === undefined || story === undefined); seed++) {
    if (seed % blockOf(bug.subject) === 0) shrunk = 0;
    const { genes, violation } = search.run(seed);
    if (violation === null || !bug.kinds.includes(violation.kind)) continue;
    storm ??= formatGenes(genes);
    if (story === undefined && shrunk++ < SHRINKS_PER_BLOCK && hasShortCounterexample(bug, genes)) {
      story = formatGenes(genes);
    }
  }
  return { ...(storm !== undefined && { storm }), ...(story !== undefined && { story }) };
}
