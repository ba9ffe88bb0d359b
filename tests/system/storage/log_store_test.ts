// Checkpoints, the checks of a running node, and what a start does with missing or foreign files.
import type { LogState, Segment } from "../../../src/node/log/files.ts";
import { type NodeState, StateDamage } from "../../../src/node/node_state.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { readCheckpoint } from "../../../src/system/storage/legacy/border.ts";
import { logDirectory } from "../../../src/system/storage/log_directory.ts";
import { LogStore } from "../../../src/system/storage/log_store.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import { temporaryDirectory } from "../../../src/system/storage/temporary_directory.ts";
import { assert, assertEquals, assertRejects, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { entryOf } from "../../support/operations.ts";
import { CrashDisk } from "./crash_disk.ts";
import { LoggedHost, OWNER, PATH } from "./logged_host.ts";

const newHost = (os?: "windows") => new LoggedHost(new CrashDisk(randomFrom(1)), [null], os).withPeers();
const logFilesOf = (disk: CrashDisk) => disk.files.filter((path) => path.includes(".log/"));
const textOf = (disk: CrashDisk, path: string) => new TextDecoder().decode(disk.readFileSync(path));
const reloaded = ({ disk }: LoggedHost) => new LoggedHost(disk.afterPowerCut(0)).load();
const put = (host: LoggedHost, key: string, value: string | null) =>
  entryOf({ key, value, session: [0, "s", host.instanceNumber + 1] });

/** Returns a running host with a checkpoint of a few segments, and some records after it. */
async function running(os?: "windows"): Promise<LoggedHost> {
  const host = newHost(os);
  for (let count = 0; count < 4; count++) host.change();
  await host.commit();
  await host.votes(3);
  return host;
}

/** Runs the periodic check until it has seen every file. */
async function maintain({ saver, disk }: LoggedHost): Promise<void> {
  for (let count = 4 * logFilesOf(disk).length; count >= 0; count--) {
    saver.maintain();
    await saver.files.idle();
  }
}

Deno.test("a node writes an entry once, with one sync, however often it promises before the entry is chosen", async () => {
  const host = await running();
  const calls: string[] = [];
  host.disk.before = (verb) => calls.push(verb);
  host.vote(put(host, "key", "a value that is written once"));
  await host.commit();
  host.acceptor = { ...host.acceptor, promisedId: { number: 99, node: "B" } };
  await host.commit();
  await host.votes(1);
  assertEquals(calls, ["write", "sync", "write", "sync", "write", "sync"]);
  const stored = host.disk.files.map((path) => textOf(host.disk, path)).join("");
  assertEquals(stored.split("a value that is written once").length, 2);
  assertEquals(reloaded(host), host.text);
});

Deno.test("every line of every file is JSON", async () => {
  const { disk } = await running();
  const lines = [PATH, ...logFilesOf(disk)].flatMap((path) => textOf(disk, path).trim().split("\n"));
  assertEquals(lines.filter((line) => "acceptor" in JSON.parse(line)).length, 2 + 3);
});

Deno.test("fields that a strategy adds, mutates or removes are saved", async () => {
  const host = await running();
  const counts = { a: 1 };
  for (const change of [() => host.fields = { counts }, () => counts.a++, () => host.fields = {}]) {
    change();
    await host.commit();
    assertEquals(JSON.parse(reloaded(host)!), JSON.parse(host.text));
  }
});

Deno.test("a checkpoint has the store of one save, although the node goes on, and keeps the whole history", async () => {
  const host = await running();
  let checkpoints = 0;
  host.disk.before = (verb, path) => void (checkpoints += Number(verb === "rename" && path === `${PATH}.tmp`));
  while (checkpoints < 3) {
    await host.votes(1);
    const next = new LoggedHost(host.disk.afterPowerCut(0));
    assertEquals(next.load(), host.text);
    assertEquals([...next.state.store.history.since(0)], [...host.state.store.history.since(0)]);
  }
});

Deno.test("saves wait for a slow checkpoint a few segments at a time, and the journal stays within its limit", async () => {
  const host = newHost();
  for (let key = 0; key < 100; key++) host.apply(put(host, `k${key}`, "x".repeat(600)));
  await host.commit();
  const { open } = host.disk;
  let segments = 0;
  host.disk.open = async (path, mode) => {
    await host.disk.pause(2000);
    segments += Number(path.endsWith(".tmp"));
    return await open.call(host.disk, path, mode);
  };
  // The checkpoint has 200 segments.
  const waits: number[] = [];
  for (let count = 0; count < 30; count++) {
    segments = 0;
    await host.votes(1);
    waits.push(segments);
    const records = logFilesOf(host.disk).filter((path) => path.includes("journal"))
      .map((path) => textOf(host.disk, path).trimEnd().length);
    assert(records.length <= 2 && Math.max(...records) <= host.sizes.journal + 2 * 4096, records.join());
  }
  assert(waits.some((count) => count > 5) && Math.max(...waits) < 50, waits.join());
  await host.saver.close();
});

Deno.test("a journal grows to an eighth of a large store, or to a quarter if it adds keys", async () => {
  for (const [keyOf, expected] of [[() => "k0", 1 / 8], [(count: number) => `new ${count}`, 1 / 4]] as const) {
    const host = newHost();
    host.sizes.segment = 1_000_000;
    // With its header, a record takes nearly three blocks.
    const value = "x".repeat(11_500);
    for (let key = 0; key < 100; key++) host.apply(put(host, `k${key}`, value));
    await host.commit();
    let count = 0;
    while (!host.saver.journal.isCheckpointDue) {
      host.apply(put(host, keyOf(count++), value));
      await host.commit();
    }
    const share = count * 3 * 4096 / host.state.contents.weight;
    assert(Math.abs(share - expected) < 0.02, `${share}`);
  }
});

Deno.test("an idle node frees the space of deleted keys", async () => {
  const host = newHost();
  for (let key = 0; key < 10; key++) host.apply(put(host, `k${key}`, "x".repeat(10_000)));
  await host.commit();
  for (let key = 0; key < 10; key++) host.apply(put(host, `k${key}`, null));
  host.sizes.disk = { freeBytes: 0, ownBytes: 100_000, reserveBytes: 0 };
  await host.commit();
  const before = logFilesOf(host.disk);
  await maintain(host);
  assertEquals(logFilesOf(host.disk), before, "no checkpoint begins without space for it");
  host.sizes.disk = { freeBytes: 20_000, ownBytes: 0, reserveBytes: 0 };
  await maintain(host);
  assertEquals(logFilesOf(host.disk).filter((path) => textOf(host.disk, path).includes("xxx")), []);
  assertEquals(reloaded(host), host.text);
});

Deno.test("a checkpoint is given up when the disk fills, and is written once there is space", async () => {
  const host = await running();
  const before = logFilesOf(host.disk);
  host.saver.journal.repair();
  host.saver.maintain();
  host.sizes.disk = { freeBytes: 0, ownBytes: 0, reserveBytes: 0 };
  await maintain(host);
  assertEquals(logFilesOf(host.disk).filter((path) => !before.includes(path)), ["state/A.a0.log/2-journal.json"]);
  await host.votes(2);
  assertEquals(reloaded(host), host.text);
  delete host.sizes.disk;
  await maintain(host);
  assertEquals(logFilesOf(host.disk).filter((path) => !path.includes("/3-")), []);
  assertEquals(reloaded(host), host.text);
});

Deno.test("a checkpoint counts on the reserve, and has one copy if two do not fit", async () => {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)));
  host.apply(put(host, "key", "x".repeat(50_000)));
  await host.commit();
  const copies = () => readCheckpoint(host.store, OWNER)!.log!.journal!.copies;
  host.sizes.disk = { freeBytes: 0, ownBytes: 200_000, reserveBytes: 60_000 };
  await maintain(host);
  assertEquals(copies(), 2, "nothing is gained by giving up a copy now");
  await host.votes(2);
  await maintain(host);
  assertEquals(copies(), 1);
  host.sizes.disk = { ...host.sizes.disk, freeBytes: 60_000 };
  await maintain(host);
  assertEquals([copies(), reloaded(host)], [2, host.text]);
});

