// Each pinned bug shrinks to a short counterexample, which is harmless when replayed without the bug.
import { paxos } from "../cli/fake_terminal.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import {
  MAX_STORY_EVENTS,
  parseGenes,
  PIN_AGAIN,
  PINNED_BUGS,
  readPins,
  shortCounterexample,
} from "../sim/bugs/pins.ts";

for (const bug of PINNED_BUGS) {
  longTest(`${bug.name} shrinks to at most ${MAX_STORY_EVENTS} events, which a correct node survives`, () => {
    const pin = readPins()[bug.name];
    const story = pin?.story && shortCounterexample(bug, parseGenes(pin.story));
    assert(story, `the pinned storm does not shrink to at most ${MAX_STORY_EVENTS} events: ${PIN_AGAIN}`);
    assertEquals(replay(story.schedule, bug.control ?? {}).violation, null);
  });
}

longTest("shrinking trusts-old-copy keeps a schedule that a correct node survives", async () => {
  const { printed } = await paxos(["sim", "--bug", "trusts-old-copy"]);
  assert(printed.join("\n").includes("With the rule in place the same events break nothing."), printed.join("\n"));
});
