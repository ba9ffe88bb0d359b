// Segment files: their format, their checks while a node runs, and what a start does with missing or foreign ones.
import { Buffer } from "node:buffer";
import type { LogState, Segment } from "../../../src/node/log/segment.ts";
import { decodeState, type NodeState } from "../../../src/node/node_state.ts";
import { Stage } from "../../../src/node/replication/transfer/stage.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { segmentDirectory, SegmentStore } from "../../../src/system/storage/segment_files.ts";
import { Scratch } from "../../../src/system/platform/bytes.ts";
import { decodeSegment, encodeSegment, repairedSegment } from "../../../src/system/storage/segment_format.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { LoggedHost, OWNER, PATH } from "./logged_host.ts";

const SEGMENT: Segment = {
  changes: [[7, [["é\ud800", '\n{"bytes":1,"checksum":"00000000"}\n'.repeat(150), 7]]]],
  weights: [1],
  pageWeight: 1,
  savedAt: 0,
  page: { cursor: "", next: "", rows: [], leases: [] },
  sweeps: 1,
};

/** Returns a running host with a few segments. */
async function running(os?: "windows"): Promise<LoggedHost> {
  const host = new LoggedHost(new CrashDisk(randomFrom(1)), [null], os);
  host.sizes.kept = 4000;
  for (let count = 0; count < 8; count++) {
    host.change();
    await host.commit();
  }
  await host.saver.segments.idle();
  await host.commit();
  await host.saver.segments.idle();
  return host;
}

const segmentsOf = (disk: CrashDisk) => disk.files.filter((path) => path.includes(".log/"));

async function scrub({ saver, disk }: LoggedHost): Promise<void> {
  for (let count = 4 * segmentsOf(disk).length; count >= 0; count--) {
    saver.verify();
    await saver.segments.idle();
  }
}

/** Returns a host that is about to start from an edited state file. */
async function edited(edit: (state: NodeState) => object): Promise<LoggedHost> {
  const { store, disk } = await running();
  store.saveState(edit(decodeState(store.load()!, OWNER)) as NodeState, OWNER);
  return new LoggedHost(disk.afterKill());
}

Deno.test("a mutated segment file decodes to its segment or to nothing, and is repaired exactly", () => {
  const random = randomFrom(1);
  const below = (limit: number) => Math.floor(random() * limit);
  const whole = encodeSegment(SEGMENT);
  const place = (bytes: Uint8Array) => below(2) ? below(bytes.length) : below(2) * whole.length / 2 + below(45);
  const mutations: ((bytes: Uint8Array, at: number) => Uint8Array)[] = [
    (bytes, at) => bytes.fill(0x30 + below(10), at, at + 1),
    (bytes, at) => bytes.fill(below(256), at, at + below(5000)),
    (bytes, at) => bytes.subarray(0, at),
    (bytes, at) => new Uint8Array(Buffer.concat([bytes.subarray(0, at), bytes.subarray(place(bytes))])),
  ];
  const outcomes = new Set<boolean>();
  for (let round = 0; round < 1000; round++) {
    let bytes: Uint8Array = whole.slice();
    for (let count = below(3); count >= 0; count--) bytes = mutations[below(mutations.length)]!(bytes, place(bytes));
    const segment = decodeSegment(bytes);
    const repaired = repairedSegment(bytes);
    outcomes.add(segment === null);
    if (segment === null) assertEquals(repaired, null);
    else assert(JSON.stringify(segment) === JSON.stringify(SEGMENT) && Buffer.compare(repaired!, whole) === 0);
  }
  assertEquals(outcomes.size, 2);
  for (const other of [null, 1, [], {}, { ...SEGMENT, page: null }, { ...SEGMENT, changes: 1 }]) {
    assertEquals(decodeSegment(encodeSegment(other as Segment)), null);
  }
});

