import { loadComposition } from "../../src/server/user_code/node_file.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, defineMachine } from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const SANITIZED = { sanitizeOps: true, sanitizeResources: true };
const ANY_PORT = { host: "127.0.0.1", port: 0 };

const First = defineMachine({ name: "count", initial: { n: 0 }, commands: { add: (state) => ++state.n } });
const Second = defineMachine({ ...First.definition, version: 2, previous: First });
const Third = defineMachine({
  name: "count",
  version: 3,
  previous: Second,
  collections: { counts: collection<string, number>() },
  upgrade: ({ counts }, old: { n: number }) => counts.set("n", old.n),
  commands: { time: (_state, _: null, { now }) => now },
  queries: { count: ({ counts }) => counts.get("n") },
});

for (const master of [false, true]) {
  systemTest(`a single node's first command has the newest version and the time (master: ${master})`, async () => {
    const before = Date.now();
    await using node = await runNode({ machine: Third, master });
    const time = await node.client.machine<typeof Third>().do("time", null);
    assert(time.outcome === "chosen" && time.answer >= before - 1, JSON.stringify(time));
  }, SANITIZED);

  systemTest(`a single node restarts on another port with a newer version (master: ${master})`, async () => {
    using directory = temporaryDirectory("paxos-test-");
    // Neither the move nor the upgrade may wait for a heartbeat.
    const timing = { syncIntervalMs: 3_600_000, leaseWindowMs: 300 };
    const config = { cluster: "one", nodes: { X: ANY_PORT }, stateDir: directory.path, ...timing };
    await using old = await runNode({ config, machine: First, master });
    await old.client.machine<typeof First>().do("add");
    await old.stop();
    await using node = await runNode({ config, machine: Third, master });
    const count = await node.client.machine<typeof Third>().ask("count");
    assertEquals(count.outcome === "value" ? count.answer : count, 1);
    assertEquals((await node.client.status("X"))!.members[0]!.address, `127.0.0.1:${node.address.port}`);
  }, SANITIZED);
}

systemTest("temporary nodes are independent, serve other clients, and leave nothing behind", async () => {
  await Promise.all(["a", "b", "c", "d"].map(async (letter) => {
    let file = "";
    await using node = await runNode({ log: (event) => event.kind === "listening" && (file = event.statePath) });
    const value = letter.repeat(100_000);
    assertEquals((await node.client.kv.put("key", value)).outcome, "chosen");
    using other = await PaxosClient.open({ cluster: "embedded", nodes: { A: node.address } });
    const read = await other.get({ key: "key" });
    assert(read.outcome === "value" && read.value === value);
    const directory = Deno.realPathSync(file.replace(/embedded.A\.json$/, ""));
    assertEquals(await node.stop(), null);
    assertThrows(() => Deno.statSync(directory), Deno.errors.NotFound);
    assertEquals((await node.client.get()).outcome, "refused");
  }));
}, SANITIZED);

systemTest("changing an answer does not change the node", async () => {
  await using node = await runNode();
  Object.assign((await node.client.status("A"))!.members[0]!, { name: "Z" });
  assertEquals((await node.client.status("A"))!.members[0]!.name, "A");
}, SANITIZED);

systemTest("a node that cannot start releases its port", async () => {
  using directory = temporaryDirectory("paxos-test-");
  await (await runNode({ stateDir: directory.path, machine: First })).stop();
  await assertRejects(() => runNode({ stateDir: directory.path }), Error, 'runs the state machine "count"');
}, SANITIZED);

systemTest("several nodes need a name and fixed ports", async () => {
  const at = (port: number) => ({ cluster: "two", nodes: { A: { ...ANY_PORT, port: 1 }, B: { ...ANY_PORT, port } } });
  await assertRejects(() => runNode({ name: "A", config: at(0) }), Error, "B.port is 0: the other nodes could not");
  await assertRejects(() => runNode({ config: at(2) }), Error, "name is missing: use one of A, B");
  await assertRejects(() => runNode({ name: undefined as never }), Error, "name is missing");
});

systemTest("a single node does not start if the upgrade throws, and keeps its state", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const stateDir = directory.path;
  const broken = defineMachine({ ...Third.definition, upgrade: () => assert(false, "a typo") });
  for (const count of ["1", "2"]) {
    await using old = await runNode({ machine: Second, stateDir });
    assertEquals(Object(await old.client.propose("add")).result, count);
    await old.stop();
    await assertRejects(() => runNode({ machine: broken, stateDir }), Error, "to version 3: a typo");
  }
  await using node = await runNode({ machine: Third, stateDir });
  assertEquals(Object(await node.client.machine<typeof Third>().ask("count")).answer, 2);
}, SANITIZED);

systemTest("a --node file may export a plain definition with collections", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const file = `${directory.path}/plain.ts`;
  const commands = "{ add: ({ items }) => (items.set(1, 2), items.get(1)) }";
  Deno.writeTextFileSync(file, `export default { name: "plain", collections: { items: {} }, commands: ${commands} };`);
  await using node = await runNode({ machine: (await loadComposition(file, false)).createMachine!() });
  const added = await node.client.propose("add");
  assertEquals(added.outcome === "chosen" ? added.result : added, "2");
}, SANITIZED);
