// The state file on a fault-injecting disk, and its locking and permissions on a real one.
import { explained, type FileSystem } from "../../../src/system/storage/atomic_file.ts";
import { StateError } from "../../../src/system/platform/errors.ts";
import { newestWholeState } from "../../../src/system/storage/legacy/whole_slots.ts";
import { decodeStateFile, encodeStateFile, REAL_HOST, StateStore } from "../../../src/system/storage/state_store.ts";
import { assertEquals, assertStringIncludes, assertThrows } from "../../assert.ts";
import { systemTest } from "../../permissions.ts";
import { randomFrom } from "../../sim/checkers/histories.ts";
import { CrashDisk } from "./crash_disk.ts";
import { BASE, OWNER } from "./sample_state.ts";

const PATH = "state/A.json";

const open = (files: FileSystem) => StateStore.open(PATH, { files, os: "linux" });

/** Saves a state that holds the text. */
function save(store: StateStore, text: string): void {
  store.saveState({ ...BASE, memory: text }, OWNER);
}

function textIn(store: StateStore): string {
  return JSON.parse(decodeStateFile(store.load()!)!).memory;
}

Deno.test("load syncs a state file that a killed process has renamed into place", () => {
  const disk = new CrashDisk(randomFrom(1));
  const store = open(disk);
  save(store, "old");
  disk.ignoresSync = (path) => path === "state";
  save(store, "new");
  const left = disk.afterKill();
  assertEquals(textIn(open(left.afterPowerCut(0))), "old");
  assertEquals(textIn(open(left)), "new");
  assertEquals(textIn(open(left.afterPowerCut(0))), "new");
});

Deno.test("a state file of any length survives damage to one copy, and has a layout that earlier releases read", () => {
  for (const length of [10, 4040, 4048, 4049, 4050, 4051, 4060, 9000]) {
    const text = JSON.stringify("é".repeat(length / 2));
    const file = encodeStateFile(text);
    assertEquals(newestWholeState(file, false), { text });
    assertEquals(decodeStateFile(file.slice().fill(0, 0, file.length / 2)), text);
    assertEquals(decodeStateFile(file.slice(0, file.length / 2)), text);
    for (const at of [55, file.length / 2 + 55]) file[at]! ^= 1;
    assertEquals(decodeStateFile(file), null);
  }
});

Deno.test("a running node tells a damaged state file from one that was replaced or deleted", () => {
  const disk = new CrashDisk(randomFrom(1));
  const store = open(disk);
  save(store, "old");
  const old = disk.readFileSync(PATH);
  save(store, "new");
  assertEquals(store.looksIntact(), true);
  for (const end of [100, undefined]) {
    disk.damage(PATH, (bytes) => bytes.fill(0, 0, end));
    assertEquals(store.looksIntact(), false);
  }
  disk.damage(PATH, () => old);
  assertThrows(() => store.looksIntact(), StateError, "was replaced while the node was running");
  disk.removeSync(PATH);
  assertThrows(() => store.looksIntact(), StateError, "is gone");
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
    StateStore.open(`${directory}/A.json`, { ...REAL_HOST, files: { ...Deno, openSync } }).close();
    StateStore.open(`${directory}/A.json`).close();
    assertEquals(locks.length, 1);
  } finally {
    for (const file of locks) Deno.FsFile.prototype.close.call(file);
    Deno.removeSync(directory, { recursive: true });
  }
});

Deno.test("state files created by root are chowned to the directory's owner", () => {
  const disk = new CrashDisk(randomFrom(1));
  disk.mkdirSync("state");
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

Deno.test("a disk error of Windows is reported with a single full stop", () => {
  const error = Object.assign(new Error("Disk full. (os error 112)"), { code: "ENOSPC" });
  assertStringIncludes(String(explained("write", PATH, error)), "ENOSPC, Disk full. Free space");
});