Deno.test("a running node rewrites a damaged copy of any segment, and stops if both are damaged", async () => {
  const host = await running();
  const { disk } = host;
  const contents = () => segmentsOf(disk).map((path) => Buffer.from(disk.readFileSync(path)).toString());
  const before = contents();
  segmentsOf(disk).forEach((path, index) =>
    disk.damage(path, (bytes) => index % 2 ? bytes.fill(0, 50, 60) : bytes.subarray(0, -4000))
  );
  await scrub(host);
  assertEquals(contents(), before);
  const path = segmentsOf(disk)[1]!;
  disk.damage(path, (bytes) => bytes.subarray(0, 100));
  const error = await scrub(host).catch((error) => error);
  assertStringIncludes(error.message, `no copy in its segment ${path} has the right checksum. Move it away`);
  assertThrows(() => new LoggedHost(disk.afterKill()).load(), StateError, `no copy in its segment ${path}`);
});

Deno.test("a deleted segment or directory is named, while the node runs and at its start", async () => {
  const { disk, saver } = await running();
  const fails = (text: string) => {
    assertThrows(() => saver.verify(), StateError, text);
    assertThrows(() => new LoggedHost(disk.afterKill()).load(), StateError, text);
  };
  const [first, ...others] = segmentsOf(disk);
  disk.removeSync(first!);
  fails(`its segment ${first} is missing`);
  for (const path of [...others, "state/A.a0.log"]) disk.removeSync(path);
  fails("its keys are in the directory state/A.a0.log, which is missing. If the file was moved or copied");
});

Deno.test("a state file with an invalid log reference is damaged, and cannot point outside its directory", async () => {
  const { store, disk } = await running();
  const state = decodeState(store.load()!, OWNER);
  const edits = [{ directory: 1 }, { first: "0" }, { next: null }, { tail: {} }, { directory: "../../x" }];
  for (const log of [undefined, null, ...edits.map((edit) => ({ ...state.log, ...edit }))]) {
    store.saveState({ ...state, log: log as unknown as LogState }, OWNER);
    const left = disk.afterKill();
    assertThrows(() => new LoggedHost(left).load(), StateError, "Move it away");
    assertEquals(segmentsOf(left), segmentsOf(disk));
  }
  assertEquals(segmentDirectory(`${PATH}.damaged`, "../\\\ud800"), "state/A...%2F%5C%EF%BF%BD.log");
});

Deno.test("segments with other keys than the digest are refused", async () => {
  const host = await edited((state) => ({ ...state, log: { ...state.log, first: state.log!.next } }));
  assertThrows(() => host.load(), StateError, "its segments have other keys than it was saved with");
});

Deno.test("a removed member that joins again deletes its segments, and those of a moved state file stay", async () => {
  const members = { members: [], removed: [] };
  const removed = await edited((state) => ({ ...state, snapshot: { ...state.snapshot, members } }));
  removed.membership.voter.storageId = "a1";
  assertEquals([removed.load(true), segmentsOf(removed.disk), removed.saver.notices()], [null, [], []]);

  const { disk } = await running();
  const before = segmentsOf(disk);
  disk.renameSync(PATH, `${PATH}.damaged`);
  disk.mkdirSync("state/A.B.b0.log");
  const host = new LoggedHost(disk);
  host.membership.voter.storageId = "a1";
  assertEquals(host.load(), null);
  await host.commit();
  assertEquals(segmentsOf(disk), before);
  assertEquals(host.saver.notices(), [
    "state/A.a0.log holds the keys of an earlier state file of node A, and is not in use: delete it unless you have kept that file",
  ]);
});

Deno.test("old segments are dropped even if every save has to wait for a segment write", async () => {
  const host = await running();
  host.disk.pause = () => Promise.resolve();
  await new Promise<void>((resolve) => {
    const next = (count: number) => {
      if (count === 0) return resolve();
      for (let more = 0; more < 4; more++) host.change();
      host.saver.changeLog.save(host.save(), () => next(count - 1));
    };
    next(40);
  });
  await host.saver.close();
  const changed = segmentsOf(host.disk).flatMap((path) => decodeSegment(host.disk.readFileSync(path))!.changes);
  assert(changed.length < 60, `the segments hold ${changed.length} of 160 instances`);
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
  await next.receive(false);
});

