import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { killNode } from "./kill9.ts";

longTest("a node that is killed ten times while it votes keeps every promise", async () => {
  const { answers, instances, violations } = await killNode(10);
  assertEquals(violations, []);
  assert(answers > 20 && instances > 10, `${answers} answers, ${instances} instances`);
});

longTest("the kill test detects a node whose state file was rolled back", async () => {
  let first: Uint8Array | null = null;
  const { violations } = await killNode(10, (path) => {
    first ??= Deno.readFileSync(path);
    Deno.writeFileSync(path, first);
  });
  assertMatch(violations[0] ?? "", /after promising number \d+ at instance \d+/);
});
