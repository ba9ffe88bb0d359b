// Deploys while a member still has release 0.7.
import { assertEquals } from "../../assert.ts";
import { MODES } from "../machine_cluster.ts";
import { assertSeen } from "../operator_view.ts";
import { ALL_WELL, DeployCluster } from "./deploy_cluster.ts";
import { Wallet1, Wallet2 } from "./wallets.ts";

const UPGRADED = { newestVersion: 7 };

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`a version that changes calls takes effect only once no node can go back to 0.7, ${mode}`, async () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass, newestVersion: 6 });
    assertEquals(cluster.command("pay", 1).outcome, "chosen");
    cluster.Machine = Wallet2;
    for (const name of "AB") cluster.restart([name], UPGRADED);
    assertEquals(cluster.data.version, 1);
    assertEquals(cluster.command("pay", 1).outcome, "chosen");
    await assertSeen(cluster, "C ready, status fails: migration_mistake", "go back to the old file");
    cluster.restart(["C"], UPGRADED);
    cluster.runUntil(() => cluster.data.version === 2);
    await assertSeen(cluster, ALL_WELL);
    assertEquals(cluster.everywhere("balance"), 200);
  });
}
