// Real servers that start from damaged files.
import { readJournals } from "../../../src/node/log/replay.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { LogDirectories, logDirectory } from "../../../src/system/storage/log_directory.ts";
import { readState } from "../../../src/system/storage/saved_state.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { Servers } from "../../support/servers.ts";

const NAMES = ["A", "B", "C"];

/** Changes a letter of a value in the journal of a stopped node, in this many of the places that have it. */
function damageValue(servers: Servers, name: string, value: string, copies = Infinity): void {
  const files = new LogDirectories(servers.stateFile(name));
  const { checkpoint } = readState(files.statePath)!;
  let count = 0;
  for (const file of readJournals(checkpoint, files).names) {
    const path = files.pathOf(checkpoint.log!.directory, file);
    const text = Deno.readTextFileSync(path);
    Deno.writeTextFileSync(path, text.replaceAll(value, () => count++ < copies ? `?${value.slice(1)}` : value));
  }
  assert(count > 0, `node ${name} has not saved the value`);
}

async function startWithValue(servers: Servers): Promise<void> {
  await Promise.all(NAMES.map((name) => servers.start(name)));
  await servers.admitted(...NAMES);
  assertEquals((await (await servers.client()).kv.put("key", "precious")).outcome, "chosen");
  const hasValue = (name: string) => servers.running.get(name)!.node.state.store.read("key") === "precious";
  await servers.until("all nodes have the value", () => NAMES.every(hasValue));
}

const warningsOf = ({ events }: Servers, node: string) =>
  events.flatMap(([name, event]) => name === node && event.kind === "trouble" ? [event.text] : []).join("\n");

systemTest("a node with a damaged journal or state file keeps them, and heals under a new storage ID", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  const path = servers.stateFile("C");
  const damages = [() => damageValue(servers, "C", "precious"), () => Deno.writeFileSync(path, new Uint8Array(8192))];
  for (const [index, damage] of damages.entries()) {
    const { storageId } = servers.running.get("C")!.node.membership.voter;
    await servers.stop("C");
    damage();
    const damaged = Deno.readFileSync(path);
    const { node } = await servers.start("C");
    await servers.until("C has a vote", () => node.hasVote);
    assert(node.membership.voter.storageId !== storageId);
    assertEquals(node.state.store.read("key"), "precious");
    assertEquals(Deno.readFileSync(`${path}.damaged-${index + 1}`), damaged);
    assertStringIncludes(warningsOf(servers, "C"), `has kept it as ${path}.damaged-${index + 1}`);
  }
});

systemTest("nodes that are all damaged create no empty cluster, even after a restart or on request", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await Promise.all(NAMES.map((name) => servers.stop(name)));
  for (const name of NAMES) damageValue(servers, name, "precious");
  for (const _ of ["first start", "restart"]) {
    const nodes = (await Promise.all(NAMES.map((name) => servers.start(name)))).map(({ node }) => node);
    const hearsAll = ({ peers, membership }: typeof nodes[0]) => peers.every((peer) => membership.heartbeats.of(peer));
    await servers.until("the nodes hear each other", () => nodes.every(hearsAll));
    for (const { membership: { bootstrap } } of nodes) {
      assertEquals(bootstrap.heartbeatFields(), {});
      bootstrap.create();
      assertStringIncludes(bootstrap.whyWaiting.next!, "paxos recover");
    }
    assertEquals(nodes.map(({ instanceNumber }) => instanceNumber), [0, 0, 0]);
    await Promise.all(NAMES.map((name) => servers.stop(name)));
  }
});

systemTest("a state file that was moved without its directory is refused, and stays as it is", async () => {
  await using servers = new Servers();
  await startWithValue(servers);
  await servers.stop("C");
  const path = servers.stateFile("C");
  const directory = logDirectory(path, readState(path)!.checkpoint.log!.directory);
  Deno.renameSync(directory, `${directory}.elsewhere`);
  await assertRejects(() => servers.start("C"), StateError, "bring that directory too");
  Deno.renameSync(`${directory}.elsewhere`, directory);
  assertEquals((await servers.start("C")).node.state.store.read("key"), "precious");
});

systemTest("a lone node starts from its second copy, and refuses to start if both are damaged", async () => {
  await using servers = new Servers();
  const config = { nodes: { A: servers.nodes.A! } };
  await servers.start("A", { config });
  const client = await servers.client();
  assertEquals((await client.kv.put("key", "precious", { node: "A" })).outcome, "chosen");
  await servers.stop("A");
  damageValue(servers, "A", "precious", 1);
  const { generation } = readState(servers.stateFile("A"))!.checkpoint.log!;
  assertEquals((await servers.start("A", { config })).node.state.store.read("key"), "precious");
  assertStringIncludes(warningsOf(servers, "A"), "journal.json is damaged");
  await servers.until(
    "A has new files",
    () => readState(servers.stateFile("A"))!.checkpoint.log!.generation > generation,
  );
  await servers.stop("A");
  damageValue(servers, "A", "precious");
  await assertRejects(() => servers.start("A", { config }), StateError, "paxos recover A --from FILE");
});
