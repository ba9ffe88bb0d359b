// `restore --collection` puts back items or fields, and keeps the later writes.
import { Reverter } from "../../src/backup/collection_restore.ts";
import { collection, machine } from "../../src/machine/machine.ts";
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { follow } from "./archive_follower.ts";
import { fileOf, start } from "./backup_cluster.ts";

type Org = { email?: string; tax?: number | string; note?: string };

function validate(value: unknown) {
  const { unknown: _, ...org } = value as Org & { unknown?: unknown };
  return typeof org.tax === "string" ? { issues: [{ message: "the tax is no number" }] } : { value: org };
}

const Billing = machine({
  name: "billing",
  collections: {
    orgs: collection<string, Org>({ value: { "~standard": { version: 1, validate } } })
      .index("byEmail", ({ email }) => email === undefined ? undefined : [email], { unique: true }),
    other: collection<string, number>(),
  },
  commands: {
    set({ orgs }, items: Record<string, Org | null>) {
      for (const [id, org] of Object.entries(items)) org === null ? orgs.delete(id) : orgs.set(id, org);
    },
    count: ({ other }) => other.set("n", (other.get("n") ?? 0) + 1),
  },
  queries: { all: ({ orgs, other }) => ({ ...Object.fromEntries(orgs.scan()), ...Object.fromEntries(other.scan()) }) },
});

async function billing() {
  const cluster = await start(Billing, undefined, 2);
  const connection = cluster.client.connect(Billing);
  return {
    ...cluster,
    set: (items: Record<string, Org | null>) => connection.do("set", items),
    count: () => connection.do("count"),
    all: (): Promise<unknown> => connection.ask("all"),
    undo: (code: number, file: string, ...flags: string[]) =>
      cluster.restore(code, file, "--collection", "orgs", ...flags),
  };
}

systemTest("restore --fields puts back those fields, and keeps all other writes", async () => {
  await using app = await billing();
  await app.set({ a: { tax: 19, note: "x" }, b: { note: "x" }, gone: { tax: 1 }, same: { tax: 5 } });
  const file = await app.backup();
  await app.set({ a: { tax: 0, note: "later" }, b: { note: "x", tax: 0 }, gone: null, new: { tax: 0 } });
  await app.count();
  const before = await app.all();
  const shown = await app.undo(0, file, "--fields", "tax", "--dry-run");
  assertStringIncludes(
    shown,
    "would replace _machine/orgs/a: tax 0 -> 19\nwould replace _machine/orgs/b: tax 0 -> (none)\n" +
      "would keep _machine/orgs/gone\nwould keep _machine/orgs/new",
  );
  assertEquals(await app.all(), before);
  const counts = JSON.parse((await app.undo(0, file, "--fields", "tax", "--json")).split("\n")[0]!);
  assertEquals([counts.complete, counts.replaced_count, counts.unchanged_count, counts.skipped_count], [true, 2, 1, 2]);
  assertEquals(await app.all(), {
    a: { tax: 19, note: "later" },
    b: { note: "x" },
    new: { tax: 0 },
    same: { tax: 5 },
    n: 1,
  });
  assertStringIncludes(await app.undo(0, file, "--fields", "tax"), "wrote 0 keys");
});

systemTest("restore --collection replaces items only with --overwrite, and deletes only with --delete", async () => {
  await using app = await billing();
  await app.set({ a: { tax: 19 }, gone: { tax: 1 } });
  const file = await app.backup();
  await app.set({ a: { tax: 0 }, gone: null, new: {} });
  await app.count();
  assertStringIncludes(await app.undo(1, file), "add --overwrite");
  assertEquals(await app.all(), { a: { tax: 0 }, gone: { tax: 1 }, new: {}, n: 1 });
  await app.undo(0, file, "--overwrite");
  assertEquals(await app.all(), { a: { tax: 19 }, gone: { tax: 1 }, new: {}, n: 1 });
  await app.undo(0, file, "--delete");
  assertEquals(await app.all(), { a: { tax: 19 }, gone: { tax: 1 }, n: 1 });
});

