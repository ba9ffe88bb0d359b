// Running nodes and clients may reload the secret file at any time, so it is replaced atomically.
import { absentAsNull, syncDirectory, writeAll } from "../../storage/atomic_file.ts";
import { isNamed, osReason, ReportedError } from "../../platform/errors.ts";
import { dirname } from "../../platform/paths.ts";
import { encodeSecrets, type Secrets } from "../../security/secret.ts";

/** Preserves the file's owner, because root usually edits a file that belongs to the node's user. */
export function writeSecrets(path: string, secrets: Secrets): void {
  try {
    const before = absentAsNull(() => Deno.statSync(path));
    const target = before === null ? path : Deno.realPathSync(path);
    const temporary = `${target}.${crypto.randomUUID()}`;
    try {
      {
        using file = Deno.openSync(temporary, { write: true, createNew: true, mode: 0o600 });
        writeAll(file, encodeSecrets(secrets));
        if (before !== null && before.uid !== file.statSync().uid) Deno.chownSync(temporary, before.uid, before.gid);
        file.syncSync();
      }
      Deno.renameSync(temporary, target);
    } finally {
      absentAsNull(() => Deno.removeSync(temporary));
    }
    syncDirectory({ files: Deno, os: Deno.build.os }, dirname(target));
  } catch (error) {
    if (error instanceof ReportedError || isNamed(error, "NotCapable")) throw error;
    const next = "run this as a user who may write to its directory";
    throw new ReportedError(`Cannot write the secret file ${path}: ${osReason(error)}; ${next}.`, { cause: error });
  }
}
