import { assert, assertEquals } from "../assert.ts";
import { longTest } from "../permissions.ts";
import { Cluster } from "../support/cluster.ts";
import { paxos } from "./fake_terminal.ts";

longTest("bench leaves the values of a running cluster as they were", async () => {
  await using cluster = await Cluster.create({ names: ["A"], serveArgs: ["--quiet"] });
  await cluster.start();
  await cluster.client.propose("mine");
  const options = ["--config", cluster.configFile, "--seconds", "0.3", "--clients", "2", "--json"];
  const { code, printed } = await paxos(["bench", ...options]);
  assertEquals(code, 0);
  assert(JSON.parse(printed[0]!).ops > 0);
  const list = await cluster.client.kv.list("");
  assert(list.outcome === "value");
  assertEquals(list.entries.map(({ key, text }) => [key, text]), [["", "mine"]]);
});
