import { PLANS, STANDARD } from "../../../src/sim/model_checker/models.ts";
import { modelOf, type ReachabilityCondition } from "../../../src/sim/model_checker/model.ts";
import { Search } from "../../../src/sim/model_checker/search.ts";
import { PlainNode } from "../../../src/mod.ts";
import type { Slip } from "../../../src/sim/bugs/bug.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { boundedModel, searchAll } from "./models.ts";
import { countStates } from "./naive.ts";

const TINY: readonly Parameters<typeof boundedModel>[] = [
  ["decision", { numbers: { A: 1 }, reach: { accepted: ["A"] } }],
  ["decision", { numbers: { A: 1, B: 1 }, reach: { accepted: ["A"] } }, 2],
  ["chain", { numbers: { A: 1 }, reach: { accepted: ["A"] }, instances: 1 }, 2],
  ["restart", { numbers: { A: 1 }, reach: { accepted: [] }, crashes: 1 }, 2],
  ["chain-restart", { numbers: { A: 1 }, reach: { accepted: ["A"] }, instances: 1, crashes: 1 }, 2],
];

for (const tiny of TINY) {
  const [plan, { numbers, crashes = 0 }, nodes = 3] = tiny;
  const title = `${plan}, ${nodes} nodes, ${Object.keys(numbers!).join(" and ")} proposing, ${crashes} crashes`;
  longTest(`the cached search visits as many states as a full replay: ${title}`, () => {
    const { states } = searchAll(boundedModel(...tiny)).progress;
    assert(states > 10, "the model is trivially small");
    assertEquals(states, countStates(boundedModel(...tiny)));
  });
}

longTest("the decision model has exactly 30,311 states on every run", () => {
  const decision = modelOf(STANDARD[0]!);
  for (const search of [searchAll(decision), searchAll(decision)]) {
    assertEquals(search.progress, { states: 30_311, expanded: 30_311, depth: 19 });
    assert(search.isComplete);
    assertEquals([...search.seen].sort(), decision.sometimes.map(({ name }) => name).sort());
  }
});

longTest("a paused search reports that it is incomplete and can resume", () => {
  const search = new Search(boundedModel("decision", {}));
  assert(search.expand(1000));
  assertEquals([search.progress.expanded, search.isComplete], [1000, false]);
  while (search.expand(777));
  assertEquals([search.progress.states, search.isComplete], [30_311, true]);
});

longTest("allowing more crashes enlarges the state space", () => {
  const states = (crashes: number) => searchAll(boundedModel("restart", { crashes })).progress.states;
  const none = states(0);
  const one = states(1);
  const two = states(2);
  assert(none < one && one < two, `${none}, ${one}, ${two}`);
});

longTest("the bootstrap model creates a cluster for each combination of storage IDs, but only once they exist", () => {
  const early: ReachabilityCondition = {
    name: "too early",
    holds: (nodes) => nodes[2]!.losses === 0 && nodes.some(({ created }) => created.join().includes('"c1"')),
  };
  const search = searchAll({
    ...boundedModel("founding", { instances: 1, reach: { snapshot: [], sync: [], join: [] } }),
    sometimes: [early],
  });
  const clusterIds = new Set(search.locals.all.flatMap(({ facts }) => facts.clusterId ?? []));
  assertEquals([clusterIds.size, search.seen.size, search.isComplete], [8, 0, true]);
});

longTest("the bootstrap model detects a node that votes before its admission after losing its disk", () => {
  const { counterexample } = searchAll(boundedModel("founding", {}, 3, findBug("votes-before-admission")));
  assertEquals(counterexample?.violation.kind, "agreement");
});

Deno.test("the search reports a node's exception as a violation, with the path to it", () => {
  const breaking: Slip = (Base) =>
    class extends Base {
      override vote(): void {
        throw new Error("planted");
      }
    };
  const bug = {
    name: "planted",
    rule: "nodes do not throw",
    ruleRef: "none",
    source: "this test",
    slip: breaking,
    subject: { nodeClass: PlainNode },
    control: { nodeClass: PlainNode },
    kinds: ["error" as const],
  };
  const { counterexample } = searchAll(boundedModel("decision", {}, 3, bug));
  assertEquals(counterexample?.violation.kind, "error");
  assertStringIncludes(counterexample!.violation.message, "planted");
  assertEquals(counterexample!.path.map(({ move }) => move.kind), ["timer"]);
});

Deno.test("a model without proposers has one state and satisfies no reachability condition", () => {
  const search = searchAll(boundedModel("decision", { numbers: {} }));
  assertEquals([search.progress.states, search.isComplete, search.seen.size], [1, true, 0]);
});

Deno.test("every model has a unique name, a summary and a reachability condition", () => {
  const names = PLANS.map(({ name }) => name);
  assertEquals(names, [...new Set(names)]);
  for (const { summary, sometimes } of PLANS) assert(summary !== "" && sometimes.length > 0);
});

Deno.test("nodes in a model send no heartbeats", () => {
  const search = new Search(boundedModel("chain", {}));
  search.expand(1000);
  const messages = search.locals.moves.all.flatMap((move) => move.kind === "deliver" ? [move.envelope.message] : []);
  assert(messages.some(({ type }) => type === "sync"));
  assertEquals(messages.filter((message) => message.type === "hello"), []);
});
