import { PaxosClient } from "../../src/client/client.ts";
import { runNode, type RunOptions } from "../../src/embed/run_node.ts";
import { each } from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects } from "../assert.ts";
import { ByPrice, Euros } from "../machine/shops.ts";
import { longTest } from "../permissions.ts";
import { until } from "../support/until.ts";
import { type Order, shopWith } from "./shop_with.ts";

const Failing = shopWith({ 2: () => JSON.parse("") });
const Forgetful = shopWith({ 3: [] });
const Halting = shopWith({
  4: [
    // The writes fill the first page before the bad item, so the switch succeeds on a host of any speed.
    each("orders", (order: Order) => order.cents < 0 ? JSON.parse("") : { ...order, isChecked: true }),
    () => {},
  ],
});

for (const master of [false, true]) {
  longTest(`a single node starts once its migration allows calls or needs a repair (master: ${master})`, async () => {
    using directory = temporaryDirectory("paxos-test-");
    const nodes = { A: { host: "127.0.0.1", port: 0 } };
    const config = { cluster: "one", nodes, stateDir: directory.path, leaseWindowMs: 200 };
    const start = (machine: NonNullable<RunOptions["machine"]>) => runNode({ config, machine, master });
    await using first = await start(Euros);
    await first.client.connect(Euros).do("fill", 1500);
    await first.stop();
    await assertRejects(() => start(Failing), Error, "the data is unchanged");
    await assertRejects(() => start(Forgetful), Error, "a migration is missing");

    await using second = await start(ByPrice);
    assertEquals((await second.health("serving")).status, 200);
    const shop = second.client.connect(ByPrice);
    assertEquals([await shop.ask("cents"), await shop.ask("dearest")], [150_000, 1499]);
    await until(
      "all items are converted",
      async () => (await second.client.status("A"))!.machine!.migration === undefined,
    );
    await shop.do("put", [1500, "ann", -1]);
    await second.stop();
    await assertRejects(() => start(Euros), Error, "deploy the newer build");

    await using halted = await start(Halting);
    const { client } = halted;
    const refused = await client.propose('["remove",1]', { timeoutMs: 200 });
    assert(refused.outcome === "not_chosen" && refused.cause === "busy", JSON.stringify(refused));
    const calls = Promise.all([client.propose('["remove",1]'), client.getOrQuery({ key: '["cents"]' })]);
    const listed = await client.kv.list("_machine/orders/", { keysOnly: true });
    assert(listed.outcome === "value");
    // A client's commands keep their order, so a repair through the first one would wait behind its call.
    using operator = await PaxosClient.open({ cluster: "one", nodes: { A: halted.address } });
    await operator.propose(JSON.stringify([".repair", { key: listed.entries.at(-1)!.key, value: null }]));
    assertEquals((await calls).map(({ outcome }) => outcome), ["chosen", "value"]);
  });
}
