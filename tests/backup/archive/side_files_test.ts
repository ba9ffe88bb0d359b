// An archive is an ordinary file: after a stop or a crash, for other users, and when a copy is put back.
import { Buffer } from "node:buffer";
import { DatabaseSync } from "node:sqlite";
import { fileURLToPath } from "node:url";
import { ArchiveInUse } from "../../../src/backup/archive/followed_file.ts";
import { Random } from "../../../src/machine/define/random.ts";
import { ConfigurationError, ReportedError } from "../../../src/system/platform/errors.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { itemsOf, SampleArchive } from "./sample.ts";
import { NOBODY } from "./unprivileged.ts";

/** The contents of an archive's files, by their suffix. */
type Files = Record<string, Uint8Array>;

function filesOf({ directory }: SampleArchive): Files {
  const names = Array.from(Deno.readDirSync(directory.path), ({ name }) => name).sort();
  const read = (name: string) => Deno.readFileSync(`${directory.path}/${name}`);
  return Object.fromEntries(names.map((name) => [name.slice("archive.db".length), read(name)]));
}

/** Returns an archive without a writer that has these files. */
function archiveWith(files: Files): SampleArchive {
  const archive = new SampleArchive();
  archive.writer[Symbol.dispose]();
  for (const [suffix, bytes] of Object.entries(files)) Deno.writeFileSync(archive.path + suffix, bytes);
  return archive;
}

function beginQuery(path: string): Disposable {
  const database = new DatabaseSync(path, { readOnly: true });
  database.exec("BEGIN; SELECT * FROM _status");
  return { [Symbol.dispose]: () => database.close() };
}

/** Returns the files after each way in which a follower can end. `k` is then "last", and was "first" in the copies. */
function endings() {
  using archive = new SampleArchive();
  archive.list({ k: "first" });
  const plainCopy = filesOf(archive)[""]!;
  const database = new DatabaseSync(archive.path, { readOnly: true });
  database.exec(`VACUUM INTO '${archive.path}.copy'`);
  database.close();
  const vacuumedCopy = Deno.readFileSync(`${archive.path}.copy`);
  Deno.removeSync(`${archive.path}.copy`);
  archive.write({ k: "second" });
  const query = beginQuery(archive.path);
  archive.write({ k: "third" });
  archive.write({ k: "last" });
  const beforeCheckpoint = filesOf(archive);
  query[Symbol.dispose]();
  const other = new DatabaseSync(archive.path);
  other.exec("PRAGMA wal_checkpoint");
  other.close();
  const afterCheckpoint = filesOf(archive);
  archive.write();
  const betweenCommits = filesOf(archive);
  archive.writer[Symbol.dispose]();
  assert(beforeCheckpoint["-wal"]!.length > 0 && afterCheckpoint["-wal"]!.length > 0);
  const crashes = { beforeCheckpoint, afterCheckpoint, betweenCommits, unmarked: unmarked(betweenCommits) };
  return { crashes, stopped: filesOf(archive), copies: { plainCopy, vacuumedCopy } };
}

/** Returns the files as release 0.9 leaves them, with the last version only in the WAL. */
function unmarked(files: Files): Files {
  using archive = archiveWith(files);
  const database = new DatabaseSync(archive.path);
  database.exec(`
    DROP TABLE _wal; UPDATE _log SET value = 'lost' WHERE value = 'last'; PRAGMA wal_checkpoint(TRUNCATE);
    UPDATE _log SET value = 'last' WHERE value = 'lost'`);
  const left = filesOf(archive);
  database.close();
  return left;
}

function outputOf(command: string, options: Deno.CommandOptions): string {
  const { success, stdout, stderr } = new Deno.Command(command, options).outputSync();
  assert(success, new TextDecoder().decode(stderr));
  return new TextDecoder().decode(stdout);
}

function runUnprivileged(action: "read" | "follow", { path }: SampleArchive): unknown {
  const [script, map] = ["./unprivileged.ts", "../../../src/npm_import_map.json"]
    .map((name) => fileURLToPath(import.meta.resolve(name)));
  return JSON.parse(outputOf(Deno.execPath(), { args: ["run", "-A", `--import-map=${map}`, script!, action, path] }));
}

/** Takes the right to write the archive's files from everybody, and sets the directory's mode. */
function protect(archive: SampleArchive, directoryMode: number): Disposable {
  for (const suffix of Object.keys(filesOf(archive))) Deno.chmodSync(archive.path + suffix, 0o444);
  Deno.chmodSync(archive.directory.path, directoryMode);
  return { [Symbol.dispose]: () => Deno.chmodSync(archive.directory.path, 0o700) };
}

