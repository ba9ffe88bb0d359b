// Checkpoints and patches on a fault-injecting disk.
import { Buffer } from "node:buffer";
import { encodeState, type NodeState } from "../../../src/node/node_state.ts";
import { COPIES } from "../../../src/node/log/state_copies.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { newestText } from "../../../src/system/storage/state_slots.ts";
import type { InstanceChanges } from "../../../src/store/rows/changes.ts";
import type { Row } from "../../../src/store/steps.ts";
import { StateStore } from "../../../src/system/storage/state_store.ts";
import { assert, assertEquals, assertThrows } from "../../assert.ts";
import { longTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { FakeDisk } from "./fake_disk.ts";
import { BASE, OWNER } from "./sample_state.ts";

const PATH = "state/A.json";

/** A state with one value of `bytes` bytes that differs in each instance, and one that never changes. */
function state(instanceNumber: number, bytes: number, ballast = "é"): NodeState {
  const machine: Row[] = [["ballast", ballast, 0], ["key", String(instanceNumber % 10).repeat(bytes), instanceNumber]];
  return { ...BASE, instanceNumber, snapshot: { ...BASE.snapshot, machine } };
}

const open = (files: FakeDisk) => StateStore.open(PATH, { files, os: "linux" });
const textOf = (bytes: Uint8Array | null): string | null => bytes && (Object(newestText(bytes)).text ?? "refused");

/** Appends, checkpoints both pairs, appends again and grows. */
const HISTORY = [1, 9000, 10, 9000, 9000, 2000, 10, 10, 30_000, 10].map((bytes, index) => state(index, bytes));

/** Cuts the power at every file system call, and checks each disk that `outcomes` says it can leave. */
function searchCrashes(outcomes: (disk: FakeDisk, keepsNames: boolean) => Iterable<FakeDisk>, dataSync = true): void {
  for (let failAt = 0;; failAt++) {
    const disk = Object.assign(new FakeDisk({ dataSync }), { failAt, failure: "power" as const });
    let allowed: (string | null)[] = [null];
    try {
      const store = open(disk);
      for (const next of HISTORY) {
        allowed.push(encodeState(next, OWNER));
        store.saveState(next, OWNER);
        allowed = allowed.slice(-1);
      }
    } catch (error) {
      assert(error instanceof StateError, String(error));
    }
    const check = (text: string | null) => assert(allowed.includes(text), `lost a save at call ${failAt}`);
    for (const keepsNames of [false, true]) {
      for (const left of outcomes(disk, keepsNames)) check(textOf(left.bytes(PATH)));
    }
    check(open(disk.afterKill()).load());
    if (disk.calls.length <= failAt) return;
  }
}

Deno.test("a crash at any call of an append or checkpoint loses no save", () => {
  const outcomes = (disk: FakeDisk, keepsNames: boolean) => [disk.afterPowerFailure(keepsNames)];
  searchCrashes(outcomes);
  assertThrows(() => searchCrashes(outcomes, false), Error, "lost a save");
});

longTest("torn writes of an append or checkpoint plus one corrupt copy lose no save", () => {
  searchCrashes((disk, keepsNames) => disk.afterPowerFailures(keepsNames, PATH, keepsNames ? COPIES : 0));
});

/** Returns a store that has saved these states. */
function saved(states: readonly NodeState[]): { disk: FakeDisk; store: StateStore; file: Uint8Array } {
  const disk = new FakeDisk();
  const store = open(disk);
  for (const next of states) store.saveState(next, OWNER);
  return { disk, store, file: disk.bytes(PATH)! };
}

longTest("a save appends only its change, whatever is stored", () => {
  const ballast = "x".repeat(250_000);
  const { file } = saved([0, 1, 2].map((at) => state(at, 1, ballast)));
  assertEquals(Buffer.from(file).toString().split("\n").slice(3, 5), [
    '{"patch":{"instanceNumber":[1],"snapshot":{"machine":{"1":[1,["key","1",1]]}}}}',
    '{"patch":{"instanceNumber":[2],"snapshot":{"machine":{"1":[1,["key","2",2]]}}}}',
  ]);
});

Deno.test("saves and checkpoints take one sync each, and the file shrinks at the next start", () => {
  const { disk } = saved([state(0, 100_000)]);
  const store = open(disk);
  store.saveState(state(1, 3000), OWNER);
  for (let at = 2; at < 40; at++) {
    disk.calls.length = 0;
    store.saveState(state(at, 3000), OWNER);
    assertEquals(textOf(disk.bytes(PATH)), encodeState(state(at, 3000), OWNER));
    assertEquals(disk.calls, [`write ${PATH}`, `write ${PATH}`, `sync-data ${PATH}`]);
    assertEquals(disk.bytes(PATH)!.length, 131_072);
  }
});

Deno.test("fields that a strategy adds, mutates or removes are saved", () => {
  const { disk, store } = saved([state(0, 1)]);
  const save: number[] = [];
  for (const extra of [{ save }, { save }, {}]) {
    save.push(1);
    const next = { ...state(0, 1), ...extra };
    store.saveState(next, OWNER);
    assertEquals(textOf(disk.bytes(PATH)), encodeState(next, OWNER));
  }
});

Deno.test("corruption anywhere in one log is tolerated and repaired, and a replaced file is detected", () => {
  const { disk, store, file } = saved([0, 1, 2].map((at) => state(at, 1)));
  for (let at = 0; at < 800; at++) {
    file[at]! ^= 1;
    assertEquals(textOf(file), encodeState(state(2, 1), OWNER));
    file[at]! ^= 1;
  }
  file[200]! ^= 1;
  store.verify();
  store.saveState(state(3, 1), OWNER);
  assertEquals(disk.bytes(PATH), saved([state(3, 1)]).file);
  disk.put(PATH, file);
  assertThrows(() => store.verify(), StateError, "changed or replaced");
});

/** As in a node, consecutive tails share their records. */
const records = new Map<string, InstanceChanges>();

/** A state whose tail has the changes of these instances. */
function withTail(from: number, upTo: number, valueBytes = 300): NodeState {
  const tail = Array.from({ length: upTo - from }, (_, index) => {
    const at = from + index;
    const id = `${at} ${valueBytes}`;
    if (!records.has(id)) records.set(id, [at, [[`key${at}`, "v".repeat(valueBytes), at]]]);
    return records.get(id)!;
  });
  const log = { directory: "d", generation: 1, first: 0, next: 0, historyFrom: 0, tail };
  return { ...BASE, log };
}

Deno.test("a patch of the change log's tail holds only the appended and removed changes", () => {
  const { file } = saved([withTail(0, 1000, 1), withTail(0, 1001, 1), withTail(700, 1002, 1)]);
  assertEquals(Buffer.from(file).toString().split("\n").slice(3, 5), [
    '{"patch":{"log":{"tail":{"1000":[0,[1000,[["key1000","v",1000]]]]}}}}',
    '{"patch":{"log":{"tail":{"0":[700],"1001":[0,[1001,[["key1001","v",1001]]]]}}}}',
  ]);
});

Deno.test("while the change log's tail grows, each save takes few calls and writes a bounded amount", async () => {
  const disk = new CrashDisk(randomFrom(1));
  const store = StateStore.open(PATH, { files: disk, os: "linux" });
  store.saveState(withTail(0, 14, 3000), OWNER);
  let calls = 0;
  disk.before = () => calls++;
  for (let at = 15; at < 150; at++) {
    const next = withTail(Math.max(at - 25, 0), at, 3000);
    const before = disk.bytesWritten;
    calls = 0;
    store.saveState(next, OWNER);
    assert(calls <= 8, `${calls} calls in save ${at}`);
    assert(at < 60 || disk.bytesWritten - before < 250_000, `${disk.bytesWritten - before} bytes in save ${at}`);
    await store.idle();
  }
  const file = disk.readFileSync(PATH);
  assertEquals([file.length, textOf(file)], [COPIES * 262_144, encodeState(withTail(124, 149, 3000), OWNER)]);
  const slots = Buffer.from(file).toString().split(/(?=\{"save":0,)/);
  assertEquals(slots.map((slot) => /"checksum":"\w{8}"\} +\n$/.test(slot)), [true, true, true, true]);
});

Deno.test("verify reads a bounded part of a large file, and still finds damage anywhere", () => {
  const disk = new CrashDisk(randomFrom(1));
  const store = StateStore.open(PATH, { files: disk, os: "linux" });
  const next = withTail(0, 1, 300_000);
  const slotBytes = 524_288;
  store.saveState(next, OWNER);
  const verify = (count: number) => {
    const before = disk.bytesRead;
    for (; count > 0; count--) store.verify();
    return disk.bytesRead - before;
  };
  assert(verify(6) < 6 * 263_000);
  const whole = disk.readFileSync(PATH);
  disk.damage(PATH, (bytes) => bytes.fill(0, 3 * slotBytes + 290_000, 3 * slotBytes + 290_001));
  verify(6);
  assert(verify(1) < 200, "damage that is known is not read again");
  store.saveState(next, OWNER);
  assertEquals(Buffer.compare(disk.readFileSync(PATH), whole), 0);
  disk.damage(PATH, (bytes) => bytes.subarray(0, -1));
  assertThrows(() => store.verify(), StateError, "changed or replaced");
});

Deno.test("a truncated or half-written state file is refused", () => {
  const { file } = saved([20_000, 1, 1, 1].map((bytes, at) => state(at, bytes)));
  assertEquals(textOf(file), encodeState(state(3, 1), OWNER));
  for (let end = 0; end < file.length; end += 2048) assertEquals(textOf(file.subarray(0, end)), "refused");
  assertEquals(textOf(file.fill(0, file.length / 2)), "refused");
});

Deno.test("a start on a full disk saves in the existing file, and loses nothing at any power cut", () => {
  for (let failAfter = 0, isDone = false; !isDone; failAfter++) {
    const disk = new FakeDisk();
    const earlier = open(disk);
    for (const number of [1, 2, 3, 4]) earlier.saveState(state(number, 100), OWNER);
    const openSync = disk.openSync.bind(disk);
    disk.openSync = (path, mode) => {
      if (mode?.createNew) throw Object.assign(new Error("planted"), { code: "ENOSPC" });
      return openSync(path, mode);
    };
    const store = open(disk);
    let allowed = [store.load()];
    Object.assign(disk, { failAt: disk.calls.length + failAfter, failure: "power" });
    try {
      for (const next of [state(5, 10), state(6, 10), state(7, 10)]) {
        allowed.push(encodeState(next, OWNER));
        store.saveState(next, OWNER);
        allowed = allowed.slice(-1);
      }
      store.verify();
      isDone = true;
    } catch (error) {
      assert(String(error).includes("the power is off"), String(error));
    }
    for (const left of disk.afterPowerFailures(true, PATH)) assert(allowed.includes(textOf(left.bytes(PATH))));
  }
});
