// A real client with bound proxies, through the deploys of a virtual cluster.
import { PaxosClient, WatchRefusedError } from "../../../src/client/client.ts";
import { defineMachine } from "../../../src/machine/machine.ts";
import type { NodeOptions } from "../../../src/node/replica/ports.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";
import { DeployCluster } from "../../machine/deploys/deploy_cluster.ts";
import { StrictWallet2, Wallet1, Wallet2, Wallet3 } from "../../machine/deploys/wallets.ts";
import { MODES, NAMES } from "../../machine/machine_cluster.ts";
import { VirtualClient } from "../../network/virtual_client.ts";
import type { ClusterOptions } from "../../support/virtual_cluster.ts";

interface Scene {
  readonly client: PaxosClient;
  readonly cluster: DeployCluster;
  readonly warnings: readonly string[];
  deploy(Machine: DeployCluster["Machine"], names?: Iterable<string>, more?: Partial<NodeOptions>): Promise<void>;
}

/** The cluster starts with version 1. */
function clientTest(name: string, options: ClusterOptions, run: (scene: Scene) => Promise<void> | void): void {
  Deno.test(name, async () => {
    // Virtual time would run on while the client loaded these.
    await import("../../../src/client/calls/binding.ts");
    await import("../../../src/client/calls/live_query.ts");
    const cluster = new DeployCluster(Wallet1, options);
    using runtime = new VirtualClient(cluster, () => 1);
    const warnings: string[] = [];
    runtime.replace(console, { warn: (text: string) => warnings.push(text) });
    const nodes = Object.fromEntries(NAMES.map((name, index) => [name, { host: "127.0.0.1", port: index + 1 }]));
    using client = await PaxosClient.open({ cluster: "test", nodes });
    const deploy: Scene["deploy"] = async (Machine, names = NAMES, more = {}) => {
      cluster.Machine = Machine;
      for (const name of names) {
        cluster.reboot([name], more);
        await runtime.sleep(5000);
      }
    };
    const deadline = runtime.sleep(120_000).then(() => assert(false, "the test does not end"));
    await runtime.run(Promise.race([run({ client, cluster, warnings, deploy }), deadline]));
  });
}

const answerOf = (outcome: object): unknown => Object(outcome).answer ?? Object(outcome).kind;
const lastCall = ({ trace }: DeployCluster) =>
  trace.findLast((line) => line.includes("asked to set"))?.split(" ").at(-1);

clientTest("a proxy states the version of its call, its options or its definition", {}, async (scene) => {
  const { client, cluster, deploy } = scene;
  await deploy(Wallet3);
  const { migrations: _, ...plain } = Wallet1.definition;
  const cases = {
    '["visit"]@1-3': () => client.machine(Wallet3).do("visit"),
    '["deposit",{"cents":1}]@3': () => client.machine(Wallet3).do("deposit", { cents: 1 }),
    '["pay",1]@2': () => client.machine(Wallet2).do("pay", 1, { version: undefined }),
    '["pay",2]@1': () => client.machine(Wallet2, { version: 1 }).do("pay", 2),
    '["visit"]@1-2': () => client.machine(Wallet3, { version: 1 }).do("visit", undefined, { version: 2 }),
    '["visit"]@3': () => client.machine<typeof Wallet3>({ version: 3 }).do("visit"),
    '["visit"]': () => client.machine<typeof Wallet3>().do("visit"),
    '["later",[1,"visit",0]]': () => client.machine(defineMachine(plain)).do("later", [1, "visit", 0]),
    '[".timers.retry",{"state":"all"}]': () =>
      client.machine(Wallet2).do(".timers.retry" as "pay", Object({ state: "all" })),
  };
  for (const [text, call] of Object.entries(cases)) {
    assertEquals((await call()).outcome, "chosen", text);
    assertEquals(lastCall(cluster), text);
  }
  assertEquals(scene.warnings, []);
});

clientTest("a proxy refuses an invalid version, and a definition without its list", {}, async ({ client, cluster }) => {
  const wallet = client.machine(Wallet1);
  for (const version of [0, -1, 1.5, NaN, 2 ** 53, "1", null] as number[]) {
    assertEquals(answerOf(await wallet.do("pay", 1, { version })), "argument");
    assertEquals(answerOf(await wallet.ask("balance", undefined, { version })), "argument");
    assertThrows(() => wallet.watch("balance", undefined, { version }), TypeError, "version is invalid");
  }
  assertEquals(lastCall(cluster), undefined);
  const Unlisted = defineMachine({ ...Wallet2.definition, calls: {} });
  assertThrows(() => client.machine(Unlisted), TypeError, "does not say which calls version 2 has changed");
});