Deno.test("the limit on a journal counts bytes, also for text beyond ASCII", async () => {
  const host = await running();
  host.vote(put(host, "key", "漢".repeat(host.sizes.journal / 3)));
  await host.commit();
  assert(host.saver.journal.isCheckpointDue);
});

Deno.test("a save that waits for the segments of its changes does not wait for a checkpoint too", async () => {
  const host = newHost();
  for (let key = 0; key < 50; key++) host.apply(put(host, `k${key}`, "x".repeat(600)));
  await host.commit();
  let segments = 0;
  host.disk.before = (verb, path) => void (segments += Number(verb === "rename" && /\d\.json/.test(path)));
  host.catchUp(2, "changes");
  host.saver.journal.repair();
  const written = await new Promise<number>((resolve) => host.saver.save(host.save(), () => resolve(segments)));
  await host.saver.files.idle();
  assert(written <= 2 && segments > 50, `${written} of ${segments}`);
  assertEquals(reloaded(host), host.text);
});

Deno.test("a start syncs the record that names the current journal, if a kill has left it unsynced", async () => {
  const host = await running();
  host.disk.ignoresSync = (path) => path.endsWith("1-journal.json");
  host.saver.journal.repair();
  host.vote();
  host.saver.save(host.save(), () => {});
  const next = new LoggedHost(host.disk.afterKill());
  assertEquals([next.load(), reloaded(next)], [host.text, host.text]);
  await host.saver.close();
});

