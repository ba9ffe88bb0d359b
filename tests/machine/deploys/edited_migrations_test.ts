// Files whose migrations differ from those that have run.
import { defineMachine, each, type MigrationStep, walk } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1 } from "./wallets.ts";

const EDITED = "ABC ready, doctor fails: edited_migration";
const payments = each("payments", (euros: number) => euros * 100);
const visits = each("visits", () => true);
const fileWith = (migrations: Record<number, MigrationStep[]>, version = 2) =>
  defineMachine({ ...Wallet1.definition, version, migrations });
const Original = fileWith({ 2: [payments, visits] });

for (const [mode, nodeClass] of Object.entries(MODES)) {
  const migrated = (Next = Original) => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.do('["pay",1]');
    cluster.deploy(Next);
    return cluster;
  };

  Deno.test(`other kinds, targets, numbers or orders of steps are reported, and calls go on, ${mode}`, async () => {
    const cluster = migrated();
    const edits = [[payments, walk("visits", () => {})], [payments, payments], [payments], [visits, payments]];
    for (const [position, steps] of edits.entries()) {
      cluster.deploy(fileWith({ 2: steps }), "A");
      await assertSeen(cluster, EDITED, "migration 2 of node A");
      assertEquals(cluster.do('["pay",1]'), 101 + position);
    }
  });

  Deno.test(`a migration that is fixed, emptied or deleted is not reported, ${mode}`, async () => {
    const cluster = migrated();
    for (const migrations of [{ 2: [each("payments", () => 0), visits] }, { 2: [] }, {}]) {
      cluster.deploy(fileWith(migrations), "A");
      await assertSeen(cluster, ALL_WELL);
    }
  });

  Deno.test(`a step that was added to an empty migration is still reported after the next version, ${mode}`, async () => {
    const cluster = migrated(fileWith({ 2: [] }));
    cluster.deploy(fileWith({ 2: [payments], 3: [visits] }, 3));
    assertEquals(cluster.data.version, 3);
    assertEquals(cluster.ask('["balance"]'), 1);
    await assertSeen(cluster, EDITED, "migration 2 of");
  });
}

Deno.test("a new cluster records the migrations of its first file", async () => {
  const cluster = new DeployCluster(Original);
  cluster.deploy(fileWith({ 2: [visits] }), "A");
  await assertSeen(cluster, EDITED);
});

Deno.test("a migration that has run under protocol version 6 has no record, and passes", async () => {
  const cluster = new DeployCluster(Wallet1, { newestVersion: 6 });
  cluster.deploy(Original);
  assertEquals(cluster.data.layout.deploy, undefined);
  cluster.Machine = fileWith({ 2: [visits] });
  cluster.restart(NAMES, { newestVersion: 7 });
  await assertSeen(cluster, ALL_WELL);
});
