// `pins.json` stores a failing storm for each planted bug that has no scenario. Replaying one takes milliseconds;
// finding it takes seconds.
import type { Bug } from "../../../src/sim/bugs/bug.ts";
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { replay } from "../../../src/sim/shrink/replay.ts";
import { record } from "../../../src/sim/shrink/schedule.ts";
import { blockOf, Search } from "../../../src/sim/search.ts";
import { shrink, type Shrunk } from "../../../src/sim/shrink/shrink.ts";
import { type Genes, runStorm } from "../../../src/sim/storm.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { SCENARIOS } from "./scenarios.ts";

/** The bugs that need a pin. */
export const PINNED_BUGS: readonly Bug[] = BUGS.filter(({ name }) => !Object.hasOwn(SCENARIOS, name));

/** The hint shown when a pinned storm no longer detects its bug. */
export const PIN_AGAIN = "if the nodes have changed, renew the pins: deno task generate pin";

/** Maximum length of a pinned bug's shrunk counterexample. */
export const MAX_STORY_EVENTS = 20;
/** As many as `paxos sim --bug` tries. */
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
  return shrunk !== null && shrunk.schedule.events.length <= MAX_STORY_EVENTS ? shrunk : null;
}

/**
 * The control must pass too: shrinking can remove what the rule depends on, such as the peers' record of a node's
 * progress.
 */
function hasShortCounterexample(bug: Bug, genes: Genes): boolean {
  const story = shortCounterexample(bug, genes);
  return story !== null && replay(story.schedule, bug.control).violation === null;
}

/** What a search found. It omits the parts of the pin that it did not find. */
export interface Found {
  readonly pin: Partial<Pin>;
  /** The number of new storms that were tried. */
  readonly storms: number;
  /** The rule that the correct node breaks in the pinned storm, if any. */
  readonly controlViolation: Violation | null;
}

/** Reuses the parts of the old pin that are still valid and searches for the rest. */
export function findPin(bug: Bug, old: Partial<Pin> = {}): Found {
  const showing = (text?: string) => text !== undefined && shows(bug, parseGenes(text)) ? text : undefined;
  let story = showing(old.story);
  let storm = showing(old.storm) ?? story;
  if (story !== undefined && !hasShortCounterexample(bug, parseGenes(story))) story = undefined;
  const search = new Search(bug.subject);
  const block = blockOf(bug.subject);
  let storms = 0;
  for (let first = 0; first < MAX_SEEDS && story === undefined; first += block) {
    for (let seed = first, shrinks = 0; seed < first + block && shrinks < SHRINKS_PER_BLOCK && !story; seed++) {
      const { genes, violation } = search.run(seed);
      storms++;
      if (violation === null || !bug.kinds.includes(violation.kind)) continue;
      storm ??= formatGenes(genes);
      shrinks++;
      if (hasShortCounterexample(bug, genes)) story = formatGenes(genes);
    }
  }
  return {
    pin: { ...(storm !== undefined && { storm }), ...(story !== undefined && { story }) },
    storms,
    controlViolation: storm === undefined ? null : runStorm(parseGenes(storm), bug.control).violation,
  };
}
