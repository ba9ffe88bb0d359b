// Idempotency keys whose repeats come after a switch, or from another version.
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { DeployCluster } from "./deploy_cluster.ts";
import { StrictWallet2, Wallet1, Wallet2, Wallet3 } from "./wallets.ts";

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`after an upgrade, a repeated call gets the stored answer only in its own version, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    assertEquals(cluster.do('["pay",1]@1', "A", "bound"), 1);
    assertEquals(cluster.do('["pay",1]', "A", "unbound"), 2);
    cluster.deploy(StrictWallet2, "AB");
    for (const name of NAMES) {
      for (const [key, answer] of [["bound", 1], ["unbound", 2]] as const) {
        assertEquals(cluster.do('["pay",1]@1', name, key), answer);
        assertEquals(cluster.do('["pay",1]', name, key), answer);
        assertEquals(cluster.do('["pay",1]@2', name, key), "key_answered");
        assertEquals(cluster.do('["pay",100]@2', name, key), "key_answered");
        assertEquals(cluster.do('["pay",2]@1', name, key), "key_reused");
      }
    }
    assertEquals(cluster.stored("payments"), [100, 100]);
  });

  Deno.test(`a converted call's idempotent answer is stored in its caller's version, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet3, { nodeClass });
    for (const name of NAMES) assertEquals(cluster.do('["pay",1]@1', name, "old"), 1);
    assertEquals(cluster.do('["deposit",{"cents":100}]@3', "A", "old"), "key_answered");
    assertEquals(cluster.do('["pay",1]@2', "A", "new"), 101);
    assertEquals(cluster.do('["pay",1]@1', "A", "new"), "key_answered");
    assertEquals(cluster.stored("payments"), [100, 1]);
  });

  Deno.test(`an unchanged command can be repeated from any version, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet3, { nodeClass });
    for (const suffix of ["@2", "@1", "@3", "@1-4", ""]) assertEquals(cluster.do(`["visit"]${suffix}`, "A", "k"), 1);
  });

  Deno.test(`before the switch, an old process can repeat an unchanged command of a new one, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(Wallet2, "A");
    assertEquals(cluster.do('["visit"]@1-2', "A", "k"), 1);
    assertEquals(cluster.do('["visit"]@1', "B", "k"), 1);
  });

  Deno.test(`a call of too new or too old a version does not use up its idempotency key, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    assertEquals(cluster.do('["pay",100]@2', "A", "k"), "unavailable");
    cluster.deploy(StrictWallet2, "AB");
    assertEquals(cluster.do('["pay",1]@1', "A", "k"), "outdated_call");
    assertEquals(cluster.do('["pay",100]@2', "A", "k"), 100);
  });
}