for (const [mode, nodeClass] of Object.entries(MODES)) {
  clientTest(`a new caller waits for its version, ${mode}`, { nodeClass }, async ({ client, deploy }) => {
    await client.machine(Wallet1).do("pay", 1);
    await deploy(Wallet3, "A");
    const wallet = client.machine(Wallet3, { timeoutMs: 30_000 });
    assertEquals(answerOf(await wallet.do("deposit", { cents: 7 }, { timeoutMs: 2000 })), "unavailable");
    const waiting = [wallet.do("deposit", { cents: 0 }), wallet.ask("total")];
    const watched = wallet.watch("total").next();
    assertEquals(answerOf(await wallet.do("visit")), 1);
    await deploy(Wallet3, "B");
    for (const call of waiting) assertEquals(answerOf(await call), { cents: 100 });
    assertEquals((await watched).value, { cents: 100 });
  });

  clientTest(`an old watch keeps its shape across two switches, ${mode}`, { nodeClass }, async ({ client, deploy }) => {
    const wallet = client.machine(Wallet1);
    await wallet.do("pay", 1);
    const balances = wallet.watch("balance");
    assertEquals((await balances.next()).value, 1);
    for (const [euros, Next] of [[2, Wallet2], [3, Wallet3]] as const) {
      const next = balances.next();
      await deploy(Next);
      assertEquals(answerOf(await wallet.do("pay", 1)), euros);
      assertEquals((await next).value, euros);
    }
  });

  clientTest(`without a conversion, old calls and watches fail at once, ${mode}`, { nodeClass }, async (scene) => {
    // A call that waited for this long would fail the test.
    const wallet = scene.client.machine(Wallet1, { timeoutMs: 600_000 });
    const balances = wallet.watch("balance");
    await balances.next();
    const ended = assertRejects(() => balances.next(), WatchRefusedError, "version 2 has no conversion");
    await scene.deploy(StrictWallet2, "AB");
    assertEquals((await ended).kind, "unavailable");
    assertEquals(answerOf(await wallet.do("pay", 1)), "unavailable");
    assertEquals(answerOf(await wallet.ask("balance")), "unavailable");
  });
}

clientTest("while no node answers, a bound call keeps its timeout, and a watch its signal", {}, async (scene) => {
  for (const name of NAMES) scene.cluster.crash(name);
  const wallet = scene.client.machine(Wallet1);
  const stopping = new AbortController();
  const watched = wallet.watch("balance", undefined, { signal: stopping.signal }).next();
  const startMs = performance.now();
  assertEquals(answerOf(await wallet.ask("balance", undefined, { timeoutMs: 100 })), "unavailable");
  stopping.abort();
  assert((await watched).done);
  assert(performance.now() - startMs < 500, "they have waited for the protocol version, in virtual time");
});

const OLD = { newestVersion: 6 };
const UPGRADED = { newestVersion: 7 };

clientTest("under protocol version 6, calls run unbound with one warning, until the upgrade", OLD, async (scene) => {
  const { client, cluster, deploy, warnings } = scene;
  for (const names of ["AB", "C"]) {
    const outcomes = await Promise.all([1, 2].map(() => client.machine(Wallet1).do("pay", 1)));
    for (const { outcome } of outcomes) assertEquals(outcome, "chosen");
    assertEquals(lastCall(cluster), '["pay",1]');
    await deploy(Wallet1, names, UPGRADED);
  }
  assertEquals(answerOf(await client.machine(Wallet1).do("pay", 1)), 5);
  assertEquals(lastCall(cluster), '["pay",1]@1');
  assertEquals(warnings.length, 1);
  assertStringIncludes(warnings[0]!, "calls run unbound");
});

clientTest("a watch from protocol version 6 is bound after the upgrade", OLD, async ({ client, deploy }) => {
  const wallet = client.machine(Wallet1);
  await wallet.do("pay", 1);
  const balances = wallet.watch("balance");
  await balances.next();
  const next = balances.next();
  for (const Next of [Wallet1, Wallet2]) await deploy(Next, NAMES, UPGRADED);
  await wallet.do("pay", 1);
  assertEquals((await next).value, 2);
});

clientTest("a call that starts while a cluster of protocol version 6 is down runs unbound", OLD, async (scene) => {
  for (const name of NAMES) scene.cluster.crash(name);
  const call = scene.client.machine(Wallet1).do("pay", 1, { timeoutMs: 30_000 });
  scene.cluster.schedule(3000, () => scene.cluster.reboot(NAMES));
  assertEquals(answerOf(await call), 1);
  assertEquals(lastCall(scene.cluster), '["pay",1]');
});
