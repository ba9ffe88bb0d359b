import { join } from "../../../src/system/platform/paths.ts";
import { assertEquals } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { Cluster } from "../../support/cluster.ts";

longTest("three processes replicate a state machine and lose no update when each is killed", async () => {
  const file = join(import.meta.dirname!, "../../machine/examples/stock.ts");
  await using cluster = await Cluster.create({ serveArgs: ["--quiet", "--node", file] });
  await cluster.start();
  const { client } = cluster;
  const add = (count: number) => client.propose(JSON.stringify(["add", { item: "chair", count }]));
  const results: (string | null)[] = [];
  for (const name of cluster.names) {
    const outcome = await add(5);
    if (outcome.outcome === "chosen") results.push(outcome.result);
    await cluster.kill([name]);
    const other = await add(-2);
    if (other.outcome === "chosen") results.push(other.result);
    await cluster.start(name);
  }
  assertEquals(results, ["5", "3", "8", "6", "11", "9"]);
  const read = await client.getOrQuery({ node: "C", key: '["left","chair"]' });
  assertEquals(read.outcome === "value" && read.value, "9");
});
