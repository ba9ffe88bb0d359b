import { findBug } from "../../../src/sim/bugs/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { sampledTest } from "../../permissions.ts";
import { STALE_READ } from "./lease_scenarios.ts";
import { play } from "./scenario.ts";
import { faultOfScenario, SCENARIOS } from "./scenarios.ts";
import { drives, hasAccepted, writes } from "./steps.ts";

for (const name of Object.keys(SCENARIOS)) {
  sampledTest(`a scenario detects ${name} and passes without the bug`, (scale) => {
    const bug = findBug(name);
    assert(bug !== undefined, "there is no such planted bug");
    const fault = faultOfScenario(bug, SCENARIOS[name], scale(2, Infinity));
    assert(fault === null, fault ?? "");
  });
}

Deno.test("a scenario that misses its bug is reported with the step that was not met", () => {
  const steps = [writes(0, "A", "x"), drives("A", "B", hasAccepted("B", "A"), "B>A promise")];
  const fault = faultOfScenario(findBug("stale-promise-counts")!, { steps }, 1) ?? "";
  assertStringIncludes(fault, "violates nothing instead of agreement");
  assertStringIncludes(fault, "step 2 (not met): ");
});

Deno.test("a scenario that the correct node fails is reported", () => {
  const bug = findBug("stale-promise-counts")!;
  assertStringIncludes(faultOfScenario({ ...bug, control: bug.subject }) ?? "", "the correct node breaks a rule");
});

Deno.test("excessive clock drift causes a stale read but preserves agreement", () => {
  // The stale read requires two masters, so tolerate that violation and no other.
  const tolerates = ["mastership"] as const;
  const { subject, control } = findBug("clocks-beyond-bound")!;
  // The history is checked last, and only if no other rule was broken.
  const { violation, world } = play(STALE_READ, { ...subject, tolerates }, "linearizability", 0);
  assertEquals(violation?.kind, "linearizability");
  assertStringIncludes(violation!.message, "read");
  assertEquals(["A", "B"].map((name) => world.hosts.get(name)!.node!.state.store.read("")), ["x", "x"]);
  assertEquals(play(STALE_READ, { ...control, tolerates }, "linearizability", 0).violation, null);
});
