import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { type EmbeddedNode, runNode } from "../../src/embed/run_node.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { until } from "../support/until.ts";

async function writeUntilRefused({ client }: EmbeddedNode, isOver = () => false): Promise<string> {
  while (true) {
    const { outcome } = await client.propose("x");
    if (outcome !== "chosen" || isOver()) return outcome;
  }
}

async function assertStopsSoon(node: EmbeddedNode): Promise<void> {
  const beganMs = performance.now();
  await node.stop();
  assert(performance.now() - beganMs < 3000, "stop has waited for its time limit");
}

systemTest("stop finishes the calls that have begun, refuses later ones, and fails readiness at once", async () => {
  const node = await runNode({ temporary: true });
  assertEquals((await node.health()).status, 200);
  // More writes than the client has sessions.
  const writes = Array.from({ length: 100 }, (_, index) => node.client.propose(`${index}`));
  const read = node.client.get();
  node.stop();
  node.stop();
  assertEquals(await (await node.health()).text(), "the node is stopping\n");
  // Such a loop must not keep the node from stopping.
  while (node.endReason === null) assertEquals(Object(await node.client.propose("late")).cause, "busy");
  assertEquals(new Set((await Promise.all(writes)).map(({ outcome }) => outcome)), new Set(["chosen"]));
  assertEquals((await read).outcome, "value");
  await node.finished;
  assertEquals((await node.client.kv.put("later", "x", { timeoutMs: 3_600_000 })).outcome, "not_chosen");
  assertEquals((await node.health("livez")).status, 503);
}, { sanitizeOps: true, sanitizeResources: true });

systemTest("stop lets a call of several requests finish, but starts no new one", async () => {
  const slowly = () => new Promise<string>((resolve) => setTimeout(() => resolve("x"), 20));
  const calls: [(node: EmbeddedNode) => Promise<{ outcome: string }>, string[]][] = [
    [({ client }) => client.update(slowly), ["chosen", "not_chosen"]],
    [({ client }) => client.kv.put("first", "x"), ["chosen", "not_chosen"]],
    [({ client }) => client.kv.get("first"), ["value", "refused"]],
    [({ client }) => client.quota(), ["value", "refused"]],
  ];
  for (const [call, expected] of calls) {
    const node = await runNode({ temporary: true });
    const [early, , late] = await Promise.all([call(node), node.stop(), call(node)]);
    assertEquals([early.outcome, late.outcome], expected);
  }
});

for (const master of [false, true]) {
  systemTest(`stop leaves no call unknown, and waits for no watch or lease (master: ${master})`, async () => {
    using directory = temporaryDirectory("paxos-test-");
    const nodes = Object.fromEntries(freePorts(3).map((port, index) => ["ABC"[index]!, { host: "127.0.0.1", port }]));
    const config = {
      cluster: "stop",
      nodes,
      stateDir: directory.path,
      waitForAll: true,
      syncIntervalMs: 100,
      leaseWindowMs: 500,
    };
    await using a = await runNode({ name: "A", config, master });
    await using b = await runNode({ name: "B", config, master });
    await using c = await runNode({ name: "C", config, master });
    for (const node of [a, b, c]) await until("the node is ready", async () => (await node.health()).ok);
    const leader = Object(await a.client.propose("x")).node;
    const [first, second, last] = leader === "A" ? [a, b, c] : leader === "B" ? [b, c, a] : [c, a, b];
    const watch = first.client.watch({ key: "idle" }).next();
    const own = writeUntilRefused(first);
    const others = [second, last].map((node) => writeUntilRefused(node, () => first.endReason !== null));
    for (let count = 0; count < 10; count++) await first.client.propose("x");
    const held = await first.client.acquire("held");
    await Promise.all([held.release(), assertStopsSoon(first)]);
    assertEquals(Object(await second.client.get({ key: "held" })).value, null);
    assertEquals(await Promise.all([own, ...others]), ["not_chosen", "chosen", "chosen"]);
    assert((await watch).done);

    await second.stop();
    const lease = last.client.acquire("lock").catch(() => "ended");
    const read = last.client.get();
    await assertStopsSoon(last);
    assertEquals(await lease, "ended");
    assert((await read).outcome !== "unknown");
  });
}
