// Two hosts under one name, on real sockets.
import { cpSync } from "node:fs";
import { assert, assertEquals, assertStringIncludes } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

function hasTold(servers: Servers, name: string, text: string): boolean {
  return servers.events.some(([node, event]) => node === name && event.kind === "trouble" && event.text.includes(text));
}

async function bootstrap(servers: Servers, master = false): Promise<void> {
  await Promise.all([..."ABC"].map((name) => servers.start(name, { master })));
  await servers.admitted("A", "B", "C");
  await servers.until(
    "the ID is chosen",
    () => [...servers.running.values()].every(({ node }) => node.state.clusterId),
  );
}

longTest("a node of an earlier cluster and the live nodes report each other, and keep their values", async () => {
  await using old = new Servers();
  await bootstrap(old);
  assertEquals((await (await old.client()).propose("old", { node: "C" })).outcome, "chosen");
  for (const name of "ABC") await old.stop(name);
  await using live = new Servers();
  await bootstrap(live);
  const client = await live.client();
  assertEquals((await client.propose("new")).outcome, "chosen");
  await old.start("C", { config: { nodes: { ...live.nodes, C: old.nodes.C } } });
  await live.until("A reports the old node", () => hasTold(live, "A", `node C at 127.0.0.1:${old.nodes.C!.port} has`));
  await old.until("the old node reports A", () => hasTold(old, "C", "node A has the cluster ID"));
  for (const node of "ABC") assertEquals(Object(await client.get({ node })).value, "new");
});

longTest("a clone of the master has no vote, and status names it", async () => {
  await using servers = new Servers();
  await bootstrap(servers, true);
  const client = await servers.client();
  const name = (await client.propose("x")).node!;
  await using clones = new Servers();
  cpSync(servers.directory, clones.directory, { recursive: true });
  const nodes = { ...servers.nodes, [name]: clones.nodes[name] };
  const { node: clone } = await clones.start(name, { master: true, config: { nodes } });
  const peer = servers.running.get(name === "A" ? "B" : "A")!.node;
  // Lease renewals are events, so the condition is checked often.
  await servers.until(
    "a peer has noticed",
    () => clone.membership.voter.hasVote || peer.membership.voter.troubles.length > 0,
  );
  assert(!clone.membership.voter.hasVote);
  assertStringIncludes((await client.status(peer.name))!.troubles[0]!.text, `a copy of the state file of node ${name}`);
  assertEquals((await client.propose("y")).outcome, "chosen");
});
