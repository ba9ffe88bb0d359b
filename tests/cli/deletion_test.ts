import { assert, assertEquals, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { startStore } from "../support/store.ts";
import { FakeTerminal, paxos } from "./fake_terminal.ts";

const KEYS = ["app.x", "app/a", "app/sub/b", "app2/c", "prod/a", "prod/b", "test/old"];

async function start() {
  const servers = await startStore();
  const { kv } = await servers.client();
  const config = ["--config", `${servers.directory}/paxos.json`];
  const run = (line: string, input = "") =>
    paxos([...line.split(" "), ...config], new FakeTerminal(new TextEncoder().encode(input)));
  const fill = () => kv.txn(KEYS.map((key) => ({ op: "set", key, value: "1" })));
  /** Returns the created and deleted keys, such as `+a -b`, and undoes that. */
  async function takeChanges(): Promise<string> {
    const found = await kv.list("");
    assert(found.outcome === "value");
    const keys = found.entries.map(({ key }) => key);
    const [created, deleted] = [keys.filter((key) => !KEYS.includes(key)), KEYS.filter((key) => !keys.includes(key))];
    for (const key of created) await kv.delete(key);
    if (deleted.length > 0) await fill();
    return [...created.map((key) => `+${key}`), ...deleted.map((key) => `-${key}`)].join(" ");
  }
  async function expect(code: number, line: string, input: string, changes: string, note?: string): Promise<void> {
    const [dry, real] = [await run(`${line} --dry-run`, input), await run(line, input)];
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
    [Symbol.asyncDispose]: () => servers[Symbol.asyncDispose](),
  };
}

const valuesOf = (...keys: string[]) => Object.fromEntries(keys.map((key) => [key, "1"]));
const edited = (file: string, fields: object) => JSON.stringify({ ...JSON.parse(file), ...fields });
const withKeys = (file: string, ...keys: string[]) => edited(file, { values: valuesOf(...keys) });
const withoutChecksum = (file: string) => edited(file, { backup_checksum: undefined });

/** Returns flat JSON, and the exports of Consul and etcd. */
function foreignFiles(...keys: string[]): string[] {
  return [
    valuesOf(...keys),
    keys.map((key) => ({ key, flags: 0, value: btoa("1") })),
    { header: {}, kvs: keys.map((key) => ({ key: btoa(key), value: btoa("1") })) },
  ].map((json) => JSON.stringify(json));
}

systemTest("--delete spares the originals of an edited export, and accepts consistent edits", async () => {
  await using store = await start();
  const { output, changes, refuses } = store;
  const [saved, slashless] = [await output("kv export prod/"), await output("kv export prod")];
  for (const line of ["kv import - --delete", "restore - --delete"]) {
    for (const file of [saved, withoutChecksum(slashless)]) {
      await refuses(line, withKeys(file, "test/a", "test/b"), "--strip-prefix prod/");
      await refuses(line, withKeys(file, "test/a", "prod/b"), "would remove prod/a");
      await refuses(line, edited(file, { prefix: "test/" }), "would remove test/old");
      await changes(line, withKeys(file, "prod/a", "extra"), "+extra -prod/b", "applies only to prod");
    }
    await refuses(line, withKeys(slashless, "prod2/a", "prod2/b"), "under other names");
    await refuses(line, withKeys(saved), "has no keys");
    await refuses(line, saved.slice(0, -5), "ends too early");
    await changes(line, withoutChecksum(withKeys(saved)), "-prod/a -prod/b");
    await changes(line, saved.replaceAll("prod/", "test/"), "+test/a +test/b -test/old", "checksum");
    await changes(line, edited(saved, { prefix: "unused/" }), "", "applies only to unused/");
  }
  await refuses("restore - --delete --prefix prod/", withKeys(saved, "test/a"), "would remove 2 keys");
  await refuses("restore - --delete --prefix test/", withKeys(saved, "test/a", "prod/b"), "cannot apply to test/");
  await changes("restore - --delete --prefix test/", withKeys(saved, "test/a"), "+test/a -test/old", "checksum");
  await changes("restore - --delete --prefix prod/", withKeys(saved, "test/a", "prod/b"), "-prod/a", "checksum");

  const bare = edited(saved, { prefix: undefined });
  await refuses("restore - --delete", bare, 'lost its "prefix"');
  await refuses("restore - --delete --prefix app/", bare, 'lost its "prefix"');
  const others = "-app.x -app/a -app/sub/b -app2/c -test/old";
  await changes("restore - --delete", withoutChecksum(bare), others, "add --prefix prod/");
  await refuses("kv import - --delete --prefix app/ --format paxos", '{"value": "1", "values": {}}', "has no keys");
});

systemTest("a prefix without a slash deletes in other folders only if the file may cover them, and warns", async () => {
  await using store = await start();
  const { kv, output, changes, refuses } = store;
  const [line, advice] = ["restore - --prefix app --delete", "--prefix app/ --delete"];
  for (const file of foreignFiles("app/a")) await refuses(line, file, "would remove app2/c");
  for (const file of foreignFiles("app/a", "app.x")) await changes(line, file, "-app/sub/b -app2/c", advice);
  await changes(line, await output("backup -"), "");
  await kv.txn([{ op: "delete", key: "app.x" }, { op: "delete", key: "app2/c" }]);
  const [backup, saved] = [await output("backup -"), await output("kv export app")];
  await kv.put("app2/c", "1");
  await changes(line, backup, "-app.x -app2/c", advice);
  await changes("kv import - --delete", saved, "-app.x -app2/c", advice);
});

systemTest("--strip-prefix renames the keys of every format, and moves --delete with them", async () => {
  await using store = await start();
  const { output, changes, refuses } = store;
  const copy = (from: string, to = "test/") => `kv import - --strip-prefix ${from} --prefix ${to} --delete`;
  const [backup, saved] = [await output("backup -"), await output("kv export app/sub/")];
  for (const file of [backup, ...foreignFiles("a", "prod/a", "prod/b", "test/a")]) {
    await changes(copy("prod/"), file, "+test/a +test/b -test/old", "outside prod/");
  }
  await changes(copy("APP_"), "APP_A=1\n", "+test/A -test/old");
  await changes(copy("app/"), saved, "+test/sub/b");
  await changes(copy("none/"), await output("kv export none/"), "-test/old");
  await changes("restore - --strip-prefix app/ --prefix app/sub/ --delete", backup, "+sub/b");
  await refuses(copy("app/sub/", "app/"), saved, "the originals in app/sub/");
  await refuses(copy("typo/"), backup, "check --strip-prefix");
  await refuses(copy("prod"), backup, "--strip-prefix prod/");
  await refuses(copy(""), backup, "is empty");
  await refuses("restore - --strip-prefix prod/ --prefix test/", backup, "use paxos kv import");
  for (const command of ["kv import", "restore"]) {
    await changes(`${command} - --strip-prefix x/`, foreignFiles("x/", "x/a")[1]!, "+a", "x/ is left out");
    await refuses(`${command} - --strip-prefix prod/ --delete`, backup, "--prefix");
  }
});