Deno.test("a checkpoint that a crash has interrupted begins again, and its failure is never lost", async () => {
  const host = await running();
  host.saver.journal.repair();
  host.saver.maintain();
  const next = new LoggedHost(host.disk.afterKill());
  next.load();
  await next.saver.saveAtStartup();
  next.disk.isFull = true;
  assertStringIncludes((await next.saver.failed).message, "ENOSPC");
  await host.saver.close();
});

Deno.test("a node whose peers are no quorum any more writes two copies of everything", async () => {
  const host = await running();
  host.apply({ members: [{ kind: "remove", name: "C", instead: "C0" }] });
  await host.commit();
  await maintain(host);
  await host.votes(2);
  for (const path of logFilesOf(host.disk)) host.disk.damage(path, (bytes) => bytes.fill(0, 0, 4096));
  assertEquals(reloaded(host), host.text);
});

Deno.test("a running node reports any damaged or deleted file, and writes its files again", async () => {
  for (const index of [PATH, ...logFilesOf((await running()).disk)].keys()) {
    for (const deletes of index === 0 ? [false] : [false, true]) {
      const host = await running();
      const path = [PATH, ...logFilesOf(host.disk)][index]!;
      if (deletes) host.disk.removeSync(path);
      else host.disk.damage(path, (bytes) => bytes.fill(0, 0, 100));
      await maintain(host);
      assertEquals(host.warnings.length, 1, path);
      assertStringIncludes(host.warnings[0]!, `${path} is damaged`);
      assertEquals(reloaded(host), host.text);
    }
  }
});

Deno.test("a save into a journal that was deleted or moved waits for a checkpoint", async () => {
  const path = "state/A.a0.log/1-journal.json";
  const faults: ((disk: CrashDisk) => void)[] = [
    (disk) => disk.removeSync(path),
    (disk) => disk.renameSync(path, "moved"),
  ];
  for (const fault of faults) {
    for (const beginsCheckpoint of [false, true]) {
      const host = await running();
      fault(host.disk);
      if (beginsCheckpoint) host.saver.journal.repair();
      host.vote();
      const onDisk = await new Promise<CrashDisk>((resolve, reject) =>
        host.saver.save(host.save(), (error) => error ? reject(error) : resolve(host.disk.afterPowerCut(0)))
      );
      assertEquals(new LoggedHost(onDisk).load(), host.text);
      assertStringIncludes(host.warnings.join(), `${path} is damaged`);
      await host.votes(2);
      assertEquals(reloaded(host), host.text);
    }
  }
});

Deno.test("no save succeeds once the log's directory is gone", async () => {
  const host = await running();
  for (const path of [...logFilesOf(host.disk), "state/A.a0.log"]) host.disk.removeSync(path);
  await assertRejects(() => host.votes(1), StateError, "state/A.a0.log, which is missing");
});

Deno.test("a missing file is named at a start, and a missing directory also stops a running node", async () => {
  const { disk, saver } = await running();
  for (const path of logFilesOf(disk)) {
    const left = disk.afterKill();
    left.removeSync(path);
    assertThrows(() => new LoggedHost(left).load(), StateDamage, `its file ${path} is missing`);
  }
  for (const path of [...logFilesOf(disk), "state/A.a0.log"]) disk.removeSync(path);
  const text = "its keys are in the directory state/A.a0.log, which is missing. If the file was moved or copied";
  assertThrows(() => saver.maintain(), StateError, text);
  assertThrows(() => new LoggedHost(disk.afterKill()).load(), StateDamage, text);
});

Deno.test("a file of the log that the disk cannot open is damaged", async () => {
  const { disk } = await running();
  for (const bad of logFilesOf(disk)) {
    const left = disk.afterKill();
    const openSync = left.openSync.bind(left);
    left.openSync = (path, mode) => {
      if (path === bad) throw Object.assign(new Error("Input/output error"), { code: "EIO" });
      return openSync(path, mode);
    };
    assertThrows(() => new LoggedHost(left).load(), StateDamage, `cannot read its file ${bad}`);
  }
});

