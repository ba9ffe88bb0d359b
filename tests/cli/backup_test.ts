import { assertEquals, assertMatch } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { paxos } from "./fake_terminal.ts";

/** Bootstraps three nodes, and returns the path of their configuration file. */
async function bootstrap(servers: Servers, name: string): Promise<string> {
  await Promise.all(["A", "B", "C"].map((node) => servers.start(node)));
  await servers.admitted("A", "B", "C");
  const config = `${servers.directory}/${name}.json`;
  Deno.writeTextFileSync(config, JSON.stringify({ cluster: servers.cluster, nodes: servers.nodes }));
  return config;
}

systemTest("restore copies a backup into another cluster, and overwrites only with --overwrite", async () => {
  await using old = new Servers("old");
  const from = await bootstrap(old, "old");
  const file = `${old.directory}/values.json`;
  const client = await old.client();
  const values = { "dark-mode": "on", value: "tricky", "a\nb": 'quo"te' };
  for (const [key, value] of Object.entries(values)) await client.propose(value, { key });
  await client.propose("unnamed");
  assertEquals((await paxos(["backup", file, "--config", from])).code, 0);
  const saved = JSON.parse(Deno.readTextFileSync(file));
  assertEquals([saved.value, saved.values], ["unnamed", values]);

  await using fresh = new Servers("fresh");
  const to = await bootstrap(fresh, "fresh");
  const other = await fresh.client();
  await other.propose("off", { key: "dark-mode" });
  const first = await paxos(["restore", file, "--config", to]);
  assertEquals([first.code, first.noted], [1, [
    "dark-mode was not restored: the cluster has another value: to replace it, add --overwrite",
  ]]);
  assertEquals((await paxos(["restore", file, "--overwrite", "--config", to])).code, 0);
  assertEquals((await paxos(["restore", file, "--config", to])).printed, [
    "wrote 0 keys (0 new, 0 replaced), deleted 0, left 4 unchanged, skipped 0",
    `the cluster has all 4 values of ${file}`,
  ]);
  const found = await other.get({ key: "*" });
  assertEquals(found.outcome === "value" && JSON.parse(found.value!), values);
});

systemTest("backup --local works without a quorum", async () => {
  await using servers = new Servers();
  const config = await bootstrap(servers, "lost");
  const file = `${servers.directory}/values.json`;
  await (await servers.client()).propose("v", { key: "k", node: "C" });
  await servers.until("C has the value", () => servers.running.get("C")!.node.state.store.read("k") === "v");
  await servers.stop("A");
  await servers.stop("B");
  const failed = await paxos(["backup", file, "--config", config, "--timeout", "0.2"]);
  assertEquals(failed.code, 3);
  assertMatch(failed.noted[0]!, /^error: nothing was saved: .* paxos backup --local .*values.json$/);
  // The command waits out its timeout for A and B, so a long one is used only if a busy host has delayed C's answer.
  let saved = failed;
  for (const timeout of ["0.2", "2", "20"]) {
    saved = await paxos(["backup", file, "--local", "--config", config, "--timeout", timeout]);
    if (saved.code !== 3) break;
  }
  assertEquals([saved.code, saved.noted], [0, []]);
  assertEquals(JSON.parse(Deno.readTextFileSync(file)).values, { k: "v" });
  // restore also accepts the flat object that `paxos get --all --json` prints.
  Deno.writeTextFileSync(file, '{"value":"text"}');
  assertEquals((await paxos(["restore", file, "--config", config, "--timeout", "0.1"])).code, 3);
});
