// Explores every standard model completely, and compares the counts with testing.md.
import { explore, type Report } from "../../src/sim/model_checker/explore.ts";
import { modelOf, type Plan } from "../../src/sim/model_checker/model.ts";
import { STANDARD } from "../../src/sim/model_checker/models.ts";
import { assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { read } from "../support/documents.ts";

function documentedCounts(model: string): string[] | undefined {
  const rows = read("src/docs/internals/testing.md").text.matchAll(/^\| `([\w-]+)` +\| ([\d,]+) +\| (\d+) +\|$/gm);
  return rows.find(([, name]) => name === model)?.slice(2);
}

function run(plan: Plan): Report {
  const exploration = explore(modelOf(plan), Infinity);
  for (let next = exploration.next();; next = exploration.next()) if (next.done) return next.value;
}

for (const plan of STANDARD) {
  longTest(`model ${plan.name} has no violation, and the documented state count and depth`, () => {
    const { finding, complete, never, states, depth } = run(plan);
    assertEquals({ finding, complete, never }, { finding: null, complete: true, never: [] });
    assertEquals(documentedCounts(plan.name), [states.toLocaleString("en"), `${depth}`]);
  });
}
