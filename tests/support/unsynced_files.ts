import type { FileSystem } from "../../src/system/storage/atomic_file.ts";

/** Real files whose blocking syncs do nothing. Only a power cut could show the difference. */
export const UNSYNCED_FILES: FileSystem = Object.create(Deno, {
  openSync: {
    value: (path: string, mode?: Deno.OpenOptions) =>
      Object.assign(Deno.openSync(path, mode), { syncSync() {}, syncDataSync() {} }),
  },
});
