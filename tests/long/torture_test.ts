import { fromFileUrl } from "@std/path";
import { assert, assertEquals, assertMatch } from "../assert.ts";
import { repeatedTest, systemTest } from "../permissions.ts";
import { HANG_MS } from "../support/until.ts";
import { askIsolatedNode } from "../torture/scripted_partition.ts";
import { torture, type TortureOptions } from "../torture/torture.ts";

const SHORT: TortureOptions = { seconds: 8, roundMs: 4000, seed: 1, nodes: 3, master: false };

/** Returns the violations of a faulty node in a scripted partition, which the correct node must pass. */
async function findIn(file: string, type: "read" | "write"): Promise<string> {
  assertEquals(await askIsolatedNode(type), []);
  const violations = await askIsolatedNode(type, fromFileUrl(new URL(`../torture/${file}`, import.meta.url)));
  const text = violations.join("\n");
  for (const [file] of text.matchAll(/\S+\.jsonl/g)) Deno.removeSync(file);
  return text;
}

// .ci/run has two longer runs.
repeatedTest("a short torture run injects faults, completes operations and finds no violation", async () => {
  const { violations, operations, instances, faults } = await torture(SHORT);
  assertEquals(violations, [], `seed ${SHORT.seed}`);
  // One round reaches these counts on any host: every fault has a turn, and then ten clients write one after another.
  assert(instances > 10 && faults.kills > 0 && faults["packet faults"] > 0, JSON.stringify({ instances, faults }));
  for (const kind of ["library", "/values", "/v1/kv"]) {
    assert(operations[`${kind} read ok`]! > 0 && operations[`${kind} write chosen`]! > 0, JSON.stringify(operations));
  }
});

systemTest("torture detects stale local reads", async () => {
  assertMatch(await findIn("stale_node.ts", "read"), /not linearizable/);
});

/** Injects faults until the first violation. It usually takes one or two rounds. */
async function findInCalls(machine: string): Promise<string> {
  const { violations } = await torture({ ...SHORT, seconds: HANG_MS / 1000, roundMs: 2000, machine });
  return violations.join("\n");
}

systemTest("torture detects batches of queries that share an old read barrier", async () => {
  // An embedded node that is behind a token needs the barrier too. Its client notices a stale answer, and refuses it.
  const symptoms = /a default query has missed line|node .: a call has failed: .*the token in atLeast is/;
  assertMatch(await findInCalls("old_barrier_journal.ts"), symptoms);
});

systemTest("torture detects queries that ignore their token", async () => {
  assertMatch(await findInCalls("any_token_journal.ts"), /a query with .* token has missed line/);
});

systemTest("torture detects nodes that choose without a quorum", async () => {
  assertMatch(await findIn("quorum_of_one_node.ts", "write"), /instance \d+ chose .* at node ., and .* at node ./);
});
