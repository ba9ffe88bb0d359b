// Replays the pins found by `deno task generate pin`. An undetected bug may mean that a checker has regressed.
import { BUGS, findBug } from "../../../src/sim/bugs/index.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, repeatedTest, systemTest } from "../../permissions.ts";
import { findPin } from "./find_pin.ts";
import { MAX_STORY_EVENTS, PIN_AGAIN, PINNED_BUGS, readPins, stormShows, storyShows } from "./pins.ts";

let pins: ReturnType<typeof readPins> | undefined;
const pinOf = (name: string) => (pins ??= readPins()).get(name);

for (const [index, bug] of PINNED_BUGS.entries()) {
  // The short suite has a sample.
  const test = index % 16 === 0 ? systemTest : longTest;
  // The story detects the same bug in far less time.
  const stormTest = test === longTest ? repeatedTest : test;
  stormTest(`the pinned storm detects ${bug.name} and passes without the bug`, () => {
    const storm = pinOf(bug.name)?.storm;
    assert(storm !== undefined, `no storm is pinned: ${PIN_AGAIN}`);
    assert(stormShows(bug, storm), `the pinned storm does not show the bug any more: ${PIN_AGAIN}`);
    assertEquals(runStorm(storm, bug.control).violation, null, "the real node breaks a rule");
  });

  test(`a story of at most ${MAX_STORY_EVENTS} events detects ${bug.name} and passes without the bug`, () => {
    const story = pinOf(bug.name)?.story;
    assert(story !== undefined && storyShows(bug, story), PIN_AGAIN);
  });
}

Deno.test("planted bugs have unique, sorted names", () => {
  const names = BUGS.map(({ name }) => name);
  assertEquals(names, [...new Set(names)].sort());
});

systemTest("pins.jsonl lists exactly the planted bugs that have no scenario", () => {
  assertEquals([...readPins().keys()], PINNED_BUGS.map(({ name }) => name), PIN_AGAIN);
});

longTest("findPin searches again only for the parts of a pinned seed that no longer show the bug", () => {
  const bug = findBug("quorum-minus-one")!;
  const { pin, shrinks } = findPin(bug);
  assert(shrinks > 0 && stormShows(bug, pin.storm!) && storyShows(bug, pin.story!));
  assertEquals(findPin(bug, pin), { pin, storms: 0, shrinks: 0, controlViolation: null });
  const withoutStorm = findPin(bug, { story: pin.story });
  assertEquals([withoutStorm.pin, withoutStorm.shrinks], [pin, 0]);
  assertEquals(findPin(bug, { ...pin, story: { ...pin.story!, events: [] } }).pin, pin);
});
