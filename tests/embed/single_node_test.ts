import { PaxosClient } from "../../src/client/client.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, each, machine, type MigrationStep } from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const SANITIZED = { sanitizeOps: true, sanitizeResources: true };
const ANY_PORT = { host: "127.0.0.1", port: 0 };

const counts = collection<string, number>();
const First = machine({
  name: "count",
  collections: { counts },
  commands: {
    add({ counts }) {
      counts.set("n", (counts.get("n") ?? 0) + 1);
      return counts.get("n");
    },
  },
});

/** Version 2 has no `add`. */
function secondWith(data: MigrationStep) {
  return machine({
    name: "count",
    versions: { 2: { data, calls: { add: null } } },
    collections: { counts },
    commands: { time: (_state, _: null, { now }) => now },
    queries: { count: ({ counts }) => counts.get("n") },
  });
}

const Second = secondWith(each("counts", (count: number) => 10 * count));

for (const master of [false, true]) {
  systemTest(`a single node's first command has the newest version and current time (master: ${master})`, async () => {
    const before = Date.now();
    await using node = await runNode({ temporary: true, machine: Second, master });
    const time = await node.client.connect(Second).do("time", null);
    assert(time >= before - 1, `${time}`);
  }, SANITIZED);

  systemTest(`a single node restarts on another port with a newer version (master: ${master})`, async () => {
    using directory = temporaryDirectory("paxos-test-");
    // Neither the move nor the migration may wait for a heartbeat.
    const timing = { syncIntervalMs: 3_600_000, leaseWindowMs: 300 };
    const config = { cluster: "one", nodes: { X: ANY_PORT }, stateDir: directory.path, ...timing };
    await using old = await runNode({ config, machine: First, master });
    await old.client.connect(First).do("add");
    await old.stop();
    await using node = await runNode({ config, machine: Second, master });
    const count = await node.client.connect(Second).ask("count");
    assertEquals(count, 10);
    assertEquals((await node.client.status("X"))!.members[0]!.address, `127.0.0.1:${node.address.port}`);
  }, SANITIZED);
}

systemTest("temporary nodes are independent, serve other clients, and leave nothing behind", async () => {
  await Promise.all(["a", "b", "c", "d"].map(async (letter) => {
    let file = "";
    await using node = await runNode({
      temporary: true,
      log: (event) => event.kind === "listening" && (file = event.statePath),
    });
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

systemTest("modifying the result of a call does not change the node's state", async () => {
  await using node = await runNode({ temporary: true });
  Object.assign((await node.client.status("A"))!.members[0]!, { name: "Z" });
  assertEquals((await node.client.status("A"))!.members[0]!.name, "A");
}, SANITIZED);

systemTest("a node that cannot start releases its port", async () => {
  using directory = temporaryDirectory("paxos-test-");
  await using first = await runNode({ stateDir: directory.path, machine: First });
  await first.client.connect(First).do("add");
  await first.stop();
  await assertRejects(() => runNode({ stateDir: directory.path }), Error, 'runs the state machine "count"');
}, SANITIZED);

systemTest("several nodes need a name and fixed ports", async () => {
  const at = (port: number) => ({ cluster: "two", nodes: { A: { ...ANY_PORT, port: 1 }, B: { ...ANY_PORT, port } } });
  await assertRejects(() => runNode({ name: "A", config: at(0) }), Error, "B.port is 0: the other nodes could not");
  await assertRejects(() => runNode({ config: at(2) }), Error, "name is missing: use one of A, B");
  await assertRejects(() => runNode({ name: undefined as never }), Error, "name is missing");
});

systemTest("a single node does not start if the migration throws, and keeps its state", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const stateDir = directory.path;
  const broken = secondWith(() => assert(false, "a typo"));
  for (const count of [1, 2]) {
    await using old = await runNode({ machine: First, stateDir });
    assertEquals(await old.client.connect(First).do("add"), count);
    await old.stop();
    await assertRejects(() => runNode({ machine: broken, stateDir }), Error, "a typo");
  }
  await using node = await runNode({ machine: Second, stateDir });
  assertEquals(await node.client.connect(Second).ask("count"), 20);
}, SANITIZED);

systemTest("runNode refuses a machine that is not from machine()", async () => {
  await assertRejects(() => runNode({ machine: class {} as never, temporary: true }), Error, "is not from machine()");
});

systemTest("a transaction has its steps as they were at the call, even if the caller reuses them", async () => {
  await using node = await runNode({ temporary: true });
  const { kv } = node.client;
  await kv.put("other", "");
  const step = { op: "set" as const, key: "", value: "" };
  // Only the first transaction finds an idle session, and leaves at once.
  const writes = ["a", "b", "c"].map((key) => kv.txn([Object.assign(step, { key, value: key })]));
  await Promise.all(writes);
  const found = await kv.list();
  assert(found.outcome === "value");
  assertEquals(found.entries.map(({ key, text }) => key + text), ["aa", "bb", "cc", "other"]);
});