Deno.test("a transfer requests more only once its segments are written, unless the request is repeated", async () => {
  const { state, instanceNumber } = await running();
  const [page] = state.contents!.page("", Infinity);
  for (const requests of [["first"], ["first", "repeated"]]) {
    const { transfer, saver: { changeLog, segments }, disk } = await running();
    transfer.stage = new Stage("first", null);
    transfer.stage.add({ since: instanceNumber, upTo: instanceNumber, changes: [], page }, null);
    changeLog.advance();
    const sent: string[] = [];
    for (const request of requests) changeLog.pace(() => sent.push(request));
    assertEquals(sent, requests.slice(1));
    await segments.idle();
    assertEquals(sent, requests.slice(-1));
    assert(segmentsOf(disk).some((path) => path.includes(".log/2-")));
  }
});

Deno.test("dropping segments triggers a free-space measurement, but only on a nearly full disk", async () => {
  for (const savesSpace of [true, false]) {
    const host = await running();
    let reports = 0;
    host.saver.spaceChanged = () => reports++;
    host.store.savesSpace = savesSpace;
    host.sizes.kept = 0;
    await host.commit();
    assertEquals(reports > 0, savesSpace);
  }
});

Deno.test("a segment waits for only as many deletions as free the missing space", async () => {
  for (const [missingBytes, expected] of [[0, 0], [1, 1], [1000, 1], [1001, 2], [1e6, 4]] as const) {
    const disk = new CrashDisk(randomFrom(1));
    const finishers: (() => void)[] = [];
    disk.statSync = () => ({ size: 1000 });
    disk.remove = () => new Promise((finish) => finishers.push(finish));
    const files = new SegmentStore("A.json", { files: disk, os: "linux" });
    for (let number = 0; number < 4; number++) files.remove("d", `1-${number}`);
    files.missingBytes = missingBytes;
    let outcome: Error | null | undefined;
    files.write("d", "1-4", SEGMENT, (error) => outcome = error);
    for (let finished = 0; finished <= 4; finished++) {
      for (let turn = 0; turn < 1000; turn++) await null;
      assertEquals([outcome === null, files.deletingBytes()], [finished >= expected, (4 - finished) * 1000]);
      finishers.shift()?.();
    }
  }
});

Deno.test("the lock is released only after the last write has finished", async () => {
  const host = await running();
  for (let count = 0; count < 2; count++) host.change();
  host.saver.changeLog.advance();
  const calls: string[] = [];
  host.disk.before = (verb) => calls.push(verb);
  host.store.lock.unlockSync = () => calls.push("unlock");
  await host.saver.close();
  await host.disk.pause(1000);
  assertEquals(calls, ["create", "write", "sync", "rename", "sync", "unlock"]);
});

systemTest("on a real disk, segments are private and belong to the owner of the state directory", async () => {
  const directory = Deno.makeTempDirSync();
  try {
    const isRoot = Deno.build.os !== "windows" && Deno.statSync(directory).uid === 0;
    if (isRoot) Deno.chownSync(directory, 106, 106);
    const files = new SegmentStore(`${directory}/A.json`);
    assertEquals(await new Promise((done) => files.write("d", "1-0", SEGMENT, done)), null);
    await files.close();
    assertEquals(files.read("d", "1-0"), SEGMENT);
    if (Deno.build.os === "windows") return;
    const { uid } = Deno.statSync(directory);
    const found = ["", "/1-0.json"].map((name) => Deno.statSync(`${directory}/A.d.log${name}`));
    assertEquals(found.map((file) => [file.mode! & 0o777, file.uid]), [[0o700, uid], [0o600, uid]]);
  } finally {
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("a segment encodes to an intact file at every length around a block boundary, in a reused buffer", () => {
  const scratch = new Scratch();
  const ascii = { ...SEGMENT, changes: [] };
  const freeBytes = 4096 - JSON.stringify(ascii).length;
  for (let length = freeBytes - 100; length < freeBytes + 20; length++) {
    for (const key of ["k".repeat(length), `${"k".repeat(length)}é`, "€".repeat(length)]) {
      const segment: Segment = { ...ascii, page: { ...ascii.page, next: `k${key}` } };
      const file = encodeSegment(segment, scratch);
      assertEquals(decodeSegment(file), segment);
      assertEquals(repairedSegment(file) === file, true);
    }
  }
});
