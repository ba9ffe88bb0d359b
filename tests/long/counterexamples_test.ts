// Storms shrink to short counterexamples, which are harmless when replayed without the bug.
import { paxos } from "../cli/fake_terminal.ts";
import { findBug } from "../../src/sim/bugs/index.ts";
import type { Subject } from "../../src/sim/storms/subject.ts";
import { assert } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { findPin } from "../sim/bugs/find_pin.ts";
import { MAX_STORY_EVENTS } from "../sim/bugs/pins.ts";

/** Bugs that storms find quickly, by the kind of events that the shrinker must handle. */
const SAMPLES = {
  "a master": "lease-outlives-master",
  "a liveness phase": "lost-accept-is-final",
  "lost disks": "votes-before-admission",
  "rolled-back files": "trusts-old-copy",
  "old nodes": "ignores-cluster-id",
  "an operator": "skips-without-decision",
  "transactions": "shared-revision",
};

for (const [what, name] of Object.entries(SAMPLES)) {
  longTest(`a storm with ${what} shrinks to at most ${MAX_STORY_EVENTS} events, which a correct node survives`, () => {
    assert(findPin(findBug(name)!).pin.story !== undefined, name);
  });
}

longTest(`a storm with differing configurations shrinks to at most ${MAX_STORY_EVENTS} events`, () => {
  const bug = findBug("bootstraps-without-request")!;
  const withFiles = (subject: Subject): Subject => ({ ...subject, nodes: 5, faults: ["files"] });
  const { pin } = findPin({ ...bug, subject: withFiles(bug.subject), control: withFiles(bug.control) });
  assert(pin.story !== undefined);
});

longTest("shrinking trusts-old-copy keeps a schedule that a correct node survives", async () => {
  const { printed } = await paxos(["sim", "--bug", "trusts-old-copy"]);
  assert(printed.join("\n").includes("With the rule in place the same events break nothing."), printed.join("\n"));
});
