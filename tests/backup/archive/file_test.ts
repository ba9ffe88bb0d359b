// What may happen to the file of an archive.
import { DatabaseSync } from "node:sqlite";
import { gzipSync } from "node:zlib";
import { ArchiveWriter } from "../../../src/backup/archive/writer.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { ConfigurationError, ReportedError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { paxos } from "../../cli/fake_terminal.ts";
import { systemTest } from "../../permissions.ts";
import { itemsOf, SampleArchive } from "./sample.ts";

function execute(path: string, sql: string): void {
  const database = new DatabaseSync(path);
  database.exec(sql);
  database.close();
}

async function assertFails(args: string[], code: number, error: string): Promise<void> {
  const found = await paxos(args);
  assertStringIncludes(found.noted.join("\n"), error, args.join(" "));
  assertEquals(found.code, code, args.join(" "));
}

systemTest("an archive is private, and has one writer, also through a link", () => {
  using archive = new SampleArchive();
  archive.list({ k: "secret" });
  for (const suffix of ["", "-wal", "-shm"]) assertEquals(Deno.statSync(archive.path + suffix).mode! & 0o777, 0o600);
  const empty = `${archive.directory.path}/empty.db`;
  Deno.writeTextFileSync(empty, "", { mode: 0o644 });
  new ArchiveWriter(empty, () => {})[Symbol.dispose]();
  assertEquals(Deno.statSync(empty).mode! & 0o777, 0o600);
  const link = `${archive.directory.path}/link.db`;
  Deno.symlinkSync(archive.path, link);
  for (const path of [archive.path, link]) {
    assertThrows(() => new ArchiveWriter(path, () => {}), ReportedError, "Another process is writing");
  }
  archive.write({ k: "goes on" });
  assertEquals(archive.read(), itemsOf({ k: "goes on" }));
});

systemTest("an open SQLite reader does not block the archive's writer, and keeps seeing its own snapshot", () => {
  using archive = new SampleArchive();
  archive.list({ k: "1" });
  const reader = new DatabaseSync(archive.path);
  const count = () => reader.prepare("SELECT count(*) AS n FROM _versions").get()!.n;
  reader.exec("BEGIN");
  assertEquals(count(), 1);
  archive.write({ k: "2" });
  archive.writer[Symbol.dispose]();
  archive.writer = archive.open();
  archive.write({ k: "3" });
  assertEquals([count(), archive.read()], [1, itemsOf({ k: "3" })]);
  reader.close();
});

systemTest("a copy of the archive's main file has the last commit, and the writer stops if the file is moved", () => {
  using archive = new SampleArchive();
  archive.list({ k: "1" });
  archive.write({ k: "2" });
  using copy = new SampleArchive();
  copy.writer[Symbol.dispose]();
  Deno.copyFileSync(archive.path, copy.path);
  assertEquals(copy.read(), itemsOf({ k: "2" }));
  Deno.renameSync(archive.path, `${archive.path}.1`);
  assertThrows(() => archive.write({ k: "3" }), ReportedError, "was moved, deleted or replaced");
});

systemTest("a foreign file or a newer format is refused, and stays unchanged", async () => {
  using archive = new SampleArchive();
  archive.list({ k: "1" });
  archive.writer[Symbol.dispose]();
  const { path, directory: { path: folder } } = archive;
  execute(path, "PRAGMA user_version = 2");
  execute(`${folder}/app.db`, "CREATE TABLE users (name)");
  Deno.writeTextFileSync(`${folder}/values.json`, "{}");
  const errors = { "archive.db": "format 2", "app.db": "no archive", "values.json": "archive" };
  for (const [name, error] of Object.entries(errors)) {
    const file = `${folder}/${name}`;
    const before = Deno.readFileSync(file);
    assertThrows(() => new ArchiveWriter(file, () => {}), ConfigurationError, error);
    await assertFails(["verify", file, "--at", "latest"], 2, error);
    await assertFails(["restore", file, "--at", "latest"], 2, error);
    await assertFails(["kv", "history", "k", "--from", file], 2, error);
    assertEquals(Deno.readFileSync(file), before);
  }
  await assertFails(["backup", path], 2, "is not replaced");
  await assertFails(["kv", "export", "--output", path], 2, "is not replaced");
  await assertFails(["kv", "import", path], 2, "pass the name of its file to paxos restore");
  await assertFails(["restore", `${folder}/typo.db`, "--at", "latest"], 2, "ENOENT");
  Deno.writeFileSync(`${path}.gz`, gzipSync(Deno.readFileSync(path)));
  await assertFails(["restore", `${path}.gz`], 2, "unpack it");
});

systemTest("a damaged archive gives an error or the right values, and verify finds a changed old version", async () => {
  using archive = new SampleArchive();
  const values = Object.fromEntries(Array.from({ length: 100 }, (_, n) => [`_machine/c/${n}`, `"value ${n}"`]));
  archive.list({ ...values, k: "an old version" });
  archive.write({ k: null });
  archive.writer[Symbol.dispose]();
  const whole = Deno.readFileSync(archive.path);
  const text = new TextDecoder("latin1").decode(whole);
  const used = whole.keys().filter((at) => whole[at] !== 0).toArray();
  const random = new Random(1);
  let errors = 0;
  for (let round = 0; round < 150; round++) {
    const at = random.pick(used);
    Deno.writeFileSync(
      archive.path,
      round % 10 ? whole.with(at, whole[at]! ^ 1 << random.below(8)) : whole.slice(0, at),
    );
    try {
      assertEquals(archive.read("latest"), itemsOf(values), `byte ${at}`);
    } catch (error) {
      assert(error instanceof ConfigurationError, `byte ${at}: ${error}`);
      errors++;
    }
  }
  assert(errors > 20);
  Deno.writeFileSync(archive.path, whole.with(text.indexOf("an old version"), 65));
  await assertFails(["verify", archive.path], 1, "a version of revision 10 does not match its checksum");
  await assertFails(["kv", "history", "k", "--from", archive.path], 2, "does not match its checksum");
  assertEquals(archive.read(), itemsOf(values));
  const [[root]] = archive.query("SELECT rootpage FROM sqlite_master WHERE name = '_log_by_name'") as [[number]];
  Deno.writeFileSync(archive.path, whole.slice().fill(0xff, (root - 1) * 4096, root * 4096));
  await assertFails(["kv", "history", "k", "--from", archive.path], 2, "malformed");
  archive.writer = archive.open();
  assertThrows(() => archive.write({ k: "more" }), ReportedError, "malformed");
  archive.writer[Symbol.dispose]();
  Deno.writeFileSync(archive.path, whole.slice().fill(0, 0, 100));
  await assertFails(["restore", archive.path], 2, "so it is damaged");
});
