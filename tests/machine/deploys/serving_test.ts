// The check for load balancers, through rolling deploys.
import { machine } from "../../../src/machine/machine.ts";
import { assertEquals } from "../../assert.ts";
import { MODES, NAMES } from "../machine_cluster.ts";
import { observe } from "../operator_view.ts";
import { DeployCluster } from "./deploy_cluster.ts";
import { ClosedWallet2, StrictWallet2, Wallet1, Wallet2, Wallet3, WALLET_1 } from "./wallets.ts";

/** The nodes that serve after each restart. */
const DEPLOYS = [
  ["with conversions", Wallet2, ["BC", "ABC", "ABC"]],
  ["over two versions", Wallet3, ["BC", "ABC", "ABC"]],
  ["without conversions", StrictWallet2, ["BC", "AB", "ABC"]],
  ["that removes calls", ClosedWallet2, ["BC", "AB", "ABC"]],
  ["that adds a call", machine({ ...WALLET_1, queries: { ...WALLET_1.queries, one: () => 1 } }), ["BC", "ABC", "ABC"]],
  ["without a version", machine({ ...WALLET_1, buildId: "fix" }), ["ABC", "ABC", "ABC"]],
] as const;

for (const [mode, nodeClass] of Object.entries(MODES)) {
  for (const [how, Next, expected] of DEPLOYS) {
    Deno.test(`in a deploy ${how}, all nodes are ready, and those serve whose calls can run, ${mode}`, async () => {
      const cluster = new DeployCluster(Wallet1, { nodeClass });
      for (const [position, name] of NAMES.entries()) {
        cluster.deploy(Next, name);
        const { ready, serving } = await observe(cluster);
        assertEquals(ready, "ABC");
        assertEquals(serving, expected[position]);
      }
    });
  }
}

Deno.test("a node without a quorum does not serve", async () => {
  const cluster = new DeployCluster(Wallet2);
  cluster.isolate("A");
  cluster.run(10_000);
  assertEquals((await observe(cluster)).serving, "BC");
});
