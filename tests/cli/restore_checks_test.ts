// What a restore refuses before its first write: items that do not fit the machine, and data without room.
import { collection, each, machine, withSchema } from "@paxos/paxos/machine";
import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { number, object, optional, text } from "../machine/schemas.ts";
import { systemTest } from "../permissions.ts";
import { TestTokens } from "../server/http/access.ts";
import { HttpCluster } from "../server/http/service.ts";
import { fileOf, start } from "./backup_cluster.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

type Account = { email: string; tax?: number | undefined };
type Cluster = Awaited<ReturnType<typeof start>>;

function billing(tax: typeof number | ReturnType<typeof optional<number>>, versions = {}) {
  const accounts = collection({ key: text, value: object<Account>({ email: text, tax }) })
    .index("byEmail", ({ email }) => [email], { unique: true })
    .index("byDomain", ({ email }) => [email.split("@")[1]!.toLowerCase()]);
  return machine({
    name: "billing",
    buildId: tax === number ? "strict" : "lenient",
    collections: { accounts },
    commands: {
      add: ({ accounts }, name: string) => accounts.set(name, { email: `${name}@x` }),
      remind: withSchema(object({ name: text }), () => {}),
      plan: (_, name: string, { timers, now }) => void timers.schedule(now + 1e9, "remind", { name }),
    },
    queries: { taxes: ({ accounts }) => accounts.scan().map(([, { tax }]) => `EUR ${tax}`).join() },
    versions,
  });
}

const Lenient = billing(optional(number));
const Strict = billing(number);
const Migrating = billing(number, {
  2: {
    calls: {},
    data: each("accounts", (old: Account) => ({ ...old, tax: old.tax ?? (old.email === "bad@x" ? "?" : 0) })),
  },
});

const REPLACE = ["--overwrite", "--delete"];
const headerOf = (version: number) => ({ "_machine/": JSON.stringify({ name: "billing", version }) });
const rowsOf = (accounts: Record<string, object>) =>
  Object.fromEntries(Object.entries(accounts).map(([id, item]) => [`_machine/accounts/${id}`, JSON.stringify(item)]));
const backupOf = (accounts: Record<string, object>, others = {}) =>
  fileOf({ ...headerOf(1), ...rowsOf(accounts), ...others }, { backup_machine: "billing" });
/** More than two pages. */
const many = (itemOf: (id: number) => object) =>
  Object.fromEntries(Array.from({ length: 600 }, (_, id) => [`n${1000 + id}`, itemOf(id)]));
const edited = (backup: string, rows: object) =>
  fileOf({ ...JSON.parse(backup).values, ...rows }, { backup_machine: "billing" });

/** Asserts that a restore and its dry run are refused without a write, which closing the machine would be. */
async function assertRefused({ client, restore }: Cluster, file: string, ...parts: string[]): Promise<void> {
  const revision = async () => Object(await client.kv.get("_machine/")).entry.revision;
  const before = await revision();
  for (const flags of [["--dry-run"], []]) {
    const printed = await restore(1, file, ...REPLACE, ...flags);
    for (const part of parts) assertStringIncludes(printed, part);
  }
  assertEquals(await revision(), before);
}

async function startServing(Machine: typeof Strict, from?: string, size: 2 | 3 = 2): Promise<Cluster> {
  const cluster = await start(Machine, from, size);
  await cluster.client.connect(Machine).ask("taxes");
  return cluster;
}

async function deploy({ servers }: Cluster, Machine: typeof Strict, ...names: string[]): Promise<void> {
  for (const name of names) {
    await servers.stop(name);
    await servers.start(name, { createMachine: () => new Machine() });
    await servers.admitted(name);
  }
}

async function assertRefusesCalls({ client, servers }: Cluster): Promise<void> {
  const nodes = [...servers.running.values()].map(({ node }) => node);
  await servers.until("all object", () => nodes.every((node) => node.execution.runtime!.rollout.trial.objection));
  const found = await client.getOrQuery({ key: '["taxes"]', timeoutMs: 300 });
  assert(found.outcome !== "value", JSON.stringify(found));
}

