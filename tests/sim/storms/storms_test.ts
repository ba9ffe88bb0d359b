// Small samples of storms. long/storms_test.ts runs many more, with fresh seeds.
import { FollowingNode, MasterNode, PlainNode } from "../../../src/mod.ts";
import type { Entry } from "../../../src/store/entry.ts";
import { PLAIN, WITH_CHURN, WITH_MASTER } from "../../../src/sim/bugs/bug.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { mixed } from "../../../src/sim/bugs/modes.ts";
import { MASTER_STORM_MS } from "../../../src/sim/faults/fault_profile.ts";
import { Storm } from "../../../src/sim/storms/storm.ts";
import { jsonBytes } from "../../../src/store/limits.ts";
import { assert, assertEquals } from "../../assert.ts";
import { longTest, scaledTest } from "../../permissions.ts";
import { assertStormsPass } from "./storms.ts";
import { COUNTING, SUBJECTS } from "./subjects.ts";

for (const [name, subject] of Object.entries(SUBJECTS)) {
  longTest(`30 fixed storms find no violation: ${name}`, () => void assertStormsPass(subject, 30));
}

Deno.test("the checkers see the votes and decisions that a replaced host does not send", () => {
  const subject = SUBJECTS["replaced hosts that keep running"]!;
  const asOnlyMember = { seed: 61329383, forks: [] };
  const forks = [[435, 61331461], [437, 61331464], [455, 61331478]] as const;
  const asProposer = { seed: 61331452, forks: forks.map(([atEvent, seed]) => ({ atEvent, seed })) };
  for (const genes of [asOnlyMember, asProposer]) assertEquals(new Storm(genes, subject).run().violation, null);
});

Deno.test("an empty node does not bootstrap with a removed initial member that joins again", () => {
  let wereBothEmpty = false;
  const storm = new Storm({ seed: 30, forks: [] }, SUBJECTS["members that replace each other"]!, () => {
    wereBothEmpty ||= ["B", "C"].every((name) => storm.world.hosts.get(name)!.node?.instanceNumber === 0);
  });
  assertEquals([storm.run().violation, wereBothEmpty], [null, true]);
});

Deno.test("the checkers see a replaced host's decision while its replacement is down", () => {
  const storm = new Storm({ seed: 61329383, forks: [] }, SUBJECTS["replaced hosts that keep running"]!);
  const { world } = storm;
  const step = world.step.bind(world);
  let crashes = 0;
  // The old A is the only member, and admits C when it gets this request.
  world.step = (event, atMs = world.nowMs) => {
    const datagram = event.kind === "deliver" ? world.inFlight.get(event.datagram) : undefined;
    if (datagram?.to !== "A" || datagram.type !== "join" || atMs < 2350) return step(event, atMs);
    crashes++;
    step({ kind: "crash", node: "A" }, atMs);
    const result = step(event, atMs);
    step({ kind: "restart", node: "A" }, atMs);
    return result;
  };
  assertEquals(storm.run().violation, null);
  assert(crashes > 0);
});

// .ci/run runs 500 seeds of these two through `paxos sim`.
Deno.test("the default node is safe and live in storms", () => {
  const seeds = 10;
  assert(assertStormsPass({}, seeds) > seeds * 500, "the storms had too few events");
});

Deno.test("nodes with a master are safe and live in storms", () => {
  assertStormsPass({ nodeClass: MasterNode, stormMs: MASTER_STORM_MS }, 3);
});

longTest("a mix of master candidates and followers is safe and live in storms", () => {
  assertStormsPass({ ...WITH_MASTER, nodeClass: mixed(FollowingNode) }, 100);
  assertStormsPass({ nodeClass: mixed(FollowingNode), stormMs: MASTER_STORM_MS }, 40);
});

longTest("four nodes are safe and live in storms with membership changes and disk losses during bootstrap", () => {
  assertStormsPass({ ...WITH_CHURN, founded: false, nodes: 4 }, 40);
});

longTest("clusters survive an operator's skips, lease settings, missing volumes and wrong removals", () => {
  assertStormsPass({ ...PLAIN, faults: ["operator"] }, 60);
  assertStormsPass({ ...WITH_MASTER, faults: ["operator"] }, 60);
});

scaledTest("clusters of one and two nodes are safe and live in storms", (scale) => {
  for (const nodes of [1, 2]) assertStormsPass({ ...PLAIN, founded: false, nodes }, scale(5, 40));
});

longTest("a user-defined state machine is replicated correctly in storms", () => {
  let highest = 0;
  const check = (collections: unknown) =>
    void (highest = Math.max(highest, Object(collections).totals.get("sum") ?? 0));
  assertStormsPass({ ...COUNTING, check }, 40);
  assert(highest > 10_000, "nothing was counted");
});

longTest("agreement and liveness hold under excessive clock drift", () => {
  assertStormsPass({ ...findBug("clocks-beyond-bound")!.subject, tolerates: ["mastership", "linearizability"] }, 60);
});

longTest("storms exercise entries that batch several updates", () => {
  const sizes = new Map<number, number>();
  class Counting extends PlainNode {
    override learn(entry: Entry): void {
      const size = entry.operations?.length ?? 0;
      sizes.set(size, (sizes.get(size) ?? 0) + 1);
      super.learn(entry);
    }
  }
  assertStormsPass({ ...PLAIN, nodeClass: Counting }, 40);
  assert((sizes.get(2) ?? 0) > 40 && [...sizes.keys()].some((size) => size > 2), JSON.stringify([...sizes]));
});

longTest("storms exercise entries that grow on a slow network", () => {
  let grown = 0;
  class Counting extends FollowingNode {
    override learn(entry: Entry): void {
      const { operations = [] } = entry;
      if (operations.length > 1 && jsonBytes(operations) > this.sizes.entry + 1) grown++;
      super.learn(entry);
    }
  }
  // The search would fork a few storms, so that the count depended on whether those are slow.
  for (let seed = 0; seed < 1000 && grown <= 100; seed++) {
    const { violation } = new Storm({ seed, forks: [] }, { nodeClass: Counting, faults: ["links", "log"] }).run();
    assertEquals(violation, null, `storm ${seed}`);
  }
  assert(grown > 100, `${grown} grown entries were learned`);
});

longTest("transactions, prefix reads and expiry follow the sequential model in storms", () => {
  assertStormsPass({ ...WITH_CHURN, faults: ["store"] }, 30);
  assertStormsPass({ ...WITH_MASTER, faults: ["store", "clocks"] }, 30);
  assertStormsPass({ stormMs: MASTER_STORM_MS, faults: ["store"] }, 20);
});
