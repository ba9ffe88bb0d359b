import { collection, machine } from "@paxos/paxos/machine";
import { planWrites } from "../../src/backup/plan.ts";
import { Health } from "../../src/server/http/health.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { until } from "../support/until.ts";
import { fileOf, start } from "./backup_cluster.ts";

const collections = { ids: collection<string, string>() };
const First = machine({
  name: "log",
  collections,
  commands: {
    add({ ids }, key: string, { id }) {
      ids.set(key, id);
    },
    remove({ ids }, key: string) {
      ids.delete(key);
    },
  },
});
const Second = machine({
  name: "log",
  collections,
  commands: {},
  versions: { 2: { data: ({ ids }) => ids!.set("migrated", "yes"), calls: { add: null, remove: null } } },
});

const RUNS = { name: "log", version: 1 };
const HEADER = { key: "_machine/", value: JSON.stringify(RUNS) };
const REPLACE = ["--overwrite", "--delete"];

const SAVED = { "_machine/": HEADER.value, "_machine/ids/a": '"4998.0"', "_machine/ids/b": '"4999.0"', plain: "1" };
const BACKUP = fileOf(SAVED, { backup_machine: "log" });
const instanceOf = (id: string | undefined): number => parseInt(JSON.parse(id!));

/** Leaves out the layout, in which the nodes record their build after a restore. */
async function itemsOf(cluster: { values(): Promise<Record<string, string>> }): Promise<Record<string, string>> {
  const { "_machine/.layout": _, ...values } = await cluster.values();
  return values;
}