systemTest("restore refuses items that do not fit the machine, and names their number and a key", async (t) => {
  await using cluster = await startServing(Lenient);
  await cluster.call("plan", "ann");
  const own = await cluster.backup();
  const [timer, call] = Object.entries(await cluster.values()).find(([, value]) => value.includes('"remind"'))!;
  const layout = JSON.parse(JSON.parse(own).values["_machine/.layout"]);
  layout.deploy.build.collections.push("old");
  const cases = {
    "300 items in accounts (_machine/accounts/n1000: ": backupOf(
      many((id) => ({ email: `${id}@x`, tax: id % 2 || "" })),
    ),
    "2 duplicate keys in accounts.byEmail (_machine/accounts/n1000 and _machine/accounts/n1598)": backupOf(
      many((id) => ({ email: `${id % 598}@x` })),
    ),
    "1 item in accounts.byDomain (_machine/accounts/a: ": backupOf({ a: { email: "a" } }),
    "note is not in the schema": edited(own, rowsOf({ a: { email: "a@x", note: "" } })),
    "in the argument of remind": edited(own, { [timer]: call.replace('"ann"', "7") }),
    "_machine/old/a: the collection is not declared": edited(own, {
      "_machine/.layout": JSON.stringify(layout),
      "_machine/old/a": "1",
    }),
  };
  for (const [reason, file] of Object.entries(cases)) {
    await t.step(reason, () => assertRefused(cluster, file, reason, "add --force"));
  }
  await t.step("it takes large items, and unknown fields if the backup records no build", async () => {
    await cluster.restore(0, backupOf({ a: { email: "a@x", note: "x".repeat(1_500_000) } }), ...REPLACE);
  });
});

systemTest("restore checks the items as the migrations will leave them", async () => {
  await using cluster = await startServing(Migrating);
  await assertRefused(cluster, backupOf({ a: { email: "a@x" }, b: { email: "bad@x" } }), "1 item in accounts");
  // A marker says that the item was written in the new version, so nothing will convert it.
  const marked = backupOf({ a: { email: "a@x" } }, { "_machine/.converted/accounts/a": "2" });
  await assertRefused(cluster, marked, "tax is missing");
  await cluster.restore(0, backupOf({ a: { email: "a@x" } }), ...REPLACE);
  assertEquals(await cluster.client.connect(Migrating).ask("taxes"), "EUR 0");
});

systemTest("after a forced restore or a recovery, no call computes with a misfit until it is repaired", async (t) => {
  await using cluster = await startServing(Strict);
  const own = edited(await cluster.backup(), rowsOf({ a: { email: "a@x" } }));
  const repair = async (cluster: Cluster) => {
    await assertRefusesCalls(cluster);
    const item = ["_machine/accounts/a", '{"email":"a@x","tax":1}', "--expect", '{"email":"a@x"}'];
    await cluster.run(0, ["kv", "put", "--repair", ...item]);
    assertStringIncludes(await cluster.client.connect(Strict).ask("taxes"), "EUR 1");
  };
  const unrecorded = backupOf({ a: { email: "a@x" }, b: { email: "b@x", tax: 2, note: "" } });
  for (const [title, file] of Object.entries({ "the running build": own, "no build": unrecorded })) {
    await t.step(`the backup records ${title}`, async () => {
      assertStringIncludes(await cluster.restore(1, file, ...REPLACE, "--force"), "the items are written");
      await repair(cluster);
    });
    await t.step(`recover from a backup that records ${title}`, async () => {
      await using recovered = await start(Strict, file, 2);
      await repair(recovered);
    });
  }
});

systemTest("restore takes the misfits that the backup's record counts, and no more", async () => {
  await using cluster = await startServing(Strict);
  // Like the state of 0.9, these rows have no record, so the build adopts their misfit.
  const steps = [
    { op: "set", key: "_machine/accounts/a", value: '{"email":"a@x"}' },
    { op: "delete", key: "_machine/.layout" },
  ] as const;
  const restorer = cluster.restorer();
  restorer.check((await cluster.client.status("A"))!.machine!, { key: "_machine/", value: headerOf(1)["_machine/"] });
  await restorer.close();
  await restorer.txn(steps);
  await restorer.open();
  assertEquals(await cluster.client.connect(Strict).ask("taxes"), "EUR undefined");
  const { node } = cluster.servers.running.get("A")!;
  await cluster.servers.until("it is recorded", () => node.state.dataVersion!.isOwn);
  const own = await cluster.backup();
  for (const file of [own, edited(own, {})]) await cluster.restore(0, file, ...REPLACE);
  await assertRefused(cluster, edited(own, rowsOf({ b: { email: "b@x" } })), "2 items in accounts");
});

