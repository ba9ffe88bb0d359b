import { FollowingNode } from "../../../src/mod.ts";
import { findBug } from "../../../src/sim/bugs/index.ts";
import { nodeWithProgram } from "../../../src/sim/bugs/migrations.ts";
import { runStorm, type Subject } from "../../../src/sim/storms/storm.ts";
import type { NodeClass } from "../../../src/sim/world/host.ts";
import { withParts } from "../../../src/sim/world/with_parts.ts";
import { Rollout } from "../../../src/machine/deploys/rollout.ts";
import { assertEquals, assertMatch } from "../../assert.ts";
import { longTest, repeatedTest } from "../../permissions.ts";
import { BankChecker, DEPLOY_SUBJECTS, DEPLOYS } from "./deploy_subjects.ts";

const MAX_SEEDS = 100;

const violationIn = (seed: number, subject: Subject) =>
  runStorm({ seed, forks: [] }, { ...subject, nodes: 3 }).violation;

for (const [name, subject] of Object.entries(DEPLOY_SUBJECTS)) {
  longTest(`storms reach each phase of a migration, and find no violation: ${name} (C12, C13, C14)`, () => {
    let missing = new Set([
      "is being filled",
      "marked items before a switch",
      "marked items in a conversion",
      "a write ahead of the cursor",
      // Few of the short storms reach this.
      ...subject.stormMs ? [] : ["a write while indexing"],
      ...name.startsWith("deploys") ? ["is migrating", "several versions at once"] : [],
    ]);
    for (let seed = 0; seed < 2 || (missing.size > 0 && seed < MAX_SEEDS); seed++) {
      const checker = new BankChecker();
      assertEquals(violationIn(seed, { ...subject, createChecker: () => checker }), null, `seed ${seed}`);
      missing = missing.difference(checker.seen);
    }
    assertEquals([...missing], []);
  });
}

function losingWrites(isLost: (key: string) => boolean): NodeClass {
  return nodeWithProgram((program) => {
    const { command } = program;
    program.command = (keys, ...rest) => {
      const set = keys.set.bind(keys);
      keys.set = (key, value) => isLost(key) || set(key, value);
      return command(keys, ...rest);
    };
  });
}

class OnlySwitches extends Rollout {
  override get work(): Rollout["work"] {
    return super.work === "switch" ? "switch" : null;
  }
}

const PLANTED: Readonly<Record<string, readonly [NodeClass, RegExp]>> = {
  "double-conversion": [findBug("double-conversion")!.subject.nodeClass!, /, not \[/],
  "old-build-writes": [findBug("old-build-writes")!.subject.nodeClass!, /only on data that records it and its version/],
  "stale-index": [findBug("stale-index")!.subject.nodeClass!, /the index .* but a full scan/],
  "a command leaves no marker": [losingWrites((key) => key.includes(".converted/")), /, not \[/],
  "no node continues a migration": [withParts(FollowingNode, { Rollout: OnlySwitches }), /after the last fault/],
};

for (const [name, [nodeClass, expected]] of Object.entries(PLANTED)) {
  repeatedTest(`storms with deploys find a planted bug: ${name}`, () => {
    for (let seed = 0; seed < MAX_SEEDS; seed++) {
      const violation = violationIn(seed, { ...DEPLOYS, nodeClass });
      if (violation === null) continue;
      assertMatch(violation.message, expected);
      return assertEquals(violationIn(seed, DEPLOYS), null);
    }
    throw new Error(`${MAX_SEEDS} storms have missed it`);
  });
}

longTest("slow commands do not stall the liveness phase during a partial partition", () => {
  const forks = [
    { atEvent: 1344, seed: 10507160 },
    { atEvent: 8341, seed: 10507161 },
    { atEvent: 8345, seed: 10507162 },
  ];
  assertEquals(runStorm({ seed: 10507159, forks }, DEPLOYS).violation, null);
});
