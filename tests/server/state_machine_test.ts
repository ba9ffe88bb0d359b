// A state machine of one's own, on real nodes.
import { join } from "../../src/platform/paths.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";

systemTest("three real nodes replicate a counter, and none forgets a count when it is killed", async () => {
  const file = join(import.meta.dirname!, "../support/counter.ts");
  await using cluster = await Cluster.create({ serveArgs: ["--quiet", "--node", file] });
  await cluster.start();
  const { client } = cluster;
  const results: (string | null)[] = [];
  for (const name of cluster.names) {
    const told = await client.propose("5");
    if (told.outcome === "chosen") results.push(told.result);
    await cluster.kill([name]);
    const other = await client.propose("-2");
    if (other.outcome === "chosen") results.push(other.result);
    await cluster.start(name);
  }
  assertEquals(results, ["5", "3", "8", "6", "11", "9"]);
  const read = await client.get({ node: "C" });
  assertEquals(read.outcome === "value" && read.value, "9");
});
