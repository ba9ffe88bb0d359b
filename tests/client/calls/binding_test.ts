// A real client with bound calls, through the deploys of a virtual cluster.
import { CallError, PaxosClient } from "../../../src/client/client.ts";
import { machine } from "../../../src/machine/machine.ts";
import { assert, assertEquals, assertRejects } from "../../assert.ts";
import { DeployCluster } from "../../machine/deploys/deploy_cluster.ts";
import { StrictWallet2, Wallet1, Wallet2, WALLET_3 } from "../../machine/deploys/wallets.ts";
import { MODES, NAMES } from "../../machine/machine_cluster.ts";
import { VirtualClient } from "../../network/virtual_client.ts";
import { settled } from "../outcomes.ts";
import type { ClusterOptions } from "../../support/virtual_cluster.ts";

const inCents = WALLET_3.versions![2]!;
/** Version 2 converts items, so a later caller would wait for it, except in a call that it lists as the same. */
const Wallet3 = machine({
  ...WALLET_3,
  versions: { ...WALLET_3.versions, 2: { ...inCents, calls: { ...inCents.calls, visit: "same" } } },
});

interface Scene {
  readonly client: PaxosClient;
  readonly cluster: DeployCluster;
  readonly warnings: readonly string[];
  deploy(Machine: DeployCluster["Machine"], names?: Iterable<string>): Promise<void>;
}

/** The cluster starts with version 1. */
function clientTest(name: string, options: ClusterOptions, run: (scene: Scene) => Promise<void> | void): void {
  Deno.test(name, async () => {
    // Virtual time would run on while the client loaded this.
    await import("../../../src/client/calls/live_query.ts");
    const cluster = new DeployCluster(Wallet1, options);
    using runtime = new VirtualClient(cluster, () => 1);
    const warnings: string[] = [];
    runtime.replace(console, { warn: (text: string) => warnings.push(text) });
    const nodes = Object.fromEntries(NAMES.map((name, index) => [name, { host: "127.0.0.1", port: index + 1 }]));
    using client = await PaxosClient.open({ cluster: "test", nodes });
    const deploy: Scene["deploy"] = async (Machine, names = NAMES) => {
      cluster.Machine = Machine;
      for (const name of names) {
        cluster.reboot([name]);
        await runtime.sleep(5000);
      }
    };
    const deadline = runtime.sleep(120_000).then(() => assert(false, "the test does not end"));
    await runtime.run(Promise.race([run({ client, cluster, warnings, deploy }), deadline]));
  });
}

const answerOf = (call: Promise<unknown>) => settled(call).then(({ answer, kind }) => answer ?? kind);
const lastCall = ({ trace }: DeployCluster) =>
  trace.findLast((line) => line.includes("asked to set"))?.split(" ").at(-1);

clientTest("a call's version comes from its options, else its connection, else its machine", {}, async (scene) => {
  const { client, cluster, deploy } = scene;
  await deploy(Wallet3);
  const cases = {
    '["visit"]@1-3': () => client.connect(Wallet3).do("visit"),
    '["deposit",{"cents":1}]@3': () => client.connect(Wallet3).do("deposit", { cents: 1 }),
    '["pay",1]@2': () => client.connect(Wallet2).do("pay", 1, { version: undefined }),
    '["pay",2]@1': () => client.connect(Wallet2, { version: 1 }).do("pay", 2),
    '["visit"]@1-2': () => client.connect(Wallet3, { version: 1 }).do("visit", undefined, { version: 2 }),
    '["visit"]@3': () => client.connect<typeof Wallet3>({ version: 3 }).do("visit"),
    '[".timers.retry",{"state":"all"}]': () =>
      client.connect(Wallet2).do(".timers.retry" as "pay", Object({ state: "all" })),
  };
  for (const [text, call] of Object.entries(cases)) {
    await call();
    assertEquals(lastCall(cluster), text);
  }
  assertEquals(scene.warnings, []);
});

clientTest("a connection refuses an invalid version", {}, async ({ client, cluster }) => {
  const wallet = client.connect(Wallet1);
  for (const version of [0, -1, 1.5, NaN, 2 ** 53, "1", null] as number[]) {
    assertEquals(await answerOf(wallet.do("pay", 1, { version })), "argument");
    assertEquals(await answerOf(wallet.ask("balance", undefined, { version })), "argument");
    assertEquals(await answerOf(wallet.watch("balance", undefined, { version }).next()), "argument");
  }
  assertEquals(lastCall(cluster), undefined);
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  clientTest(
    `a caller of a newer version waits until that version is deployed, ${mode}`,
    { nodeClass },
    async ({ client, deploy }) => {
      await client.connect(Wallet1).do("pay", 1);
      await deploy(Wallet3, "A");
      const wallet = client.connect(Wallet3, { timeoutMs: 30_000 });
      assertEquals(await answerOf(wallet.do("deposit", { cents: 7 }, { timeoutMs: 2000 })), "unavailable");
      const waiting = [wallet.do("deposit", { cents: 0 }), wallet.ask("total")];
      const watched = wallet.watch("total").next();
      assertEquals(await answerOf(wallet.do("visit")), 1);
      await deploy(Wallet3, "B");
      for (const call of waiting) assertEquals(await answerOf(call), { cents: 100 });
      assertEquals((await watched).value, { cents: 100 });
    },
  );

  clientTest(
    `a watch of an old version keeps its answer format across two version changes, ${mode}`,
    { nodeClass },
    async ({ client, deploy }) => {
      const wallet = client.connect(Wallet1);
      await wallet.do("pay", 1);
      const balances = wallet.watch("balance");
      assertEquals((await balances.next()).value, 1);
      for (const [euros, Next] of [[2, Wallet2], [3, Wallet3]] as const) {
        const next = balances.next();
        await deploy(Next);
        assertEquals(await answerOf(wallet.do("pay", 1)), euros);
        assertEquals((await next).value, euros);
      }
    },
  );

  clientTest(`without a conversion, old calls and watches fail at once, ${mode}`, { nodeClass }, async (scene) => {
    // A call that waited for this long would fail the test.
    const wallet = scene.client.connect(Wallet1, { timeoutMs: 600_000 });
    const balances = wallet.watch("balance");
    await balances.next();
    const ended = assertRejects(() => balances.next(), CallError);
    await scene.deploy(StrictWallet2, "AB");
    const { kind, cause } = await ended;
    assertEquals([kind, cause!.reason.includes("version 2 has no conversion")], ["unavailable", true]);
    assertEquals(await answerOf(wallet.do("pay", 1)), "unavailable");
    assertEquals(await answerOf(wallet.ask("balance")), "unavailable");
  });
}

clientTest("while no node answers, a versioned call still times out, and a watch can be aborted", {}, async (scene) => {
  for (const name of NAMES) scene.cluster.crash(name);
  const wallet = scene.client.connect(Wallet1);
  const stopping = new AbortController();
  const watched = wallet.watch("balance", undefined, { signal: stopping.signal }).next();
  const startMs = performance.now();
  assertEquals(await answerOf(wallet.ask("balance", undefined, { timeoutMs: 100 })), "unavailable");
  stopping.abort();
  assert((await watched).done);
  assert(performance.now() - startMs < 500, "they have waited too long, in virtual time");
});