const LAST = itemsOf({ k: "last" });

systemTest("an archive is read whole without the right to write, and no file is left or changed", () => {
  const { crashes, stopped } = endings();
  assertEquals(Object.keys(stopped), [""]);
  const withoutShm = ({ "-shm": _, ...files }: Files) => files;
  const mainOnly = { "": crashes.betweenCommits[""]! };
  const cases: [Files, number][] = [
    ...[stopped, mainOnly, crashes.beforeCheckpoint].map((files): [Files, number] => [files, 0o555]),
    [withoutShm(crashes.unmarked), 0o555],
    [withoutShm(crashes.beforeCheckpoint), 0o777],
  ];
  for (const [files, directoryMode] of cases) {
    using archive = archiveWith(files);
    using _protection = protect(archive, directoryMode);
    assertEquals(runUnprivileged("read", archive), LAST);
    assertEquals(filesOf(archive), files);
  }
});

systemTest("sqlite3 reads an archive in a read-only directory, after a stop and after a crash", () => {
  const { crashes, stopped } = endings();
  for (const [name, files] of Object.entries({ stopped, ...crashes })) {
    using archive = archiveWith(files);
    using _protection = protect(archive, 0o555);
    const args = ["-readonly", "-init", "/dev/null", archive.path, "SELECT value FROM _items"];
    assertEquals(outputOf("sqlite3", { args, ...Deno.uid() === 0 && { uid: NOBODY, gid: NOBODY } }), "last\n", name);
  }
}, { needs: ["sqlite3"] });

systemTest("a follower continues after any crash with every commit, and then leaves one file", () => {
  for (const [name, files] of Object.entries(endings().crashes)) {
    using archive = archiveWith(files);
    assertEquals(archive.read(), LAST, name);
    archive.open()[Symbol.dispose]();
    assertEquals([archive.read(), Object.keys(filesOf(archive))], [LAST, [""]], name);
  }
});

systemTest("a copy that is put back after a crash is read and followed as it is", () => {
  const { crashes, copies } = endings();
  for (const [crash, files] of Object.entries(crashes)) {
    for (const [copy, bytes] of Object.entries(copies)) {
      if (crash === "unmarked" && copy === "plainCopy") continue;
      using archive = archiveWith({ ...files, "": bytes });
      assertEquals(archive.read(), itemsOf({ k: "first" }), `${crash}, ${copy}`);
      archive.open()[Symbol.dispose]();
      assertEquals(archive.query("SELECT value FROM _versions"), [["first"]], `${crash}, ${copy}`);
      assertEquals(archive.query("PRAGMA integrity_check"), [["ok"]]);
    }
  }
});

systemTest("an unmarked WAL that does not fit a copy is refused, and neither file changes", () => {
  const { crashes, copies } = endings();
  using archive = archiveWith({ ...crashes.unmarked, "": copies.plainCopy });
  for (const open of [() => archive.read(), () => archive.open()]) {
    assertThrows(open, ConfigurationError, "archive.db-wal does not fit");
  }
  const { "": main, "-wal": wal } = filesOf(archive);
  assertEquals([main, wal], [copies.plainCopy, crashes.unmarked["-wal"]]);
});

systemTest("a follower writes nothing into a copy that overwrites its file, even if its WAL has commits", () => {
  for (const copy of Object.values(endings().copies)) {
    for (const isWalEmpty of [true, false]) {
      using archive = new SampleArchive();
      archive.list({ k: "other" });
      {
        using _query = isWalEmpty ? null : beginQuery(archive.path);
        archive.write({ k: "another" });
      }
      Deno.writeFileSync(archive.path, copy);
      assertThrows(() => archive.write({ k: "more" }), ReportedError, "was moved, deleted or replaced");
      archive.writer[Symbol.dispose]();
      assertEquals(filesOf(archive)[""], copy);
      assertEquals(archive.read(), itemsOf({ k: "first" }));
    }
  }
});

systemTest("a follower goes on after another program has touched, checkpointed or vacuumed its archive", () => {
  using archive = new SampleArchive();
  archive.list({ k: "first" });
  const other = new DatabaseSync(archive.path);
  Deno.utimeSync(archive.path, 1, 1);
  archive.write({ k: "second" });
  for (const sql of ["VACUUM; PRAGMA wal_checkpoint", "VACUUM"]) {
    other.exec(sql);
    archive.write({ k: sql });
  }
  archive.write({ k: "last" });
  other.close();
  archive.writer[Symbol.dispose]();
  assertEquals([archive.read(), Object.keys(filesOf(archive))], [LAST, [""]]);
  assertEquals(archive.query("PRAGMA integrity_check"), [["ok"]]);
});

