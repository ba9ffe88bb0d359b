// A program upgrades the library and adds an index that 0.7 could not store, in one deploy.
import { cpSync } from "node:fs";
import { runNode } from "../../src/embed/run_node.ts";
import { collection, defineMachine } from "../../src/machine/machine.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

/** In these files, order 1 costs 1200 cents and order 2 costs 250. The data has version 2, and stores `byEmail`. */
const RECORDED = new URL("../promises/0.7.0/migrations", import.meta.url);

const orders = collection<number, { email: string; cents: number }>()
  .index("byEmail", (order) => [order.email])
  .index("bySize", ({ cents }) => [cents >= 1000, cents / 100]);

for (const [how, version] of Object.entries({ "without a new version": 2, "with a new version": 3 })) {
  systemTest(`a single node opens the files of 0.7 and adds an index of booleans, ${how}`, async () => {
    const Shop = defineMachine({
      name: "shop",
      version,
      migrations: version === 3 ? { 3: [] } : {},
      collections: { orders },
      commands: { buy: ({ orders }, cents: number) => orders.set(orders.count() + 1, { email: "bob", cents }) },
      queries: {
        large: ({ orders }) => orders.bySize.scan({ prefix: [true] }).map(([id]) => id),
        ofAda: ({ orders }) => orders.byEmail.count({ prefix: ["ada@example.com"] }),
      },
    });
    using directory = temporaryDirectory("paxos-test-");
    cpSync(RECORDED, directory.path, { recursive: true });
    const machine = new Shop();
    await using first = await runNode({ machine, stateDir: directory.path });
    assertEquals(machine.ask("large"), [1]);
    assertEquals(machine.ask("ofAda"), 2);
    assertEquals((await first.client.machine<typeof Shop>().do("buy", 1050)).outcome, "chosen");
    assertEquals(Object(await first.client.kv.list("_machine/.index")).entries, []);
    await first.stop();

    const restarted = new Shop();
    await using _second = await runNode({ machine: restarted, stateDir: directory.path });
    assertEquals(restarted.ask("large"), [3, 1]);
  });
}
