// The standard set, all of it: what src/docs/internals/testing.md says of it is so.
import { explore, type Report } from "../../src/check/explore.ts";
import { modelOf, type Plan } from "../../src/check/model.ts";
import { STANDARD } from "../../src/check/models.ts";
import { assertEquals } from "../assert.ts";

const page = Deno.readTextFileSync(new URL("../../src/docs/internals/testing.md", import.meta.url));
const rows = page.matchAll(/^\| `([\w-]+)` +\|.*\| ([\d,]+) +\| (\d+) +\|$/gm);
const table = new Map([...rows].map(([, name, states, depth]) => [name!, [states, depth]]));

function run(plan: Plan): Report {
  const exploration = explore(modelOf(plan), Infinity);
  for (let next = exploration.next();; next = exploration.next()) if (next.done) return next.value;
}

for (const plan of STANDARD) {
  Deno.test(`every state of ${plan.name} is met, no rule is broken, and the page has the right counts`, () => {
    const { finding, complete, never, states, depth } = run(plan);
    assertEquals({ finding, complete, never }, { finding: null, complete: true, never: [] });
    assertEquals(table.get(plan.name), [states.toLocaleString("en"), `${depth}`]);
  });
}
