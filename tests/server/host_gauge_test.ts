import { largestEntry } from "../../src/server/host_gauge.ts";
import { OwnFiles } from "../../src/storage/disk_space.ts";
import { segmentDirectory } from "../../src/storage/segment_files.ts";
import { assert, assertEquals } from "../assert.ts";
import { randomFrom } from "../sim/checkers/histories.ts";
import { CrashDisk } from "../storage/crash_disk.ts";
import { LoggedHost, PATH } from "../storage/logged_host.ts";

/** A store of two values of 1 MB, whose state file may have to double for the next one. */
function fitsOverwrite(freeBytes: number, obsoleteBytes: number): boolean {
  return largestEntry({ freeBytes, ownBytes: 20e6, stateFileBytes: 2 ** 22 }, 2_000_224, obsoleteBytes) > 1_000_000;
}

Deno.test("obsolete segments do not make a small disk refuse an overwrite", () => {
  assertEquals([fitsOverwrite(13_300_000, 0), fitsOverwrite(13_300_000, 4_000_000)], [false, true]);
});

Deno.test("obsolete segments give no space to a new state file and the changes beside it", () => {
  assertEquals([fitsOverwrite(10_000_000, 16_000_000), fitsOverwrite(11_000_000, 16_000_000)], [false, true]);
});

for (const kept of [0, 4000]) {
  Deno.test(`the segments that count as obsolete are those that the next save deletes: history of ${kept} bytes`, async () => {
    const disk = new CrashDisk(randomFrom(kept));
    const host = new LoggedHost(disk);
    const { changeLog, segments } = host.saver;
    // Every file counts as one byte.
    const machine = { readDirSync: (path: string) => disk.readDirSync(path), statSync: () => ({ size: 1 }) };
    const files = new OwnFiles({ ...host.store.machine, files: machine as unknown as CrashDisk }, PATH);
    host.sizes.kept = kept;
    host.load();
    host.apply({ version: 4, quota: 1e6 });
    let total = 0;
    for (let round = 0; round < 60; round++) {
      host.change();
      await host.commit();
      await segments.idle();
      files.measure(segmentDirectory(PATH, changeLog.directory), 0);
      const [before, obsolete] = [segments.list(changeLog.directory), files.segmentBytesExcept(changeLog.liveSegments)];
      await host.commit();
      await segments.idle();
      const after = segments.list(changeLog.directory);
      assertEquals(obsolete, before.filter((name) => !after.includes(name)).length);
      total += obsolete;
    }
    assert(total > 0);
  });
}
