import { absentAsNull, syncDirectory, writeAll } from "../../system/storage/atomic_file.ts";
import { isNamed, osReason, ReportedError } from "../../system/platform/errors.ts";
import { dirname } from "../../system/platform/paths.ts";

/**
 * Replaces a file atomically, because running nodes and clients may reload it at any time. Preserves its owner, group
 * and mode, because root usually edits a file that the node's user reads. `mode` is for a new file.
 */
export function replaceFile(path: string, what: string, content: Uint8Array, mode: number): void {
  try {
    const before = absentAsNull(() => Deno.statSync(path));
    const target = before === null ? path : Deno.realPathSync(path);
    const temporary = `${target}.${crypto.randomUUID()}`;
    try {
      {
        using file = Deno.openSync(temporary, { write: true, createNew: true, mode });
        writeAll(file, content);
        if (before !== null && Deno.build.os !== "windows") copyAccess(before, temporary);
        file.syncSync();
      }
      Deno.renameSync(temporary, target);
    } finally {
      absentAsNull(() => Deno.removeSync(temporary));
    }
    syncDirectory({ files: Deno, os: Deno.build.os }, dirname(target));
  } catch (error) {
    if (error instanceof ReportedError || isNamed(error, "NotCapable")) throw error;
    const next = "run this as a user who may write to its directory and owns the file";
    throw new ReportedError(`Cannot write ${what} ${path}: ${osReason(error)}; ${next}.`, { cause: error });
  }
}

function copyAccess({ uid, gid, mode }: Deno.FileInfo, path: string): void {
  const own = Deno.statSync(path);
  // Changing the group may fail even for the owner, so try it only if the group's rights differ from everybody's.
  const needsGroup = ((mode! >> 3 ^ mode!) & 0o7) !== 0;
  if (uid !== own.uid || (gid !== own.gid && needsGroup)) Deno.chownSync(path, uid, gid);
  if (mode !== own.mode) Deno.chmodSync(path, mode! & 0o777);
}
