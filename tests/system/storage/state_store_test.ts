// Crash consistency of the state file on a fault-injecting disk, and locking and permissions on a real one.
import { crc32 } from "node:zlib";
import { explained, type FileSystem, type Machine } from "../../../src/system/storage/atomic_file.ts";
import { COPIES } from "../../../src/node/log/state_copies.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { REAL_HOST, StateStore } from "../../../src/system/storage/state_store.ts";
import { assert, assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { longTest, systemTest } from "../../permissions.ts";
import { FakeDisk } from "./fake_disk.ts";
import { BASE, OWNER } from "./sample_state.ts";

const PATH = "state/A.json";

function open(files: FileSystem, os: Machine["os"] = "linux"): StateStore {
  return StateStore.open(PATH, { files, os });
}

/** Saves a state that holds the text. */
function save(store: StateStore, text: string): void {
  store.saveState({ ...BASE, memory: text }, OWNER);
}

function textIn(store: StateStore): string | null {
  return JSON.parse(store.load() ?? "{}").memory ?? null;
}

/** A disk on which an earlier run has saved the text. */
function diskWith(text: string): FakeDisk {
  const disk = new FakeDisk();
  save(open(disk), text);
  disk.calls.length = 0;
  return disk;
}

Deno.test("the first save replaces the file atomically, and later saves write to two slots", () => {
  const disk = new FakeDisk();
  const store = open(disk);
  assertEquals(store.load(), null);
  disk.calls.length = 0;
  save(store, "one");
  // The new file is written page by page.
  assertEquals(disk.calls.splice(0).filter((call, at, all) => call !== all[at - 1]), [
    "open state/A.json.tmp",
    "write state/A.json.tmp",
    "sync state/A.json.tmp",
    "rename state/A.json.tmp to state/A.json",
    "sync state",
    "open state/A.json",
  ]);
  save(store, "two");
  const calls = ["write state/A.json", "write state/A.json", "sync-data state/A.json"];
  assertEquals(disk.calls, calls);
  assertEquals(textIn(open(disk.afterKill())), "two");
});

Deno.test("the state file's slots grow when a state does not fit", () => {
  const disk = new FakeDisk();
  const store = open(disk);
  const sizes = [1, 5000, 40_000, 1].map((length) => {
    save(store, "x".repeat(length));
    assertEquals(textIn(open(disk.afterKill())), "x".repeat(length));
    return disk.text(PATH)?.length;
  });
  assertEquals(sizes, [131_072, 131_072, 524_288, 524_288]);
});

/** Builds states that differ in every sector. Those in `CROSSING` outgrow the smallest slot size. */
const text = (letter: string, length: number): string => letter.padEnd(200).repeat(200).slice(0, length - 1) + letter;
const CROSSING = [text("a", 100), text("b", 3900), "d".repeat(90), text("e", 30_000), "f"];
/** Small enough that every combination of sectors in two slots is tried. */
const SMALL = [text("b", 600), text("c", 700), "d".repeat(90)];

interface Search {
  readonly texts: readonly string[];
  readonly makeDisk?: () => FakeDisk;
  readonly os?: Machine["os"];
  /** Number of equal parts of the file to corrupt, one at a time, after a power failure. */
  readonly parts?: number;
}

/** Injects a power failure or kill at every file system call, and returns the durability violations found. */
function searchCrashes({ texts, makeDisk = () => new FakeDisk(), os, parts }: Search): string[] {
  const violations = new Set<string>();
  for (let failAt = 0;; failAt++) {
    const known = new Map<number, string | null>();
    const load = (disk: FakeDisk): string | null => {
      const bytes = crc32(disk.bytes(PATH) ?? "");
      if (!known.has(bytes)) known.set(bytes, loadOrRefuse(disk));
      return known.get(bytes)!;
    };
    const disk = makeDisk();
    disk.failure = "power";
    disk.failAt = failAt;
    let possible: (string | null)[] = [null];
    try {
      const store = open(disk, os);
      for (const text of texts) {
        possible.push(text);
        save(store, text);
        possible = [text];
      }
    } catch (error) {
      assert(error instanceof StateError, String(error));
    }
    const report = (how: string, found: string | null, allowed: readonly (string | null)[]) => {
      if (!allowed.includes(found)) {
        violations.add(`${how}: ${brief(found)} is loaded, not ${allowed.map(brief).join(" or ")}`);
      }
    };
    for (const keepsNames of [false, true]) {
      for (const left of disk.afterPowerFailures(keepsNames, PATH, parts)) {
        report(`the power fails, names are ${keepsNames ? "kept" : "lost"}`, load(left), possible);
      }
    }
    const left = disk.afterKill();
    const found = loadOrRefuse(left);
    report("killed", found, possible);
    known.clear();
    for (const again of left.afterPowerFailures(false, PATH)) {
      report("killed, then the power fails", load(again), [found]);
    }
    if (disk.calls.length <= failAt) return [...violations];
  }
}

function loadOrRefuse(disk: FakeDisk): string | null {
  try {
    return textIn(open(disk));
  } catch (error) {
    assert(error instanceof StateError, String(error));
    return `refused: ${error.message}`;
  }
}

function brief(text: string | null): string {
  return text === null || text.length < 20 || text.startsWith("refused") ? String(text) : `${text[0]} x ${text.length}`;
}

longTest("a crash at any call plus one corrupt copy recovers the last save or the one in progress (S10)", () => {
  assertEquals(searchCrashes({ texts: CROSSING }), []);
  assertEquals(searchCrashes({ texts: SMALL, parts: COPIES }), []);
  const makeDisk = () => new FakeDisk({ bytesPerWrite: 4096 });
  assertEquals(searchCrashes({ texts: CROSSING.slice(3), makeDisk }), []);
});

Deno.test("the crash search detects a missing fsync of a new file, a directory or a slot", () => {
  const found = (search: Partial<Search>) => searchCrashes({ texts: SMALL, ...search }).join("\n");
  assertStringIncludes(found({ makeDisk: () => new FakeDisk({ filesSync: false }) }), "names are kept: refused");
  assertStringIncludes(found({ os: "windows" }), "names are lost: null is loaded, not b x 600");
  assertStringIncludes(
    found({ makeDisk: () => new FakeDisk({ dataSync: false }) }),
    "b x 600 is loaded, not c x 700",
  );
});

Deno.test("ENOSPC at any call of a save gives an error with advice and leaves the old or the new state", () => {
  for (const before of [[], ["older"]]) {
    for (let failAt = 0;; failAt++) {
      const disk = diskWith("old");
      const store = open(disk);
      for (const text of before) save(store, text);
      disk.calls.length = 0;
      disk.failure = "ENOSPC";
      disk.failAt = failAt;
      let error: unknown = null;
      try {
        save(store, "new");
      } catch (thrown) {
        error = thrown;
      }
      if (error === null) {
        // The first save of a process falls back on the existing file.
        assertEquals(textIn(open(disk.afterKill())), "new");
        if (disk.calls.length > failAt) continue;
        assert(failAt >= 2, "the search has failed each call");
        break;
      }
      assert(error instanceof StateError);
      assertStringIncludes(error.message, "ENOSPC, planted. Free space on that disk, then start the node again.");
      const found = textIn(open(disk.afterKill()));
      assert(found === "new" || found === (before[0] ?? "old"), `${found}`);
      assertEquals(disk.text(`${PATH}.tmp`), null);
    }
  }
});

Deno.test("load syncs data that a crashed process left unsynced", () => {
  const disk = new FakeDisk();
  const store = open(disk);
  save(store, "old");
  disk.failAt = disk.calls.length + 2;
  assertThrows(() => save(store, "new"), StateError, "Cannot sync state/A.json: EIO");
  assertEquals(textIn(open(disk.afterPowerFailure(false))), "old");
  assertEquals(textIn(open(disk)), "new");
  assertEquals(textIn(open(disk.afterPowerFailure(false))), "new");
});

Deno.test("load survives a bit flip in one slot, and rejects corruption of all slots or a wrong file size", () => {
  const disk = diskWith("precious");
  const whole = disk.readFileSync(PATH);
  const slotBytes = whole.length / COPIES;
  const load = (bytes: Uint8Array) => {
    disk.put(PATH, bytes);
    return loadOrRefuse(disk);
  };
  for (let at = 0; at < whole.length; at += at % slotBytes < 700 ? 7 : 509) {
    const flipped = whole.slice();
    flipped[at]! ^= 1 << (at % 8);
    assertEquals(load(flipped), "precious", `byte ${at}`);
  }
  const all = whole.slice();
  for (let slotIndex = 0; slotIndex < COPIES; slotIndex++) all[30 + slotIndex * slotBytes]! ^= 1;
  assertStringIncludes(load(all)!, "The state file state/A.json is damaged: none of its copies has the right checksum");
  for (const advice of ["the other members readmit it.", "Never put an older copy in its place."]) {
    assertStringIncludes(load(all)!, advice);
  }
  for (const length of [0, 1, 4096, whole.length - 1, whole.length + 1]) {
    const cut = new Uint8Array(length);
    cut.set(whole.subarray(0, length));
    assertStringIncludes(load(cut)!, `it has an invalid size of ${length} bytes`);
  }
});

Deno.test("lost writes to one slot are tolerated, and lost writes to a pair are detected", () => {
  const disk = new FakeDisk();
  const store = open(disk);
  for (const text of ["1", "2", "3"]) save(store, text);
  const older = disk.readFileSync(PATH);
  for (const text of ["4", "5", "6"]) save(store, text);
  const slotBytes = older.length / COPIES;
  const without = (...slotIndexes: number[]) => {
    const bytes = disk.readFileSync(PATH).slice();
    for (const slotIndex of slotIndexes) {
      bytes.set(older.subarray(slotIndex * slotBytes, (slotIndex + 1) * slotBytes), slotIndex * slotBytes);
    }
    const left = new FakeDisk();
    left.put(PATH, bytes);
    return loadOrRefuse(left);
  };
  assertEquals([0, 1, 2, 3].map((slotIndex) => without(slotIndex)), ["6", "6", "6", "6"]);
  assertStringIncludes(without(2, 3)!, "it holds the saves 4, 4, 1, 1, which are not consecutive");
});

systemTest(
  "on a real disk, state files are private and locked, and a full disk gives ENOSPC",
  () => {
    const directory = Deno.makeTempDirSync();
    const path = `${directory}/cluster/A.json`;
    try {
      const store = StateStore.open(path);
      save(store, "one");
      const error = assertThrows(() => StateStore.open(path), StateError, "another process holds");
      assertStringIncludes(error.message, `${directory}/cluster/A.lock`);
      StateStore.open(`${directory}/cluster/B.json`).close();
      save(store, "two");
      store.close();
      if (Deno.build.os !== "windows") {
        const modes = ["", "/A.json", "/A.lock"].map((name) =>
          Deno.statSync(`${directory}/cluster${name}`).mode! & 0o777
        );
        assertEquals(modes, [0o700, 0o600, 0o600]);
      }
      const full: FileSystem = Object.assign(Object.create(Deno), {
        openSync: (path: string, mode?: Deno.OpenOptions) =>
          path.endsWith(".tmp") ? Deno.openSync("/dev/full", { write: true }) : Deno.openSync(path, mode),
      });
      const next = StateStore.open(path, Deno.build.os === "linux" ? { files: full, os: "linux" } : REAL_HOST);
      assertEquals(textIn(next), "two");
      if (Deno.build.os === "linux") {
        assertThrows(
          () => save(next, "x".repeat(40_000)),
          StateError,
          "ENOSPC, No space left on device. Free space on that disk",
        );
      }
      next.close();
    } finally {
      Deno.removeSync(directory, { recursive: true });
    }
  },
);

systemTest("close releases the lock even if a starting child process shares the descriptor", () => {
  const directory = Deno.makeTempDirSync();
  const locks: Deno.FsFile[] = [];
  const openSync = (path: string, options?: Deno.OpenOptions) => {
    const file = Deno.openSync(path, options);
    if (path.endsWith(".lock")) locks.push(Object.assign(file, { close() {} }));
    return file;
  };
  try {
    StateStore.open(`${directory}/A.json`, { ...REAL_HOST, files: { ...REAL_HOST.files, openSync } }).close();
    StateStore.open(`${directory}/A.json`).close();
    assertEquals(locks.length, 1);
  } finally {
    for (const file of locks) Deno.FsFile.prototype.close.call(file);
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("state files created by root are chowned to the directory's owner", () => {
  const disk = new FakeDisk();
  const given = new Map<string, number>();
  const owners = (path: string) => given.get(path) ?? (path === "state" ? 106 : 0);
  const files = Object.assign(disk, { chownSync: (path: string, uid: number) => void given.set(path, uid) });
  const { statSync } = disk;
  files.statSync = (path: string) => {
    statSync.call(disk, path);
    return { uid: owners(path), gid: 0 } as unknown as void;
  };
  save(StateStore.open("state/A.json", { files, os: "linux" }), "text");
  assertEquals([...given], [["state/A.lock", 106], ["state/A.json.tmp", 106]]);
});

Deno.test("a first state is saved in the space of the reserve if the disk is full", () => {
  const disk = new FakeDisk();
  disk.put("state/A.reserve", new Uint8Array(1));
  const store = open(disk);
  let releases = 0;
  store.reserveReleased = () => releases++;
  store.savesSpace = true;
  Object.assign(disk, { failAt: disk.calls.length, failure: "ENOSPC" });
  save(store, "two");
  assertEquals([textIn(store), disk.bytes("state/A.reserve"), releases], ["two", null, 1]);
});

Deno.test("a disk error of Windows is reported with a single full stop", () => {
  const error = Object.assign(new Error("Disk full. (os error 112)"), { code: "ENOSPC" });
  assertStringIncludes(String(explained("write", PATH, error)), "ENOSPC, Disk full. Free space");
});