systemTest("restore --until and --wrong keep the later writes of the same field", async () => {
  await using app = await billing();
  const path = `${app.servers.directory}/archive.db`;
  await using follower = follow(await app.servers.client(), path);
  await follower.caughtUp();
  await app.set({ a: { tax: 19 }, fixed: { tax: 19 }, moved: { tax: 19 }, exempt: { tax: 19 }, valid: { tax: 19 } });
  const release = `r${await follower.caughtUp()}`;
  await app.set({ moved: { tax: 7 }, valid: { tax: 8 }, new: { tax: 3 } });
  await app.set({ a: { tax: 0 }, fixed: { tax: 0 }, moved: { tax: 0 }, new: { tax: 0 } });
  const fix = `r${await follower.caughtUp()}`;
  await app.set({ fixed: { tax: 20 }, exempt: { tax: 0 } });
  await follower.caughtUp();
  const undo = (code: number, ...flags: string[]) =>
    app.run(code, ["restore", path, "--collection", "orgs", "--fields", "tax", ...flags]);
  const planned = async (...flags: string[]) =>
    Array.from(
      (await undo(0, "--at", release, "--dry-run", ...flags)).matchAll(/replace _machine\/orgs\/(.*)/g),
      ([, line]) => line,
    );
  assertEquals(await planned("--until", fix), ["a: tax 0 -> 19", "moved: tax 0 -> 19", "valid: tax 8 -> 19"]);
  assertEquals(await planned("--wrong", "0"), [
    "a: tax 0 -> 19",
    "exempt: tax 0 -> 19",
    "moved: tax 0 -> 7",
    "new: tax 0 -> 3",
  ]);
  assertStringIncludes(await undo(2, "--at", fix, "--until", release), "--until is before");
  assertMatch(await undo(2, "--at", release, "--until", "2100-01-01 00:00Z"), /nearest point: --until \d/);
  await undo(0, "--at", release, "--until", fix, "--wrong", "0");
  const taxes = Object.entries({ a: 19, exempt: 0, fixed: 20, moved: 7, new: 3, valid: 8 });
  assertEquals(await app.all(), Object.fromEntries(taxes.map(([id, tax]) => [id, { tax }])));
});

systemTest("restore --until keeps what has changed again, even back to the mistaken value", async () => {
  await using app = await billing();
  const path = `${app.servers.directory}/archive.db`;
  await using follower = follow(await app.servers.client(), path);
  await follower.caughtUp();
  const all = (org: Org) => ({ back: org, noted: org, recreated: org, rewritten: org });
  await app.set(all({ tax: 19 }));
  const release = `r${await follower.caughtUp()}`;
  await app.set(all({ tax: 0 }));
  const fix = `r${await follower.caughtUp()}`;
  await app.set({ back: { tax: 7 }, noted: { tax: 0, note: "x" }, recreated: null });
  await app.set(all({ tax: 0 }));
  await follower.caughtUp();
  const planned = async (...flags: string[]) => {
    const undo = ["restore", path, "--collection", "orgs", "--at", release, "--until", fix, "--dry-run", ...flags];
    return Array.from((await app.run(0, undo)).matchAll(/replace _machine\/orgs\/(\w+)/g), ([, id]) => id);
  };
  assertEquals(await planned("--fields", "tax"), ["noted", "rewritten"]);
  assertEquals(await planned("--overwrite"), ["rewritten"]);
});

systemTest("restore --fields keeps an item that has taken the key of a deleted one", async () => {
  await using app = await billing();
  const path = `${app.servers.directory}/archive.db`;
  await using follower = follow(await app.servers.client(), path);
  await follower.caughtUp();
  await app.set({ a: { tax: 19 }, reused: { tax: 19 } });
  const release = `r${await follower.caughtUp()}`;
  await app.set({ a: { tax: 0 }, reused: null });
  await app.set({ reused: { tax: 0 } });
  await follower.caughtUp();
  for (const flags of [["--wrong", "0"], []]) {
    await app.run(0, ["restore", path, "--collection", "orgs", "--fields", "tax", "--at", release, ...flags]);
    assertEquals(await app.all(), { a: { tax: 19 }, reused: { tax: 0 } });
  }
});

systemTest("restore --wrong and --until wait for an archive that is behind, and --at is required", async () => {
  await using app = await billing();
  const path = `${app.servers.directory}/archive.db`;
  await app.set({ a: { tax: 19 } });
  let release: string;
  {
    await using follower = follow(await app.servers.client(), path);
    release = `r${await follower.caughtUp()}`;
  }
  for (const tax of [7, 0]) await app.set({ a: { tax } });
  const undo = (code: number, ...flags: string[]) =>
    app.run(code, ["restore", path, "--collection", "orgs", "--fields", "tax", ...flags]);
  assertStringIncludes(await undo(2), "needs --at");
  for (const flags of [["--wrong", "0"], ["--until", "latest"]]) {
    assertStringIncludes(await undo(2, "--at", release, "--timeout", "1", ...flags), "Start its follower");
  }
  assertStringIncludes(await undo(0, "--at", release, "--wrong", "0", "--force", "--dry-run"), "tax 0 -> 19");
  await using _follower = follow(await app.servers.client(), path);
  await undo(0, "--at", release, "--wrong", "0");
  assertEquals(await app.all(), { a: { tax: 7 } });
});

