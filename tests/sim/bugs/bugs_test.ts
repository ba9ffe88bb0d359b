// Replays the storms found by `deno task generate pin`. An undetected bug may mean that a checker has regressed.
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { runStorm } from "../../../src/sim/storm.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { parseGenes, PIN_AGAIN, PINNED_BUGS, readPins, shows } from "./pins.ts";

for (const bug of PINNED_BUGS) {
  systemTest(`the pinned storm detects ${bug.name} and passes without the bug`, () => {
    const pin = readPins()[bug.name];
    assert(pin?.storm !== undefined, `no storm is pinned: ${PIN_AGAIN}`);
    const storm = parseGenes(pin.storm);
    assert(shows(bug, storm), `the pinned storm does not show the bug any more: ${PIN_AGAIN}`);
    assertEquals(runStorm(storm, bug.control ?? {}).violation, null, "the real node breaks a rule");
  });
}

Deno.test("planted bugs have unique, sorted names", () => {
  const names = BUGS.map(({ name }) => name);
  assertEquals(names, [...new Set(names)].sort());
});

systemTest("pins.json lists exactly the planted bugs that have no scenario", () => {
  assertEquals(Object.keys(readPins()), PINNED_BUGS.map(({ name }) => name), PIN_AGAIN);
});
