// A bug that is no longer seen is a checker that has gone blind. Its storm was found by `deno task pin`.
import { BUGS } from "../../../src/sim/bugs/index.ts";
import { runStorm } from "../../../src/sim/storm.ts";
import { assert, assertEquals } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { parseGenes, PIN_AGAIN, readPins, shows } from "../pins.ts";

for (const bug of BUGS) {
  systemTest(`a storm shows ${bug.name}, and with the rule in place the same storm passes`, () => {
    const pin = readPins()[bug.name];
    assert(pin !== undefined, `no storm is pinned: ${PIN_AGAIN}`);
    const storm = parseGenes(pin.storm);
    assert(shows(bug, storm), `the pinned storm does not show the bug any more: ${PIN_AGAIN}`);
    assertEquals(runStorm(storm, bug.control ?? {}).violation, null, "the real node breaks a rule");
  });
}

Deno.test("bugs have names of their own, in order, and a rule that reads as a sentence", () => {
  const names = BUGS.map(({ name }) => name);
  assertEquals(names, [...new Set(names)].sort());
  for (const { rule } of BUGS) assert(/^[a-z"].*[^.]$/.test(rule), rule);
});

systemTest("storms are pinned for the bugs that there are, and for no others", () => {
  assertEquals(Object.keys(readPins()), BUGS.map(({ name }) => name), PIN_AGAIN);
});