systemTest("restore loads a machine's items all together or not at all", async (t) => {
  await using cluster = await start(First, undefined, 2);
  const { client, run, restore, call, backup, restorer } = cluster;
  const values = () => itemsOf(cluster);
  const empty = await backup();
  const running = (await client.status("A"))!.machine!;
  const revision = async () => Object(await client.kv.list("")).revision;

  await t.step("an import into an empty machine needs no option, and IDs do not repeat", async () => {
    await run(0, ["kv", "import", "-"], BACKUP);
    assertEquals(await values(), SAVED);
    await call("add", "c");
    assert(instanceOf((await values())["_machine/ids/c"]) > 5000);
  });

  await t.step("restore needs --overwrite --delete if items differ, and writes nothing without them", async () => {
    for (const change of [["add", "c"], ["add", "a"], ["remove", "a"]]) {
      assertEquals(await call(...change), "chosen");
      const before = await revision();
      for (const flags of [[], ["--overwrite"], ["--delete"], ["--dry-run"]]) {
        assertStringIncludes(await restore(1, BACKUP, ...flags), "--overwrite --delete");
        assertEquals(await revision(), before);
      }
      await restore(0, BACKUP, ...REPLACE, "--prefix", "_machine/");
      assertEquals(await values(), SAVED);
    }
  });

  await t.step("restore writes nothing for a partial prefix, another machine or version, or a dry run", async () => {
    const before = await revision();
    const named = (runs: object) => fileOf({ "_machine/": JSON.stringify({ ...RUNS, ...runs }), other: "1" });
    assertStringIncludes(await restore(1, BACKUP, ...REPLACE, "--prefix", "_machine/ids/"), "only as a whole");
    assertStringIncludes(await restore(1, named({ name: "bank" }), ...REPLACE), "version 1 of bank");
    assertStringIncludes(await restore(1, named({ version: 2 }), ...REPLACE), "deploy that version first");
    assertStringIncludes(await restore(0, empty, ...REPLACE, "--dry-run"), "would delete _machine/ids/a");
    assertEquals(await revision(), before);
  });

  await t.step("--delete empties the machine only if the backup is from a cluster with that machine", async () => {
    assertStringIncludes(await restore(0, fileOf({ plain: "2" }), ...REPLACE), "keeps the state machine's keys");
    assertEquals(await values(), { ...SAVED, plain: "2" });
    await restore(0, empty, ...REPLACE);
    const layout = JSON.parse(empty).values["_machine/.layout"];
    assertEquals(await cluster.values(), { "_machine/": HEADER.value, "_machine/.layout": layout });
  });

  await t.step("stored idempotent results do not block a restore, which replaces them with the backup's", async () => {
    const answer = (key: string) => ({ [`_machine/.idempotency/a//${key}`]: "{}" });
    await restore(0, fileOf({ "_machine/": HEADER.value, ...answer("stale") }));
    await restore(0, fileOf({ ...SAVED, ...answer("saved") }));
    // The nodes may have begun to count down the answers' lifetime.
    const { "_machine/.idempotency/left": _countdown, ...restored } = await values();
    assertEquals(restored, { ...SAVED, ...answer("saved") });
    await restore(0, empty, ...REPLACE);
  });

  await t.step("an interrupted restore blocks commands until it is repeated, and can no longer write", async () => {
    const first = restorer();
    first.check(running, HEADER);
    await first.close();
    await first.txn([{ op: "set", key: "_machine/ids/a", value: SAVED["_machine/ids/a"] }]);
    await first[Symbol.asyncDispose]();
    assertStringIncludes(await restore(1, empty), "refuses commands");
    assertEquals(await call("add", "c"), "not_chosen");
    assertStringIncludes(await run(1, ["backup", "-"]), "unfinished restore");
    for (const name of ["status", "doctor"]) assertStringIncludes(await run(1, [name]), "run paxos restore again");
    assertEquals((await new Health(client, "A").healthz()).status, 200);
    const torn = fileOf({ ...SAVED, "_machine/": Object(await client.get({ key: "_machine/" })).value });
    assertStringIncludes(await run(2, ["verify", "-"], torn), "unfinished restore");
    assertStringIncludes(await restore(1, torn, ...REPLACE), "unfinished restore");
    await restore(0, BACKUP);
    assertEquals((await first.txn([{ op: "delete", key: "_machine/ids/a" }])).outcome, "not_chosen");
    assertEquals(await values(), SAVED);
  });

  await t.step("a restore's plan includes the last command, and a refused restore reopens the machine", async () => {
    const items = Object.entries(await cluster.values()).map(([key, value]) => ({ key, value }));
    const killed = restorer();
    const close = killed.close.bind(killed);
    killed.close = () => call("add", "a").then(() => close());
    const replacing = { overwrite: true, deletePrefix: "" };
    using plan = await planWrites(client, { count: 5, items: () => items }, replacing, undefined, killed);
    assertEquals(plan.writes, 1);
    assertEquals(await call("add", "c"), "not_chosen");
    await restore(1, BACKUP);
    assertEquals(await call("add", "c"), "chosen");
  });

  await t.step("restore refuses to merge if a command runs just before it closes the machine", async () => {
    const items = Object.entries(await values()).map(([key, value]) => ({ key, value }));
    const txn = client.kv.txn.bind(client.kv);
    client.kv.txn = (...given) => call("add", "a").then(() => (client.kv.txn = txn)(...given));
    await using late = restorer();
    late.check(running, HEADER);
    await assertRejects(
      () => late.prepare({ count: items.length, items: () => items }, false, {}),
      Error,
      "cannot be merged",
    );
  });

  await t.step("SIGINT while restore compares the items reopens the machine unchanged", async () => {
    const before = await values();
    const { addSignalListener } = Deno;
    using _ = { [Symbol.dispose]: () => void Object.assign(Deno, { addSignalListener }) };
    let header: unknown;
    Deno.addSignalListener = (signal, listener) => {
      if (signal !== "SIGINT") return;
      header ??= cluster.servers.running.get("A")!.node.state.store.read(HEADER.key);
      listener();
    };
    assertStringIncludes(await restore(3, BACKUP, ...REPLACE), "interrupted");
    assertEquals(header, HEADER.value);
    assertEquals(await values(), before);
  });

  await t.step("get with a query's bare name as its key shows the syntax of a query", async () => {
    assertStringIncludes(await run(1, ["get", "--key", "totals"]), `--key '["totals"]'`);
  });

  await t.step("a prefix deletion that needs batches and includes the machine deletes nothing", async () => {
    const keys = Array.from({ length: 2500 }, (_, index) => [`${index}`.padEnd(900, "x"), ""]);
    await restore(0, JSON.stringify(Object.fromEntries(keys)));
    assertStringIncludes(await run(1, ["kv", "del", "--all", "--batches"]), "delete narrower prefixes");
    assertEquals(Object.keys(await values()).length, 2505);
  });

  await t.step("a restore can close and reopen the machine in a store that is above its quota", async () => {
    await client.setQuota(1000);
    await restore(1, BACKUP);
    assertEquals(await call("remove", "c"), "chosen");
    await restore(0, BACKUP, ...REPLACE, "--prefix", "_machine/");
  });
});

