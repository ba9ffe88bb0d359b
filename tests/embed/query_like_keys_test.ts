import { runNode } from "../../src/embed/run_node.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";

const Shop = machine({
  name: "shop",
  collections: { stock: collection<string, number>() },
  commands: {},
  queries: { left: () => 7 },
});

systemTest("get, update and acquire treat a key that looks like a query as an ordinary key", async () => {
  await using node = await runNode({ machine: Shop, temporary: true });
  const { client } = node;
  for (const key of ['["left"]', '[ "left"]', '["tenant",1]']) {
    const read = async () => Object(await client.get({ key })).value;
    assertEquals(await read(), null);
    for (const value of ["1", "2"]) {
      assertEquals(Object(await client.update((old) => String(Number(old) + 1), { key })).value, value);
    }
    assertEquals(Object(await client.propose("3", { key, expect: "1", current: true })).current.value, "2");
    await client.kv.put(key, Uint8Array.of(0xff));
    assertEquals((await client.get({ key })).outcome, "refused");
    await client.kv.delete(key);
    await using _lease = await client.acquire(key, { value: "holder", timeoutMs: 5000 });
    assertEquals(await read(), "holder");
  }
  assertEquals(await client.connect(Shop).ask("left"), 7);
});
