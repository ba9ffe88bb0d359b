import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { drawBug } from "./make.ts";
import { drawOutcomes, runScenarios } from "./outcomes.ts";
import { drawProposal, recordProposal } from "./proposal.ts";

longTest("the space-time diagram shows node lanes, message arrows, a caption per event and the violation", () => {
  const picture = drawBug("own-value-wins");
  const events = Number(/shrunk to (\d+) events/.exec(picture)?.[1]);
  assert(events >= 5, picture);
  assertEquals([...picture.matchAll(/>\d+\. [^<]*<\/text>/g)].length, events);
  for (const lane of ["A", "B", "C", "client0"]) assertStringIncludes(picture, `class="lane">${lane}</text>`);
  assert([...picture.matchAll(/class="arrow"/g)].length >= 5);
  assert(/class="wrong">agreement: instance \d+ is decided twice/.test(picture));
  assertStringIncludes(picture, "The rule that is off: ");
  assertEquals(picture, drawBug("own-value-wins"), "the diagram is not deterministic");
});

Deno.test("the proposal diagram shows overlapping saves, and a response only after a majority has saved", () => {
  const timeline = recordProposal();
  const { master, sent, saved, answeredMs } = timeline;
  const accepts = sent.filter(({ kind }) => kind === "accept");
  assertEquals(accepts.map(({ from, atMs }) => [from, atMs]), [[master, 0], [master, 0]]);
  assertEquals([saved.size, saved.get(master)], [3, 2]);
  assert(answeredMs > Math.max(...saved.values()));
  const picture = drawProposal(timeline);
  assertEquals([...picture.matchAll(/class="arrow"/g)].length, sent.length + 2);
  assertStringIncludes(picture, `${master} (master)`);
});

Deno.test("the outcomes diagram shows one run per outcome, with each node's final value", () => {
  const scenarios = runScenarios();
  assertEquals(scenarios.map(({ outcome }) => outcome), ["chosen", "not_chosen", "unknown"]);
  const has = scenarios.map(({ nodes }) =>
    nodes.map(({ value, accepted }) => `${value}${accepted ? "?" : ""}`).join(" ")
  );
  assertEquals(has, ["db-2 db-2 db-2", "db-1 db-1 db-1", "db-1? null null"]);
  const picture = drawOutcomes(scenarios);
  for (const { printed } of scenarios) {
    assertStringIncludes(picture, printed.split(" ").slice(0, 3).join(" ").replaceAll('"', "&quot;"));
  }
});