systemTest("during a deploy, the majority's build decides, whichever node answers first", async () => {
  await using cluster = await startServing(Lenient, undefined, 3);
  await cluster.call("add", "ann");
  const old = edited(await cluster.backup(), {});
  await deploy(cluster, Strict, "A");
  await cluster.restore(0, old, ...REPLACE);
  await deploy(cluster, Migrating, "A", "B", "C");
  assertEquals(await cluster.client.connect(Migrating).ask("taxes"), "EUR 0");
  const migrated = await cluster.backup();
  await deploy(cluster, Lenient, "B", "C");
  await assertRefused(cluster, migrated, "deploy that version first");
  await cluster.restore(0, old, ...REPLACE);
  assertEquals(await cluster.client.connect(Lenient).ask("taxes"), "EUR undefined");
});

systemTest("restore checks the items while an interrupted restore has closed the machine", async () => {
  await using cluster = await startServing(Strict);
  const restorer = cluster.restorer();
  restorer.check((await cluster.client.status("A"))!.machine!, { key: "_machine/", value: headerOf(1)["_machine/"] });
  await restorer.close();
  await assertRefused(cluster, backupOf({ a: { email: "a@x" } }), "1 item in accounts");
  await cluster.restore(0, backupOf({ a: { email: "a@x", tax: 1 } }), ...REPLACE);
});

systemTest("over HTTP, the check of items needs a right to all of the machine's keys", async () => {
  const tokens = new TestTokens({ admin: { write: ["_machine/"] }, app: { read: ["_machine/queries/"] } });
  await using http = await HttpCluster.start({ tokens, createMachine: () => new Strict() });
  const runAs = (token: string, args: string[], input = "") => {
    const file = `${http.servers.directory}/${token}`;
    Deno.writeTextFileSync(file, token);
    const terminal = new FakeTerminal(new TextEncoder().encode(input));
    return paxos([...args, "--url", http.urls.join(), "--token-file", file], terminal);
  };
  const { code, noted } = await runAs("admin", ["restore", "-"], backupOf(many((id) => ({ email: `${id}@x` }))));
  assertEquals(code, 1);
  assertStringIncludes(noted.join(), "600 items in accounts");
  for (const [token, code] of [["admin", 0], ["app", 1]] as const) {
    assertEquals((await runAs(token, ["get", "--key", '[".check",[]]'])).code, code);
  }
});

systemTest("restore refuses data without room before it closes the machine", async (t) => {
  await using cluster = await startServing(Lenient, undefined, 3);
  const fileWith = (name: string) => backupOf(many((id) => ({ email: `${id}@${name.repeat(100)}` })));
  const limitDisks = (spareWeight: number, ...names: string[]) => {
    for (const name of names) {
      const { node } = cluster.servers.running.get(name)!;
      Object.assign(node.options, { measureSpace: () => ({ resource: "disk", spareWeight }) });
      node.replication.spaceGuard.measure();
      node.membership.heartbeats.renew();
    }
  };
  const nodes = [...cluster.servers.running.values()].map(({ node }) => node);
  const allSee = (isShort: boolean) =>
    cluster.servers.until(
      "all have the reports",
      () => nodes.every(({ replication }) => replication.spaceGuard.lowResourcesFor(100_000).length > 0 === isShort),
    );

  await t.step("the disks count if no majority has room, unless the restore is forced", async () => {
    limitDisks(50_000, "A");
    await cluster.restore(0, fileWith("a"), ...REPLACE, "--dry-run");
    limitDisks(60_000, "B");
    await allSee(true);
    await assertRefused(cluster, fileWith("a"), "node B has disk space for only 60 kB more");
    assertStringIncludes(await cluster.restore(1, fileOf({ plain: "x".repeat(100_000) })), "disk space");
    assertStringIncludes(await cluster.restore(0, fileWith("a"), ...REPLACE, "--dry-run", "--force"), "warning");
    limitDisks(1e9, "A", "B");
    await allSee(false);
  });

  await t.step("the quota counts what is replaced, and cannot be forced", async () => {
    await cluster.run(0, ["quota", "50kB"]);
    await assertRefused(cluster, fileWith("a"), "50000 is the limit");
    await cluster.restore(1, fileWith("a"), ...REPLACE, "--force");
    await cluster.run(0, ["quota", "120kB"]);
    for (const name of ["a", "b"]) await cluster.restore(0, fileWith(name), ...REPLACE);
  });
});