systemTest("a WAL is kept after a crash within the checkpoint of a VACUUM that has moved its mark", () => {
  using crashed = archiveWith(endings().crashes.beforeCheckpoint);
  const other = new DatabaseSync(crashed.path);
  other.exec("VACUUM");
  const before = filesOf(crashed);
  other.close();
  const torn = before[""]!.slice();
  // The first page is the only one that the checkpoint has not written.
  torn.set(filesOf(crashed)[""]!.subarray(4096), 4096);
  using archive = archiveWith({ ...before, "": torn });
  archive.open()[Symbol.dispose]();
  assertEquals([archive.read(), archive.query("PRAGMA integrity_check")], [LAST, [["ok"]]]);
});

systemTest("a follower replaces the side files of another user's query", () => {
  const { betweenCommits, beforeCheckpoint } = endings().crashes;
  for (const [files, foreign] of [[betweenCommits, ["-wal", "-shm"]], [beforeCheckpoint, ["-shm"]]] as const) {
    using archive = archiveWith(files);
    using _protection = protect(archive, 0o777);
    for (const suffix of Object.keys(files)) {
      if (!foreign.some((found) => found === suffix)) Deno.chmodSync(archive.path + suffix, 0o666);
    }
    assertEquals(runUnprivileged("follow", archive), LAST);
    assertEquals(Object.keys(filesOf(archive)), [""]);
  }
});

systemTest("the side files get the mode of an archive that is shared while it is followed", () => {
  using archive = new SampleArchive();
  archive.list({ k: "1" });
  Deno.chmodSync(archive.path, 0o640);
  archive.write();
  for (const suffix of ["-wal", "-shm"]) assertEquals(Deno.statSync(archive.path + suffix).mode! & 0o777, 0o640);
});

systemTest("a follower can start once the query of a stopped archive has ended", () => {
  using archive = archiveWith(endings().stopped);
  {
    using _query = beginQuery(archive.path);
    assertThrows(() => archive.open(), ArchiveInUse);
    assertEquals(archive.read(), LAST);
  }
  archive.writer = archive.open();
  archive.write({ k: "more" });
  assertEquals(archive.query("SELECT value FROM _items"), [["more"]]);
});

systemTest("no file has a dropped key or value once the queries have ended", () => {
  using archive = new SampleArchive();
  const random = new Random(1);
  const valueOf = (id: number) => `<${id}>`.repeat(1 + random.below(id % 50 ? 30 : 2000));
  const kept = new Set(Array.from({ length: 3000 }, (_, id) => id));
  archive.list(Object.fromEntries([...kept].map((id) => [`<${id}>`, valueOf(id)])));
  for (let round = 0; round < 30; round++) {
    {
      using _query = beginQuery(archive.path);
      const ids = Array.from({ length: 200 }, () => random.below(3000 + 100 * round));
      archive.write(...ids.map((id) => ({ [`<${id}>`]: kept.delete(id) ? null : (kept.add(id), valueOf(id)) })));
      archive.prune(archive.time);
    }
    archive.write();
    const text = Buffer.concat(Object.values(filesOf(archive))).toString("latin1");
    const found = new Set(Array.from(text.matchAll(/<(\d+)>/g), ([, id]) => Number(id)));
    assertEquals(found.symmetricDifference(kept), new Set(), `round ${round}`);
  }
  assertEquals(archive.query("PRAGMA integrity_check"), [["ok"]]);
  assertEquals(archive.read().length, kept.size);
});

systemTest("a follower that prunes clears the copies of rows that a VACUUM has left", () => {
  for (const isFollowed of [true, false]) {
    using archive = new SampleArchive();
    const keys = Array.from({ length: 3000 }, (_, id) => `<key ${id}>`);
    archive.list(Object.fromEntries(keys.map((key) => [key, "value"])));
    archive.prune(archive.time);
    archive.prune(archive.time);
    if (!isFollowed) archive.writer[Symbol.dispose]();
    const other = new DatabaseSync(archive.path);
    other.exec("VACUUM");
    other.close();
    if (!isFollowed) archive.writer = archive.open();
    archive.prune(archive.time);
    // A key is twice in its row, and once in the index. Dropping it would leave any further copy.
    const text = Buffer.from(filesOf(archive)[""]!).toString("latin1");
    assertEquals(text.match(/<key \d+>/g)!.length, 3 * keys.length);
    assertEquals(archive.query("PRAGMA integrity_check"), [["ok"]]);
  }
});
