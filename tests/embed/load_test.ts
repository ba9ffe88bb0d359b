import { gzipSync } from "node:zlib";
import { load, type MachineInstance, runNode } from "../../src/embed/run_node.ts";
import { encodeKey } from "../../src/machine/define/key_encoding.ts";
import {
  action,
  claimActions,
  collection,
  collectionsOf,
  each,
  enforceLimits,
  machine,
  setTime,
} from "../../src/machine/machine.ts";
import type { Row } from "../../src/store/steps.ts";
import { ConfigurationError } from "../../src/system/platform/errors.ts";
import { temporaryDirectory } from "../../src/system/storage/temporary_directory.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../assert.ts";
import { fileOf } from "../cli/backup_cluster.ts";
import { ByPrice, Cents, Euros } from "../machine/shops.ts";
import { systemTest } from "../permissions.ts";
import { shopWith } from "./shop_with.ts";

const SAVED_AT = Date.UTC(2030, 0);
const keyOf = (id: number): string => `_machine/orders/${encodeKey(id)}`;
const ORDERS = { [keyOf(1)]: '{"email":"ann","euros":1}', [keyOf(2)]: '{"email":"bob","euros":2}' };

function backupOf(version: number, values: object, fields: object = {}): string {
  return fileOf({ "_machine/": JSON.stringify({ name: "shop", version }), ...values }, fields);
}

function loadText<M extends MachineInstance>(machine: M, content: string | Uint8Array, options?: { now: number }): M {
  using directory = temporaryDirectory("paxos-test-");
  const path = `${directory.path}/backup.json`;
  Deno.writeFileSync(path, typeof content === "string" ? new TextEncoder().encode(content) : content);
  Deno.utimeSync(path, new Date(SAVED_AT), new Date(SAVED_AT));
  return load(machine, path, options);
}

systemTest("load replaces a machine's data, migrates it, and builds its indexes", () => {
  const shop = new ByPrice();
  shop.do("put", [9, "ann", 900]);
  assertEquals(shop.ask("dearest"), 9);
  const { orders } = collectionsOf(loadText(shop, backupOf(1, { ...ORDERS, other: "key" })));
  assertEquals(orders.byPrice.scan(), [[1, { email: "ann", cents: 100 }], [2, { email: "bob", cents: 200 }]]);
  loadText(shop, backupOf(3, { [keyOf(5)]: '{"email":"ann","cents":1}' }));
  assertEquals(shop.ask("of", "ann"), [5]);
});

systemTest("load continues a migration that was running during the backup", () => {
  const step = { id: "2 1/1 each orders", version: 2, kind: "each", target: "orders", after: "#a1", last: "#a2" };
  const layout = JSON.stringify({ indexes: {}, unfilled: [], steps: [step] });
  const file = backupOf(2, { ...ORDERS, [keyOf(1)]: '{"email":"ann","cents":700}', "_machine/.layout": layout });
  assertEquals(loadText(new Cents(), file).ask("cents"), 900);
});

systemTest("a loaded machine has the backup's time and instance, and runs nothing by itself", () => {
  const Reminders = machine({
    name: "reminders",
    collections: { runs: collection<string, number>() },
    actions: { mail: action<string>() },
    recurring: { run: { everyMs: 1000 } },
    commands: {
      plan: (_, __: void, { now, timers }) => [timers.schedule(now, "mail", "ann"), timers.schedule(now, "run")],
      run: ({ runs }, _: void, { id, now }) => runs.set(id, now),
    },
    queries: { now: (_, __: void, { now }) => now },
  });
  const old = new Reminders();
  setTime(old, 1);
  const [mailId] = old.do("plan");
  const file = fileOf(Object.fromEntries(old.save() as Row[]), { instance: 70 });
  assertEquals(loadText(new Reminders(), file, { now: 5 }).ask("now"), 5);
  const loaded = loadText(new Reminders(), file);
  assertEquals(loaded.ask("now"), SAVED_AT);
  assertEquals(collectionsOf(loaded).runs.count(), 0);
  setTime(loaded, SAVED_AT);
  assertEquals(collectionsOf(loaded).runs.scan(), [["71.0", SAVED_AT], ["72.0", SAVED_AT]]);
  assertEquals(claimActions(loaded, "mail").map(({ id }) => id), [mailId]);
});

systemTest("load applies the backup's quota only with enforceLimits", () => {
  const grow = each("orders", () => ({ email: "ann", cents: 1, note: "x".repeat(30_000) }), { drops: ["euros"] });
  const Grown = shopWith({ 2: grow });
  const file = backupOf(1, ORDERS, { quota: 20_000 });
  assertEquals(loadText(new Grown(), file).ask("cents"), 2);
  assertThrows(() => loadText(enforceLimits(new Grown()), file), Error, "is the limit");
});

systemTest("load refuses an unusable file before it changes the machine, and closes it", () => {
  const shop = new (shopWith({ 3: [] }))();
  shop.do("put", [1, "ann", 7]);
  const files = {
    "is empty": "",
    "seems truncated": backupOf(3, ORDERS).slice(0, -1),
    "does not match its checksum": backupOf(3, {}, { backup_checksum: "sha256:0" }),
    "Unpack it": gzipSync(backupOf(3, {})),
    "values are strings": backupOf(3, { key: 1 }),
    "it has no state machine": fileOf(ORDERS),
    "unfinished restore": fileOf({ "_machine/": "restoring 0123abcd 3" }),
    "version 3 of bank": fileOf({ "_machine/": '{"name":"bank","version":3}' }),
    "version 4 of shop": backupOf(4, {}),
    "a migration is missing": backupOf(1, {}),
    "is damaged": backupOf(3, { "_machine/.layout": "{" }),
  };
  for (const [reason, file] of Object.entries(files)) {
    assertThrows(() => loadText(shop, file), ConfigurationError, reason);
  }
  assertThrows(() => loadText(shop, backupOf(3, {}), { now: NaN }), Error, "whole Unix milliseconds");
  assertEquals(shop.ask("cents"), 7);
}, { sanitizeResources: true });

systemTest("load names the item on which a migration fails", () => {
  const file = backupOf(1, { [keyOf(7)]: '{"email":"ann","euros":-1}' });
  assertStringIncludes(assertThrows(() => loadText(new Cents(), file), Error, "a negative price").message, "#a7");
});

systemTest("only a client reaches the data of a machine that a node runs", async () => {
  const machine = new Euros();
  await using _node = await runNode({ machine, temporary: true });
  assertThrows(() => loadText(machine, backupOf(1, {})), Error, "a node runs this machine");
  const uses = [
    () => collectionsOf(machine),
    () => Object(machine).do(".timers.cancel", { state: "all" }),
    () => Object(machine).ask(".timers"),
    () => machine.read("key"),
    () => machine.save(),
    () => machine.restore([]),
  ];
  for (const use of uses) assertThrows(use, Error, "a node runs this machine", String(use));
});