systemTest("recover continues a machine from a backup and from state files, with rising IDs", async () => {
  await using cluster = await start(First, BACKUP);
  await cluster.call("add", "c");
  const saved = await cluster.run(0, ["backup", "-", "--checksum"]);
  assertStringIncludes(await cluster.run(0, ["verify", "-"], saved), "version 1 of log");
  await cluster.run(1, ["verify", "-"], saved.replace('"backup_machine": "log",', ""));
  await cluster.recover();
  await cluster.run(0, ["propose", '["add","d"]']);
  const values = await cluster.values();
  const [b, c, d] = [..."bcd"].map((key) => instanceOf(values[`_machine/ids/${key}`]));
  assert(b! < c! && c! < d!);
});

systemTest("an older version's backup without a layout is migrated after recover, and after restore", async () => {
  // With a quota, the state has segments.
  await using cluster = await start(Second, fileOf(SAVED, { backup_machine: "log", quota: 1e6 }));
  const items = () => itemsOf(cluster);
  const migrated = () => until("the items are migrated", items, { holds: (found) => "_machine/ids/migrated" in found });
  const expected = { ...SAVED, "_machine/": '{"name":"log","version":2}', "_machine/ids/migrated": '"yes"' };
  assertEquals(await migrated(), expected);
  assertStringIncludes(await cluster.restore(0, BACKUP, ...REPLACE), "from version 1 to 2");
  assertEquals(await migrated(), expected);
});

systemTest("a backup without a layout is restored into a machine that has indexes and the same version", async () => {
  const Indexed = machine({
    name: "log",
    collections: { ids: collections.ids.index("byId", (id) => [id]) },
    commands: {},
    queries: { keyOf: ({ ids }, id: string) => ids.byId.scan({ prefix: [id] })[0]?.[0] },
    versions: { 3: { calls: {} } },
  });
  await using cluster = await start(Indexed, undefined, 2);
  await cluster.restore(0, fileOf({ ...SAVED, "_machine/": '{"name":"log","version":3}' }));
  assertEquals(await cluster.client.connect(Indexed).ask("keyOf", "4999.0"), "b");
});

systemTest("_machine/ is an ordinary prefix in a plain cluster, even with a valid header", async () => {
  await using cluster = await start(undefined, fileOf(SAVED));
  assertEquals(JSON.parse(await cluster.backup()).backup_machine, undefined);
  await cluster.restore(0, fileOf({ "_machine/x": "1" }), "--delete", "--prefix", "_machine/");
  assertEquals(await cluster.values(), { "_machine/x": "1", plain: "1" });
  await cluster.run(0, ["kv", "del", "--all"]);
});

systemTest("a new machine's recurring timer does not block a restore, and the CLI pages through timers", async () => {
  const recurring = { tick: { everyMs: 1e12 } };
  await using cluster = await start(machine({ name: "log", collections, commands: { tick() {} }, recurring }));
  const { servers, restore, run } = cluster;
  const timers = () =>
    [...servers.running.get("A")!.node.state.store.rows.withPrefix("_machine/.timers/")].map(([key]) => key);
  await servers.until("the recurrence is scheduled", () => timers().length === 1);
  const id = "009000000000000-every-1000000000000-tick";
  const failure = JSON.stringify({ call: ["tick", "x".repeat(9000)], failed_at: 1, error: "no" });
  const backup = fileOf({
    ...SAVED,
    "_machine/.recurring/tick": id,
    [`_machine/.timers/${id}`]: '["tick"]',
    ...Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`_machine/.timers_failed/${index}`, failure])),
  }, { backup_machine: "log" });
  const row = () => servers.running.get("A")!.node.state.store.rows.get(timers()[0]!);
  const before = row();
  await run(0, ["quota", "100kB"]);
  await restore(1, backup);
  await run(0, ["quota", "10MB"]);
  assertEquals(row(), before, "a refused restore has touched the recurrence");
  for (const flags of [["--dry-run"], [], []]) await restore(0, backup, ...flags);
  await servers.until("only the restored timer is left", () => timers().join() === `_machine/.timers/${id}`);
  assertStringIncludes(await run(0, ["status"]), "30 timers have failed");
  const list = async () =>
    (await run(0, ["get", "--key", '[".timers"]'])).split("\n").map((line) => JSON.parse(line).timers.length);
  assertEquals(await list(), [24, 7]);
  await run(0, ["propose", '[".timers.cancel",{"state":"failed"}]']);
  assertEquals(await list(), [1]);
});
