import { type Entry, MasterNode } from "../../../src/mod.ts";
import { CommandRunner } from "../../../src/machine/run/commands/command_runner.ts";
import { OWN_REVISION_RULE } from "../../../src/sim/checkers/batches.ts";
import { withParts } from "../../../src/sim/world/with_parts.ts";
import { NOTING } from "../../../src/sim/bugs/batches.ts";
import type { Checker } from "../../../src/sim/checkers/checker.ts";
import type { TrueChain } from "../../../src/sim/checkers/true_chain.ts";
import { runStorm } from "../../../src/sim/storms/storm.ts";
import { assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";

const SITUATIONS = ["a cut batch", "a kept answer", "a local answer", "a parsed answer", "a whole batch"];

for (const [mode, change] of Object.entries({ "without a master": {}, "with a master": { nodeClass: MasterNode } })) {
  longTest(`storms ${mode} reach the rare paths of batches and tokens, and find no violation`, () => {
    const seen = new Set<string>();
    const createChecker = (chain: TrueChain): Checker => ({
      ...NOTING.createChecker!(chain),
      answered(response) {
        if (response.result === "refused" && response.reason.includes("cannot read")) seen.add(response.reason);
        if (response.result === "value" && response.read === "local") seen.add("a local answer");
        if (response.result === "value" && response.answers?.some(Array.isArray)) seen.add("a parsed answer");
        for (const { entry: { operations = [] } } of chain.decisions.values()) {
          for (const commit of operations) {
            if (commit.kind !== "commit" || commit.call.kind !== "batch" || !commit.result) continue;
            const results: string[] = JSON.parse(commit.result);
            seen.add(results.length < commit.call.commands.length ? "a cut batch" : "a whole batch");
            const notes = commit.writes.filter(([key]) => key.startsWith("_machine/notes/"));
            if (notes.length < results.length) seen.add("a kept answer");
          }
        }
        return null;
      },
    });
    for (let seed = 0; seed < 2 || (seen.size < SITUATIONS.length && seed < 60); seed++) {
      const { violation } = runStorm({ seed, forks: [] }, { ...NOTING, ...change, stormMs: 12_000, createChecker });
      assertEquals(violation, null, `seed ${seed}`);
    }
    assertEquals([...seen].sort(), SITUATIONS);
  });
}

/** Gives all writes of a batch the batch's own revision. */
class SharesRevision extends CommandRunner {
  override complete(...given: Parameters<CommandRunner["complete"]>): Entry {
    const entry = super.complete(...given);
    const operations = entry.operations!.map((operation) =>
      "partEnds" in operation ? { ...operation, partEnds: operation.partEnds!.map(() => 0) } : operation
    );
    return { ...entry, operations };
  }
}

longTest("storms detect commands of a batch that share a revision", () => {
  const nodeClass = withParts(MasterNode, { CommandRunner: SharesRevision });
  let rule: string | undefined;
  for (let seed = 0; rule === undefined && seed < 20; seed++) {
    rule = runStorm({ seed, forks: [] }, { ...NOTING, nodeClass, stormMs: 12_000 }).violation?.rule;
  }
  assertEquals(rule, OWN_REVISION_RULE);
});