systemTest(
  "restore --collection skips the items that break a schema or a unique index, and restores the rest",
  async () => {
    await using app = await billing();
    await app.set({ a: {}, b: {}, c: {}, d: {}, e: {}, f: {}, owner: { email: "taken" } });
    const items = {
      a: { email: "same" },
      b: { email: "same" },
      c: { tax: "19" },
      d: { email: "taken" },
      e: { tax: 1 },
      f: { unknown: 1 },
    };
    const rows = Object.entries(items).map(([id, item]) => [`_machine/orgs/${id}`, JSON.stringify(item)]);
    const file = fileOf({ "_machine/": '{"name":"billing","version":1}', ...Object.fromEntries(rows) });
    const said = await app.undo(1, file, "--fields", "email,tax,unknown");
    assertMatch(
      said,
      /b was not restored: .*unique index.*\n.*c was not restored: .*no number.*\n.*d was not restored/,
    );
    assertMatch(said, /f was not restored: .*unknown is not in the schema/);
    assertEquals(await app.all(), { a: items.a, b: {}, c: {}, d: {}, e: items.e, f: {}, owner: { email: "taken" } });
  },
);

systemTest(
  "the nodes merge a field into the present item, and keep one that has changed since it was compared",
  async () => {
    await using app = await billing();
    await app.set({ a: { tax: 0, note: "later" }, b: { tax: 7 }, c: { tax: 7 } });
    const events: string[] = [];
    const listen = (event: string) => ({ key }: { key: string }) => void events.push(`${event} ${key.at(-1)}`);
    const send = async (version: number) => {
      const listener = { reverted: listen("reverted"), kept: listen("kept"), refused: listen("refused") };
      const reverter = new Reverter(app.client, JSON.stringify({ name: "billing", version }), {}, listener);
      for (const id of "abcd") {
        const item = { key: `_machine/orgs/${id}`, from: '{"tax":0}', to: '{"tax":19}' };
        await reverter.add(id === "c" ? item : { ...item, fields: ["tax"] }, null);
      }
      await reverter.flush();
    };
    await assertRejects(() => send(2), Error, "a migration or another restore");
    await send(1);
    assertEquals(events, ["reverted a", "kept b", "kept c", "kept d"]);
    assertEquals(await app.all(), { a: { tax: 19, note: "later" }, b: { tax: 7 }, c: { tax: 7 } });
  },
);

systemTest("restore --collection refuses mistaken names, options and files, and writes nothing", async () => {
  await using app = await billing();
  await app.set({ a: { tax: 19 } });
  const file = await app.backup();
  await app.set({ a: { tax: 0 } });
  const saved = (name: string, version: number) =>
    fileOf({ "_machine/": JSON.stringify({ name, version }), "_machine/orgs/a": '{"tax":1900}' });
  const mistakes: [string, string, ...string[]][] = [
    ["has the field Tax", file, "--fields", "Tax"],
    ["empty name", file, "--fields", ""],
    ["--wrong needs", file, "--fields", "tax", "--wrong", "zero"],
    ["--wrong needs", file, "--wrong", "0"],
    ["only one of", file, "--fields", "tax", "--delete"],
    ["only one of", file, "--prefix", "a"],
    ["not an archive", file, "--until", "latest"],
    ["does not hold the machine billing", saved("shop", 1), "--overwrite"],
    ["does not hold the machine billing", fileOf({}), "--delete"],
    ["converts nothing", saved("billing", 2), "--fields", "tax"],
  ];
  for (const [text, input, ...flags] of mistakes) assertStringIncludes(await app.undo(2, input, ...flags), text);
  assertStringIncludes(await app.restore(2, file, "--collection", "org", "--overwrite"), "items of org.");
  assertStringIncludes(await app.restore(2, file, "--collection", "", "--overwrite"), "no name of a collection");
  assertStringIncludes(await app.restore(2, file, "--fields", "tax", "--overwrite"), "--fields needs --collection");
  assertEquals(await app.all(), { a: { tax: 0 } });
  await app.undo(0, saved("billing", 2), "--fields", "tax", "--force");
  assertEquals(await app.all(), { a: { tax: 1900 } });
});
