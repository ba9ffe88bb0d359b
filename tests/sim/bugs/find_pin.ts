// Renews the parts of a planted bug's pin that no longer hold.
import type { Bug } from "../../../src/sim/bugs/bug.ts";
import { blockOf, Search } from "../../../src/sim/storms/search.ts";
import { record, type Schedule } from "../../../src/sim/shrink/schedule.ts";
import { shrink } from "../../../src/sim/shrink/shrink.ts";
import { type Genes, runStorm } from "../../../src/sim/storms/storm.ts";
import type { Violation } from "../../../src/sim/world/events.ts";
import { isCausedBy, type Pin, stormShows, storyShows } from "./pins.ts";

/** As many as `paxos sim --bug` tries. */
const MAX_SEEDS = 20_000;
/** Storms in a block are forks of each other and shrink alike, so only a few are worth trying. */
const SHRINKS_PER_BLOCK = 4;
const MAX_SHRINKS = 40;
/** A storm that is still long after this many replayed events rarely gets short. */
const MAX_REPLAYED_EVENTS = 300_000;
/** How many other seeds to try for the nodes of a story that depended on their random delays. */
const RESEEDS = 20;

export interface Found {
  readonly pin: Pin;
  /** The number of new storms that were tried. */
  readonly storms: number;
  /** The number of them that were shrunk. */
  readonly shrinks: number;
  /** The rule that the correct node breaks in the pinned storm, if any. */
  readonly controlViolation: Violation | null;
}

/** Reuses the parts of the old pin that are still valid, and searches for the rest. */
export function findPin(bug: Bug, old: Pin = {}): Found {
  let storm = old.storm && stormShows(bug, old.storm) ? old.storm : undefined;
  let story = old.story && [old.story, ...reseeded(old.story)].find((story) => storyShows(bug, story));
  const search = new Search(bug.subject);
  const block = blockOf(bug.subject);
  let storms = 0;
  let shrinks = 0;
  let shrinksInBlock = 0;
  for (let seed = 0; seed < MAX_SEEDS && shrinks < MAX_SHRINKS && !(storm && story); seed++) {
    if (seed % block === 0) shrinksInBlock = 0;
    if (shrinksInBlock === SHRINKS_PER_BLOCK) continue;
    const { genes, violation } = search.run(seed);
    storms++;
    if (!isCausedBy(bug, violation)) continue;
    storm ??= genes;
    if (story !== undefined) continue;
    shrinks++;
    shrinksInBlock++;
    story = storyOf(bug, genes);
  }
  const controlViolation = storm === undefined ? null : runStorm(storm, bug.control).violation;
  return { pin: { storm, story }, storms, shrinks, controlViolation };
}

function reseeded(story: Schedule): Schedule[] {
  return Array.from({ length: RESEEDS }, (_, seed) => (
    { ...story, hosts: story.hosts.map((host, index) => ({ ...host, seed: seed * 8 + index })) }
  ));
}

function storyOf(bug: Bug, genes: Genes): Schedule | undefined {
  const shrunk = shrink(record(genes, bug.subject).schedule, bug.subject, MAX_REPLAYED_EVENTS);
  const story = shrunk && withoutPayloads(shrunk.schedule);
  return story && storyShows(bug, story) ? story : undefined;
}

/** Payloads are long and change with the protocol. Without them, a replay matches datagrams by what sent them. */
function withoutPayloads(schedule: Schedule): Schedule {
  const events = schedule.events.map(({ act, ...event }) => (
    { ...event, act: act.kind === "deliver" ? { ...act, letter: { ...act.letter, text: "" } } : act }
  ));
  return { ...schedule, events };
}
