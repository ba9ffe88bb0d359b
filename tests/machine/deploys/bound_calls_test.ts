// What a cluster does with a call that states its version.
import { machine } from "../../../src/machine/machine.ts";
import { assertEquals, assertStringIncludes } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { DeployCluster } from "./deploy_cluster.ts";
import { ClosedWallet2, StrictWallet2, Wallet1, Wallet2, Wallet3, WALLET_3 } from "./wallets.ts";

for (const [mode, nodeClass] of Object.entries(MODES)) {
  Deno.test(`before a new version takes effect, only its changed calls are unavailable, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(Wallet3, "A");
    for (const [position, name] of NAMES.entries()) {
      assertEquals(cluster.do('["pay",100]@2', name), "unavailable");
      assertEquals(cluster.ask('["balance"]@2', name), "unavailable");
      assertEquals(cluster.do('["deposit",{"cents":100}]@3', name), "unavailable");
      assertEquals(cluster.ask('["total"]@3', name), "unavailable");
      assertEquals(cluster.do('["visit"]@3', name), "unavailable");
      assertEquals(cluster.do('["visit"]@1-3', name), position + 1);
      assertEquals(cluster.ask('["visitors"]@1-3', name), position + 1);
      assertEquals(cluster.do('["pay",1]@1', name), position + 1);
    }
    assertEquals(cluster.stored("payments"), [1, 1, 1]);
  });

  Deno.test(`after the switch, every node serves the callers of all versions, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(Wallet3, "AB");
    let euros = 0;
    for (const name of NAMES) {
      assertEquals(cluster.do('["pay",1]@1', name), ++euros);
      assertEquals(cluster.do('["pay",100]@2', name), 100 * ++euros);
      assertEquals(cluster.do('["deposit",{"cents":100}]@3', name), { cents: 100 * ++euros });
      assertEquals(cluster.ask('["balance"]@1', name), euros);
      assertEquals(cluster.ask('["balance"]@2', name), 100 * euros);
      assertEquals(cluster.ask('["total"]@3', name), { cents: 100 * euros });
      assertEquals(cluster.ask('["visitors"]@1', name), 0);
    }
    assertEquals(cluster.stored("payments"), Array(9).fill(100));
    assertEquals(cluster.do('["pay",1]@3'), "unknown_name");
    assertEquals(cluster.do('["deposit",1]@1'), "outdated_call");
    assertEquals(cluster.ask('["total"]@2'), "outdated_call");
  });

  Deno.test(`a removed call is outdated for an old caller, and unknown to a new one, ${mode}`, () => {
    const cluster = new DeployCluster(ClosedWallet2, { nodeClass });
    assertEquals(cluster.do('["pay",1]@1'), "outdated_call");
    assertEquals(cluster.ask('["balance"]@1'), "outdated_call");
    assertEquals(cluster.do('["pay",1]@2'), "unknown_name");
  });

  Deno.test(`calls that are in flight during the switch are never misread, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(Wallet2, "A");
    const calls = [];
    for (let turn = 0; turn < 20; turn++, cluster.run(turn ** 2 / 2)) {
      if (turn === 3) cluster.reboot(["B"]);
      for (const value of ['["pay",1]@1', '["pay",100]@2']) calls.push(cluster.submit({ value }, turn));
    }
    cluster.run(10_000);
    assertEquals(new Set(calls.map(({ outcome }) => outcome!.code)), new Set([undefined, "unavailable"]));
    const chosen = calls.filter(({ outcome }) => outcome!.outcome === "chosen");
    assertEquals(cluster.stored("payments"), chosen.map(() => 100));
  });

  Deno.test(`an old call without a conversion fails and changes nothing, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet1, { nodeClass });
    cluster.deploy(StrictWallet2, "AB");
    for (const [position, name] of NAMES.entries()) {
      assertEquals(cluster.do('["pay",1]@1', name), "outdated_call");
      assertEquals(cluster.do('[["visit"],["pay",1]]@1', name), "outdated_call");
      assertEquals(cluster.ask('["balance"]@1', name), "outdated_call");
      assertEquals(cluster.do('["visit"]@1', name), position + 1);
    }
    assertEquals(cluster.do('["pay",7]@2'), 7);
  });

  Deno.test(`calls from a version older than the build's oldest fail as outdated, ${mode}`, () => {
    const Shortened = machine({ ...WALLET_3, versions: { 3: WALLET_3.versions![3]! } });
    const cluster = new DeployCluster(Shortened, { nodeClass });
    assertStringIncludes(cluster.write({ value: '["visit"]@1' }).text!, "version 2 has no conversion");
    assertEquals(cluster.ask('["visitors"]@1'), "outdated_call");
    assertEquals(cluster.do('["pay",5]@2'), 5);
  });

  Deno.test(`a list of calls is converted call by call, but a refusal's data is not, ${mode}`, () => {
    const cluster = new DeployCluster(Wallet3, { nodeClass });
    assertEquals(cluster.do('[["pay",2],["visit"],["pay",3]]@1'), [2, 1, 5]);
    assertEquals(cluster.write({ value: '[["pay",1],["pay",-1]]@1' }).data, '{"amount":-100}');
    assertEquals(cluster.stored("payments"), [200, 300]);
  });
}
