import { assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { boardWith } from "../machine/indexes/boards.ts";
import { ByPrice, Euros } from "../machine/shops.ts";
import { longTest, systemTest } from "../permissions.ts";
import { fileOf, start } from "./backup_cluster.ts";
import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import { queryState } from "../support/queries.ts";

const REPLACE = ["--overwrite", "--delete"];
const headerOf = (version: number) => JSON.stringify({ name: "shop", version });
const keyOf = (id: number) => `_machine/orders/${encodeKey(id)}`;
const backupOf = (version: number, values: object) =>
  fileOf({ "_machine/": headerOf(version), ...values }, { backup_machine: "shop" });
const layoutOf = (step: object) => ({
  "_machine/.layout": JSON.stringify({ indexes: {}, unfilled: [], steps: [step] }),
});

const ORDERS = { [keyOf(1)]: '{"email":"ann","euros":1}', [keyOf(2)]: '{"email":"bob","euros":2}' };
const STEP = { id: "2 1/1 each orders", version: 2, kind: "each", target: "orders" };

systemTest("a machine with versions is restored and repaired in place", async (t) => {
  await using cluster = await start(ByPrice);
  const { servers, client, run, restore, restorer } = cluster;
  const read = async (key: string) => Object(await client.getOrQuery({ key })).value;
  const ask = async (...call: unknown[]) => JSON.parse(await read(JSON.stringify(call)));
  const revision = async () => Object(await client.kv.list("")).revision;
  const running = async () => (await client.status("A"))!.machine!;
  const migrated = () =>
    servers.until("the migration has ended", () =>
      servers.running.values().every(({ node: { state } }) => {
        const { version, layout, isRestoring } = state.dataVersion!;
        return version === 3 && !isRestoring && layout.steps.length === 0 && !state.store.rows.get(timer);
      }));
  const timer = "_machine/.timers/000000000000001-1-1";
  await migrated();

  await t.step("restore refuses to merge an old backup with a failed timer of the current version", async () => {
    const { "_machine/.layout": layout } = await cluster.values();
    await restore(0, backupOf(3, { "_machine/.layout": layout, "_machine/.timers_failed/1": '{"call":["remove",1]}' }));
    assertStringIncludes(await restore(1, backupOf(1, ORDERS)), "cannot be merged");
    await run(0, ["propose", '[".timers.cancel",{"state":"failed"}]']);
  });

  await t.step("an old backup restored into an empty machine is migrated before an overdue timer runs", async () => {
    const printed = await restore(0, backupOf(1, { ...ORDERS, [timer]: '["put",[3,"ann",50]]' }));
    assertStringIncludes(printed, "deleted _machine/.layout");
    await migrated();
    assertEquals([await ask("cents"), await ask("of", "ann"), await ask("dearest")], [350, [1, 3], 2]);
  });

  await t.step("restoring a backup taken during a migration resumes the migration at its cursor", async () => {
    const layout = layoutOf({ ...STEP, after: encodeKey(1), last: encodeKey(2) });
    await restore(0, backupOf(2, { ...ORDERS, [keyOf(1)]: '{"email":"ann","cents":700}', ...layout }), ...REPLACE);
    await migrated();
    assertEquals([await ask("cents"), await ask("of", "ann"), await ask("dearest")], [900, [1], 1]);
  });

  await t.step("a backup that the deployed build cannot migrate is refused before any change", async () => {
    const before = await revision();
    const refusals = {
      "deploy that version first": backupOf(4, {}),
      "migration 2 is unfinished": backupOf(2, layoutOf({ ...STEP, id: "2 1/2 each orders" })),
      "is damaged": backupOf(2, { "_machine/.layout": "{" }),
    };
    for (const [reason, file] of Object.entries(refusals)) {
      assertStringIncludes(await restore(1, file, ...REPLACE), reason);
    }
    assertStringIncludes(await restore(1, backupOf(1, ORDERS)), "cannot be merged");
    const check = running().then((found) =>
      restorer().check({ ...found, file: { ...found.file!, oldest: 2 } }, { key: "_machine/", value: headerOf(1) })
    );
    await assertRejects(() => check, Error, "a migration is missing");
    assertEquals(await revision(), before);
  });

  await t.step("the data keeps its version after an interrupted restore and a refused one", async () => {
    const killed = restorer();
    killed.check({ ...await running(), version: 2 }, { key: "_machine/", value: headerOf(1) });
    await killed.close();
    await restore(1, backupOf(1, ORDERS));
    assertEquals([await read("_machine/"), await ask("cents")], [headerOf(3), 900]);
  });

  await t.step("--repair sets and deletes an item, with a condition, and the indexes follow", async () => {
    const put = ["kv", "put", keyOf(2), '{"email":"ann","cents":800}'];
    assertStringIncludes(await run(1, put), "--repair");
    for (const options of [["--expect", "1"], ["--expect-none"]]) await run(1, [...put, "--repair", ...options]);
    for (const option of ["--ttl", "--expect-revision"]) await run(2, [...put, "--repair", option, "1"]);
    await run(2, ["kv", "del", keyOf(1), "--repair", "--dry-run"]);
    await run(0, [...put, "--repair", "--expect", await read(keyOf(2))]);
    for (const code of [0, 1]) await run(code, ["kv", "del", keyOf(1), "--repair"]);
    assertEquals([await ask("cents"), await ask("of", "ann"), await ask("of", "bob")], [800, [2], []]);
  });

  await t.step("restoring an old backup unblocks a rollback that stopped because the data was newer", async () => {
    const deploy = async (Machine: typeof Euros | typeof ByPrice) => {
      for (const name of "BC") {
        await servers.stop(name);
        await servers.start(name, { createMachine: () => new Machine() });
      }
    };
    const hasStopped = () =>
      servers.running.get("C")!.node.execution.health.status(null).troubles.some(({ code }) =>
        code === "older_majority"
      );
    await deploy(Euros);
    await servers.until("the rollback has stopped", hasStopped);
    await restore(
      0,
      backupOf(1, {
        ...ORDERS,
        "_machine/.layout": JSON.stringify({ indexes: { "orders.byEmail": 0 }, unfilled: [], steps: [] }),
      }),
      ...REPLACE,
    );
    assertEquals([await ask("cents"), await read("_machine/"), hasStopped()], [300, headerOf(1), false]);
    await deploy(ByPrice);
    await migrated();
  });
});

systemTest("a restore ignores the stored indexes of a backup, and the nodes compute their own", async (t) => {
  await using cluster = await start(ByPrice);
  const { client, restore } = cluster;
  const ask = async (...call: unknown[]) =>
    JSON.parse(Object(await client.getOrQuery({ key: JSON.stringify(call) })).value);
  // An index that was read from these rows would be wrong.
  const rows = {
    "_machine/.index/orders/byEmail/zoe!#a1!": "#a1",
    "_machine/.indexed/orders/#a1": "byEmail/zoe!#a1!",
  };
  const indexes = { "orders.byEmail": 0 };
  const unfilled = Object.keys(indexes);
  const filling = { id: "index orders", version: 3, kind: "index", target: "orders", after: "#a1", last: "#a2" };
  const layouts = {
    "of an older version": [1, { indexes, unfilled: [], steps: [] }],
    "with other indexes than the file's": [3, { indexes, unfilled: [], steps: [] }],
    "from while an index was filled": [3, { indexes, unfilled, steps: [filling] }],
    "from while the rows were deleted": [3, { indexes, unfilled, steps: [], derived: true }],
  } as const;
  await ask("cents");
  for (const [email, [version, layout]] of Object.entries(layouts)) {
    await t.step(`the indexes are correct after restoring a backup ${email}`, async () => {
      const order = (euros: number) => JSON.stringify(version === 1 ? { email, euros } : { email, cents: 100 * euros });
      const values = { [keyOf(1)]: order(2), [keyOf(2)]: order(1), "_machine/.layout": JSON.stringify(layout) };
      const printed = await restore(0, backupOf(version, { ...rows, ...values }), ...REPLACE);
      assertEquals(printed.match(/_machine\/\.index.*/), null);
      assertEquals(await ask("of", email), [1, 2]);
      assertEquals(await ask("of", "zoe"), []);
      assertEquals(await ask("dearest"), 1);
      assertEquals(Object(await client.kv.list("_machine/.index")).entries, []);
    });
  }
});

systemTest("--repair writes nothing to a cluster without a state machine", async () => {
  await using cluster = await start();
  assertStringIncludes(
    await cluster.run(1, ["kv", "put", "--repair", keyOf(1), "1", "--expect-none"]),
    "needs a state machine",
  );
  assertEquals(Object(await cluster.client.kv.list("")).entries, []);
});

longTest("restore ends only when the nodes have built their indexes", async () => {
  let pauseMs = 0;
  const pause = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  await using cluster = await start(boardWith({ keyOf: (column) => (pause(), column) }));
  assertEquals((await cluster.client.propose('["fill",100]')).outcome, "chosen");
  const backup = await cluster.backup();
  assertEquals(await cluster.call("append", "new"), "chosen");
  pauseMs = 3;
  await cluster.restore(0, backup, ...REPLACE);
  for (const { node } of cluster.servers.running.values()) {
    assertEquals(queryState(node.state, '["count","todo"]'), "100");
  }
});
