// A bug's story is short, and the rule is what it is about: the same few events break nothing where the rule is in place.
import { paxos } from "../cli/fake_terminal.ts";
import { BUGS } from "../../src/sim/bugs/index.ts";
import { replay } from "../../src/sim/shrink/replay.ts";
import { assert, assertEquals } from "../assert.ts";
import { mostEvents, parseGenes, PIN_AGAIN, readPins, shortStory } from "../sim/pins.ts";

for (const bug of BUGS) {
  const most = mostEvents(bug.name);
  Deno.test(`the story of ${bug.name} has at most ${most} events, and none of it happens with the rule in place`, () => {
    const pin = readPins()[bug.name];
    const story = pin && shortStory(bug, parseGenes(pin.story));
    assert(story, `the pinned storm has no story of at most ${most} events: ${PIN_AGAIN}`);
    assertEquals(replay(story.schedule, bug.control ?? {}).violation, null);
  });
}

Deno.test("a story is not shrunk so far that its rule would no longer help", async () => {
  const { printed } = await paxos(["sim", "--bug", "trusts-old-copy"]);
  assert(printed.join("\n").includes("With the rule in place the same events break nothing."), printed.join("\n"));
});
