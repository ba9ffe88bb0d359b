// An embedded node whose file has another version than the data.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { runNode } from "../../src/embed/run_node.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes } from "../assert.ts";
import { Wallet1, Wallet2, wallet2With, WALLET_2 } from "../machine/deploys/wallets.ts";
import { longTest, systemTest } from "../permissions.ts";
import { until } from "../support/until.ts";

longTest(
  "a new build does not serve before the version switch, and its changed calls wait for it",
  async () => {
    using directory = temporaryDirectory("paxos-test-");
    const nodes = Object.fromEntries(freePorts(2).map((port, index) => ["AB"[index]!, { host: "127.0.0.1", port }]));
    const options = { config: { cluster: "two", nodes }, stateDir: directory.path };
    await using oldA = await runNode({ ...options, name: "A", machine: Wallet1 });
    await using oldB = await runNode({ ...options, name: "B", machine: Wallet1 });
    for (const { client } of [oldA, oldB]) await client.connect(Wallet1).do("pay", 1);
    await oldA.stop();
    const Next = wallet2With({ calls: { ...WALLET_2.versions![2]!.calls, visit: "same" } });
    await using node = await runNode({ ...options, name: "A", machine: Next });
    await until("A is ready", async () => (await node.health()).ok);
    const response = await node.health("serving");
    assertEquals(response.status, 503);
    assertStringIncludes(await response.text(), "the build has version 2, and the data version 1");

    const wallet = node.client.connect(Next);
    assertEquals(await wallet.do("visit"), 1);
    assertEquals(await wallet.do("pay", 1, { version: 1 }), 3);

    const waiting = wallet.do("pay", 50, { timeoutMs: 30_000 });
    await oldB.stop();
    await using _peer = await runNode({ ...options, name: "B", machine: Next });
    assertEquals(await waiting, 350);
    await until("A serves", async () => (await node.health("serving")).ok);
  },
);

systemTest("a single node serves at once, and finishes a bound call that precedes stop", async () => {
  await using node = await runNode({ machine: Wallet2, temporary: true });
  assertEquals((await node.health("serving")).status, 200);
  const call = node.client.connect(Wallet1).do("pay", 1);
  await node.stop();
  assertEquals(await call, 1);
  assertEquals((await node.health("serving")).status, 503);
});
