import { MasterNode } from "../../../src/mod.ts";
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
