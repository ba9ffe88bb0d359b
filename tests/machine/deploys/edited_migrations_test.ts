// Builds whose migrations differ from those that have run.
import { each, machine, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { MODES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, Wallet2, WALLET_1 } from "./wallets.ts";

const EDITED = "ABC ready, doctor fails: edited_migration";
const payments = each("payments", (euros: number) => euros * 100);
const visits = each("visits", () => true);
const buildWith = (migrations: Record<number, MigrationStep[]>) => {
  const versions = Object.entries(migrations).map(([version, data]) => [version, { data, calls: {} }]);
  return machine({ ...WALLET_1, versions: Object.fromEntries(versions) });
};
const Original = buildWith({ 2: [payments, visits] });

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const migrated = (Next = Original) => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.do('["pay",1]');
    cluster.deploy(Next);
    return cluster;
  };

  Deno.test(`changing the steps of a migration that has run is reported, and calls still work, ${mode}`, async () => {
    const cluster = migrated();
    const edits = [[payments, walk("visits", () => {})], [payments, payments], [payments], [visits, payments]];
    for (const [position, steps] of edits.entries()) {
      cluster.deploy(buildWith({ 2: steps }), "A");
      await assertSeen(cluster, `${EDITED},other_file`, "migration 2 of node A");
      assertEquals(cluster.do('["pay",1]'), 101 + position);
    }
  });

  Deno.test(`fixing or emptying a migration that has already run causes no warning, ${mode}`, async () => {
    const cluster = migrated();
    for (const migrations of [{ 2: [each("payments", () => 0), visits] }, { 2: [] }]) {
      cluster.deploy(buildWith(migrations), "A");
      await assertSeen(cluster, `${ALL_WELL}other_file`);
    }
  });

  Deno.test(`deleting a migration that has already run causes no warning, ${mode}`, async () => {
    const cluster = migrated(buildWith({ 2: [payments, visits], 3: [] }));
    cluster.deploy(buildWith({ 3: [] }), "A");
    await assertSeen(cluster, `${ALL_WELL}other_file`);
  });

  Deno.test(`a step that was added to an empty migration is still reported after the next version, ${mode}`, async () => {
    const cluster = migrated(buildWith({ 2: [] }));
    cluster.deploy(buildWith({ 2: [payments], 3: [visits] }));
    assertEquals(cluster.data.version, 3);
    assertEquals(cluster.ask('["balance"]'), 1);
    await assertSeen(cluster, EDITED, "migration 2 of");
  });
}

Deno.test("a new cluster records the migrations of its first build", async () => {
  const cluster = new DeployCluster(Original);
  cluster.deploy(buildWith({ 2: [visits] }), "A");
  await assertSeen(cluster, `${EDITED},other_file`);
});

Deno.test("edited migration steps cause no warning if the stored layout has no record of past steps", async () => {
  const cluster = new DeployCluster(Original);
  cluster.putRows({ "_machine/.layout": '{"indexes":{},"unfilled":[],"steps":[]}' });
  cluster.deploy(buildWith({ 2: [visits] }));
  await assertSeen(cluster, ALL_WELL);
});

Deno.test("stored data without a layout row is served, and migrated with its timers", async () => {
  const cluster = new DeployCluster(Wallet1);
  cluster.load({
    "_machine/": '{"name":"wallet","version":1}',
    "_machine/.timers/001800000030004-0000000000008192-00000": '["pay",2]',
    "_machine/payments/#a0": "1",
  });
  assertEquals(cluster.do('["pay",3]'), 4);
  await assertSeen(cluster, ALL_WELL);
  cluster.deploy(Wallet2);
  cluster.run(10_000);
  assertEquals(cluster.stored("payments"), [100, 300, 200]);
  await assertSeen(cluster, ALL_WELL);
});
