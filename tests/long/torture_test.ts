import { fromFileUrl } from "@std/path";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { torture, type TortureOptions } from "../torture/torture.ts";

const SHORT: TortureOptions = { seconds: 8, roundMs: 4000, seed: 1, nodes: 3, master: false };

/** Tortures a faulty node until a violation is found, for at most three minutes. */
async function findIn(file: string): Promise<string> {
  const nodeFile = fromFileUrl(new URL(`../torture/${file}`, import.meta.url));
  const { violations } = await torture({ ...SHORT, seconds: 180, nodeFile });
  const text = violations.join("\n");
  for (const [file] of text.matchAll(/\S+\.jsonl/g)) Deno.removeSync(file);
  return text;
}

systemTest("a short torture run injects faults, completes operations and finds no violation", async () => {
  const { violations, operations, instances, faults } = await torture(SHORT);
  assertEquals(violations, []);
  assert(instances > 10 && faults.kills > 0 && faults["packet faults"] > 0, JSON.stringify({ instances, faults }));
  for (const kind of ["library", "/values", "/v1/kv"]) {
    assert(operations[`${kind} read ok`]! > 0 && operations[`${kind} write chosen`]! > 0, JSON.stringify(operations));
  }
});

systemTest("torture detects stale local reads", async () => {
  assertMatch(await findIn("stale_node.ts"), /not linearizable/);
});

systemTest("torture detects nodes that choose without a quorum", async () => {
  assertMatch(await findIn("quorum_of_one_node.ts"), /instance \d+ chose .* at node ., and .* at node ./);
});
