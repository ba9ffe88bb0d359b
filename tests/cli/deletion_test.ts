import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { Servers } from "../support/servers.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const KEYS = ["app.x", "app/a", "app/sub/b", "app2/c", "prod/a", "prod/b", "test/old"];

async function start() {
  // The command decides what to delete, so two nodes are enough.
  const servers = await startStore("test", false, 2);
  const { kv } = await servers.client();
  const config = ["--config", `${servers.directory}/paxos.json`];
  const run = (line: string, input = "") =>
    paxos(
      [...line.split(" "), ...config],
      new FakeTerminal(new TextEncoder().encode(input)),
    );
  const fill = () => kv.txn(KEYS.map((key) => ({ op: "set", key, value: "1" })));
  /** Returns the created and deleted keys, such as `+a -b`, and undoes that. */
  async function takeChanges(): Promise<string> {
    const found = await kv.list("");
    assert(found.outcome === "value");
    const keys = found.entries.map(({ key }) => key);
    const created = keys.filter((key) => !KEYS.includes(key));
    const deleted = KEYS.filter((key) => !keys.includes(key));
    for (const key of created) await kv.delete(key);
    if (deleted.length > 0) await fill();
    return [...created.map((key) => `+${key}`), ...deleted.map((key) => `-${key}`)].join(" ");
  }
  async function expect(code: number, line: string, input: string, changes: string, note?: string): Promise<void> {
    const dry = await run(`${line} --dry-run`, input);
    const real = await run(line, input);
    assertEquals([real.code, await takeChanges()], [code, changes], `${line}: ${real.noted}`);
    assertEquals([dry.code, dry.noted], [code, real.noted]);
    if (note === undefined) assertEquals(real.noted, []);
    else assertStringIncludes(real.noted.join("\n"), note);
  }
  await fill();
  return {
    kv,
    output: async (line: string) => (await run(line)).printed.join("\n"),
    changes: expect.bind(null, 0),
    refuses: (line: string, input: string, error: string) => expect(2, line, input, "", error),
    async needsForce(line: string, input: string, error: string, deleted: string): Promise<void> {
      await expect(2, line, input, "", error);
      assertEquals((await run(`${line} --force`, input)).code, 0);
      assertEquals((await takeChanges()).replace(/\+\S+ ?/g, ""), deleted);
    },
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}

const valuesOf = (...keys: string[]) => Object.fromEntries(keys.map((key) => [key, "1"]));
const edited = (file: string, fields: object) =>
  JSON.stringify({ ...JSON.parse(file), backup_checksum: undefined, ...fields });
const withKeys = (file: string, ...keys: string[]) => edited(file, { values: valuesOf(...keys) });

/** Returns flat JSON, and the exports of Consul and etcd. */
function foreignFiles(...keys: string[]): string[] {
  return [
    valuesOf(...keys),
    keys.map((key) => ({ key, flags: 0, value: btoa("1") })),
    { header: {}, kvs: keys.map((key) => ({ key: btoa(key), value: btoa("1") })) },
  ].map((json) => JSON.stringify(json));
}

systemTest("--delete needs --force if an export's keys were renamed but its prefix field was not", async () => {
  await using store = await start();
  const { output, changes, refuses, needsForce } = store;
  const saved = await output("kv export prod/");
  const slashless = await output("kv export prod");
  for (const [line, file] of [["kv import - --delete", saved], ["restore - --delete", slashless]] as const) {
    await needsForce(line, edited(file, { values: { "test/a": "2" } }), "--strip-prefix prod/", "-prod/a -prod/b");
    for (const key of ["test/a", "prod-eu/a", "app/a", "a"]) {
      await needsForce(line, withKeys(file, key, "prod/b"), "would remove prod/a", "-prod/a");
    }
    await refuses(line, withKeys(file, "prod-eu/a", "prod-eu/b"), "add --force");
    await refuses(line, edited(file, { prefix: "test/" }), "would remove test/old");
    await refuses(line, file.slice(0, -5), "ends too early");
    await needsForce(line, withKeys(file, "prod/a", "shared/smtp_b"), "would remove prod/b", "-prod/b");
    await needsForce(
      line,
      edited(file, { values: { "prod/a": "1", "shared/b": "2" } }),
      "would remove prod/b",
      "-prod/b",
    );
    await changes(line, withKeys(file), "-prod/a -prod/b");
    await changes(line, edited(file.replaceAll("prod", "test"), {}), "+test/a +test/b -test/old");
  }
  await refuses("restore - --delete --prefix prod/", withKeys(saved, "test/a"), "would remove 2 keys");
  await needsForce("restore - --delete --prefix test/", withKeys(saved, "test/a"), "cannot apply", "-test/old");
  const others = "-app.x -app/a -app/sub/b -app2/c -test/old";
  await changes("restore - --delete", edited(saved, { prefix: undefined }), others);
});

systemTest("restore --delete undoes copied and moved keys without --force if the file is unedited", async () => {
  await using store = await start();
  const { kv, output, changes } = store;
  const backup = await output("backup -");
  const saved = await output("kv export app/");
  const slashless = await output("kv export app");
  await kv.put("app/c", "1");
  await changes("restore - --delete", slashless, "");
  for (const file of [backup, saved, slashless]) {
    await kv.txn([{ op: "delete", key: "app/sub/b" }, { op: "set", key: "app/b", value: "1" }]);
    await changes("restore - --delete", file, "");
  }
});

systemTest("--delete needs --force if the input is empty, and refuses one that has lost text", async () => {
  await using store = await start();
  const line = "kv import - --delete --prefix test/";
  await store.needsForce(`${line} --format paxos`, '{"value": "1", "values": {}}', "has no keys", "-test/old");
  for (const file of ['A="x\nold="#fff"', "A='b'#c'", "A=1\nold", foreignFiles("??ld")[1]!]) {
    await store.refuses(`${line} --force`, file, "error: standard input:");
  }
});

systemTest("a prefix without a slash needs --force to delete outside its folder", async () => {
  await using store = await start();
  const { kv, output, changes, needsForce } = store;
  const line = "restore - --prefix app --delete";
  const advice = "use --prefix app/";
  for (const file of foreignFiles("app/a")) {
    await needsForce(line, file, "would delete or replace 2 keys, such as app.x", "-app.x -app/sub/b -app2/c");
  }
  for (const file of foreignFiles("app/a", "app.x")) await needsForce(line, file, advice, "-app/sub/b -app2/c");
  await changes(line, await output("backup -"), "");
  await kv.txn([{ op: "delete", key: "app.x" }, { op: "delete", key: "app2/c" }]);
  const backup = await output("backup -");
  const saved = await output("kv export app");
  for (const key of ["app.x", "app2/c"]) await kv.put(key, "1");
  await needsForce(line, backup, advice, "-app.x -app2/c");
  await needsForce("kv import - --delete", saved, "use --strip-prefix app/ --prefix app/", "-app.x -app2/c");
});

systemTest("--strip-prefix renames the keys of every format, and moves --delete with them", async () => {
  await using store = await start();
  const { output, changes, refuses, needsForce } = store;
  const copy = (from: string, to = "test/") => `kv import - --strip-prefix ${from} --prefix ${to} --delete`;
  const backup = await output("backup -");
  const saved = await output("kv export app/sub/");
  for (const file of [backup, ...foreignFiles("a", "prod/a", "prod/b", "test/a")]) {
    await changes(copy("prod/"), file, "+test/a +test/b -test/old", "outside prod/");
  }
  await changes(copy("APP_"), "APP_A=1\n", "+test/A -test/old");
  await changes(copy("app/"), saved, "+test/sub/b");
  await needsForce(copy("none/"), await output("kv export none/"), "no keys in none/", "-test/old");
  await changes("restore - --strip-prefix app/ --prefix app/sub/ --delete", backup, "+sub/b");
  await needsForce(copy("app/sub/", "app/"), saved, "without --delete, and then", "-app/a -app/sub/b");
  await refuses(copy("app/", "app/sub/"), await output("kv export app/"), "overlap app/sub/");
  await refuses(copy("typo/"), backup, "check --strip-prefix");
  await refuses(copy("prod"), backup, "--strip-prefix prod/");
  await refuses(copy(""), backup, "is empty");
  await refuses("restore - --strip-prefix prod/ --prefix test/", backup, "use paxos kv import");
  for (const command of ["kv import", "restore"]) {
    await changes(`${command} - --strip-prefix x/`, foreignFiles("x/", "x/a")[1]!, "+a", "x/ is left out");
    await refuses(`${command} - --strip-prefix prod/ --delete`, backup, "--prefix");
  }
});

systemTest("an edited export is refused even with --force, until the line with its checksum is deleted", async () => {
  await using store = await start();
  const file = (await store.output("kv export prod/")).replace("prod/b", "prod/c");
  for (const command of ["restore", "kv import"]) {
    await store.refuses(`${command} - --delete --force`, file, 'delete the line with "backup_checksum"');
    await store.changes(`${command} -`, file.replace(/.*backup_checksum.*\n/, ""), "+prod/c");
  }
});

systemTest("--delete needs --force for a deletion that looks like a mistake, also in a script", async () => {
  await using store = await start();
  const backup = await store.output("backup -");
  const saved = await store.output("kv export prod/");
  const cases = [
    ["restore - --prefix app", withKeys(backup, "app.x", "app/a", "app/sub/b"), "use --prefix app/", "-app2/c"],
    ["restore -", withKeys(saved, "prod/a", "app.x"), "but has app.x", "-prod/b"],
    ["kv import - --prefix test/", await store.output("kv export old"), "has no keys in old", "-test/old"],
  ] as const;
  for (const [line, file, note, deleted] of cases) await store.needsForce(`${line} --delete`, file, note, deleted);
  await store.changes("restore - --delete", withKeys(saved, "prod/a"), "-prod/b");
  await store.changes(
    "restore - --delete",
    withKeys(backup, "app/a", "app/sub/b"),
    "-app.x -app2/c -prod/a -prod/b -test/old",
  );
});

systemTest("a prefix without a slash needs --force to replace a value outside its folder", async () => {
  await using store = await start();
  const file = edited(await store.output("kv export app"), {
    values: { ...valuesOf(...KEYS.slice(0, 3)), "app2/c": "2" },
  });
  await store.refuses("restore - --delete --overwrite", file, "would delete or replace app2/c");
});

systemTest("restoring another cluster's backup needs --force only if it would empty a prefix", async () => {
  await using store = await start();
  const backup = withKeys(await store.output("backup -"), "app/a", "prod/a");
  const line = "restore - --overwrite --delete --prefix";
  for (const origin of [{ cluster: "staging", cluster_id: undefined }, { cluster_id: "other" }]) {
    const foreign = edited(backup, origin);
    await store.needsForce(`${line} test/`, foreign, "from another cluster", "-test/old");
    await store.changes(`${line} prod/`, foreign, "-prod/b");
    await store.changes(`${line} unused/`, foreign, "", "no key");
  }
  for (const own of [backup, edited(backup, { cluster_id: undefined })]) {
    await store.changes(`${line} test/`, own, "-test/old", "no key");
  }
});

systemTest("a backup from before a recovery empties a prefix without --force", async () => {
  await using old = await start();
  await using servers = new Servers("renamed");
  const { cluster, nodes, directory: stateDir } = servers;
  const file = `${stateDir}/values.json`;
  const config = `${stateDir}/paxos.json`;
  Deno.writeTextFileSync(file, await old.output("backup -"));
  Deno.writeTextFileSync(config, JSON.stringify({ cluster, nodes, stateDir, join: true }));
  assertEquals((await paxos(["recover", "A", "--from", file, "--config", config])).code, 0);
  await servers.start("A", { join: true });
  const { kv } = await servers.client();
  assertEquals((await kv.put("new/a", "1")).outcome, "chosen");
  const { code } = await paxos(["restore", file, "--prefix", "new/", "--delete", "--config", config]);
  assertEquals([code, Object(await kv.list("new/")).entries], [0, []]);
});

systemTest("importing under another prefix omits an elect job's record, which could make it skip a run", async () => {
  await using store = await start();
  const values = { "prod/a": "1", "prod/job": "over 10 h 2026-01-31T03:00:00Z 5f3a91c2" };
  const line = "kv import - --prefix test/";
  const file = edited(await store.output("kv export prod/"), { values });
  await store.changes(`${line} --strip-prefix prod/`, file, "+test/a", "prod/job is left out");
  for (const note of ["prod/job is left out", "add --strip-prefix prod/"]) {
    await store.changes(line, file, "+test/prod/a", note);
  }
  await store.refuses("kv import - --delete", "A=1", "such as --prefix app/");
});
