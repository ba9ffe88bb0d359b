import { assert, assertEquals, assertMatch } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { killNode } from "./kill9.ts";
import { cpSync } from "node:fs";
import { dirname } from "node:path";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";

longTest("a node that is killed ten times while it votes keeps every promise", async () => {
  const { answers, instances, violations } = await killNode(10);
  assertEquals(violations, []);
  assert(answers > 20 && instances > 10, `${answers} answers, ${instances} instances`);
});

longTest("the kill test detects a node whose state file was rolled back", async () => {
  using copy = temporaryDirectory("paxos-test-");
  let hasCopy = false;
  const { violations } = await killNode(10, (path) => {
    const [from, to] = hasCopy ? [copy.path, dirname(path)] : [dirname(path), copy.path];
    cpSync(from, to, { recursive: true });
    hasCopy = true;
  });
  assertMatch(violations[0] ?? "", /after promising number \d+ at instance \d+/);
});
