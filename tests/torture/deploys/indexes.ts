/**
 * Changes the indexes of a shop on three real nodes under load. Each restart waits for `/readyz`.
 *
 *   deno task fault indexes [SCENARIO...] [--items 30000] [--master]
 *
 * Each scenario has its own cluster, and by default both run:
 *
 * - `changes`: adds an index, changes its function, rolls that back, and renames its field.
 * - `bad-item`: the last old node writes an item that the new function cannot index.
 *
 * Fails as `fault deploys` does, and if any call fails that a node could serve.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { Deployment } from "./deployment.ts";
import { badItem, changes } from "./index_changes.ts";
import { Model } from "./model.ts";
import { ScenarioRun } from "./scenario_run.ts";
import { conclude, log, optionsOf, parseItems, type Phase } from "./script.ts";

const SCENARIOS: Readonly<Record<string, (run: ScenarioRun) => Promise<void>>> = {
  "changes": changes,
  "bad-item": badItem,
};

const { items, master, names } = optionsOf("tests/torture/deploys/indexes.ts", () => {
  const { values, positionals } = parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: { items: { type: "string", default: "30000" }, master: { type: "boolean", default: false } },
  });
  const all = Object.keys(SCENARIOS);
  const unknown = positionals.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`there is no scenario "${unknown}"`);
  return { ...values, items: parseItems(values.items), names: positionals.length > 0 ? positionals : all };
});

async function runAll(): Promise<void> {
  for (const name of names) {
    log(`Scenario ${name}, with ${items} orders`);
    await Deployment.run({ master, log, callersWait: true }, async (deployment) => {
      const run = new ScenarioRun(deployment, new Model(items), phases);
      await SCENARIOS[name]!(run);
      failures.push(...run.failures.map((failure) => `${name}: ${failure}`));
    });
  }
  if (failures.length > 0) throw new Error(failures.join("\n"));
}

const phases: Phase[] = [];
const failures: string[] = [];
await conclude(runAll(), phases);