Deno.test("a state file with an invalid log reference is damaged, and cannot point outside its directory", async () => {
  const { store, disk } = await running();
  const state = readCheckpoint(store, OWNER)!;
  const edits = [{ directory: 1 }, { first: "0" }, { next: null }, { tail: {} }, { directory: "../../x" }];
  for (
    const log of [undefined, null, ...[...edits, { first: state.log!.next }].map((edit) => ({ ...state.log, ...edit }))]
  ) {
    store.saveState({ ...state, log: log as unknown as LogState }, OWNER);
    const left = disk.afterKill();
    assertThrows(() => new LoggedHost(left).load(), StateDamage);
    assertEquals(logFilesOf(left), logFilesOf(disk));
  }
  assertEquals(logDirectory(`${PATH}.damaged`, "../\\\ud800"), "state/A...%2F%5C%EF%BF%BD.log");
});

Deno.test("a journal whose replay gives other keys than were saved is damaged", async () => {
  const host = await running();
  host.state.contents.replay([["unlogged", "value", 1]]);
  await host.votes(1);
  assertThrows(() => reloaded(host), StateDamage, "its journal gives other keys than it was saved with");
});

Deno.test("an old copy of the state file gives the newest state or is refused, and never deletes newer files", async () => {
  const host = newHost();
  const whole: NodeState = { ...host.save(), snapshot: host.state.save() };
  host.store.saveState(whole, OWNER);
  const startFrom = (copy: Uint8Array) => {
    const disk = host.disk.afterKill();
    disk.damage(PATH, () => copy);
    try {
      return new LoggedHost(disk).load();
    } finally {
      assertEquals(disk.files, host.disk.files);
    }
  };
  const empty = host.disk.readFileSync(PATH);
  await host.commit();
  const first = host.disk.readFileSync(PATH);
  await host.votes(3);
  assertEquals(startFrom(first), host.text);
  await host.votes(12);
  await host.saver.files.idle();
  assertThrows(() => startFrom(first), StateDamage, "is missing");
  assertEquals(JSON.parse(startFrom(empty)!).instanceNumber, whole.instanceNumber);
});

Deno.test("the files of a moved state file stay, and the node names their directory", async () => {
  const { disk } = await running();
  const before = logFilesOf(disk);
  disk.renameSync(PATH, `${PATH}.damaged`);
  disk.mkdirSync("state/A.B.b0.log");
  const host = new LoggedHost(disk);
  host.membership.voter.storageId = "a1";
  assertEquals(host.load(), null);
  await host.commit();
  assertEquals(logFilesOf(disk), [...before, "state/A.a1.log/1-journal.json"]);
  assertEquals(host.saver.notices(), [
    "state/A.a0.log holds the keys of an earlier state file of node A, and is not in use: delete it unless you have kept that file",
  ]);
});

Deno.test("on Windows no directory is opened, and the keys survive a restart", async () => {
  const host = await running("windows");
  const { openSync } = host.disk;
  host.disk.openSync = (path, mode) => {
    assert(mode !== undefined, `${path} is opened as a directory`);
    return openSync.call(host.disk, path, mode);
  };
  const next = new LoggedHost(host.disk, [], "windows");
  assertEquals(next.load(), host.text);
  await next.votes(12);
});

Deno.test("the lock is released only after the last write has finished", async () => {
  const host = await running();
  host.saver.journal.repair();
  host.saver.maintain();
  const calls: string[] = [];
  host.disk.before = (verb) => calls.push(verb);
  host.store.lock.unlockSync = () => calls.push("unlock");
  await host.saver.close();
  await host.disk.pause(1000);
  assertEquals(calls, ["create", "write", "sync", "rename", "sync", "unlock"]);
});

systemTest("on a real disk, a log's files are private and belong to the owner of the state directory", async () => {
  using directory = temporaryDirectory("paxos-test-");
  const isRoot = Deno.build.os !== "windows" && Deno.statSync(directory.path).uid === 0;
  if (isRoot) Deno.chownSync(directory.path, 106, 106);
  const store = StateStore.open(`${directory.path}/A.json`);
  const files = new LogStore(store, OWNER);
  const segment: Segment = { changes: [[7, [["é\ud800", "\n", 7]]]], weights: [1], page: { rows: [], leases: [] } };
  assertEquals(await new Promise((done) => files.write("d", "1-0", segment, 1, done)), null);
  files.createJournal("d", { generation: 1, copies: 1 });
  await files.close();
  store.close();
  assertEquals(files.read("d", "1-0"), segment);
  if (Deno.build.os === "windows") return;
  const { uid } = Deno.statSync(directory.path);
  const found = ["", "/1-0.json", "/1-journal.json"].map((name) => Deno.statSync(`${directory.path}/A.d.log${name}`));
  assertEquals(found.map((file) => [file.mode! & 0o777, file.uid]), [[0o700, uid], [0o600, uid], [0o600, uid]]);
});
