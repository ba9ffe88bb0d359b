import { isNamed, osReason, ReportedError } from "../../system/platform/errors.ts";
import { dirname } from "../../system/platform/paths.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { replaceFile } from "../shared/replace_file.ts";
import {
  encodeTokens,
  MAX_TOKEN_FILE_BYTES,
  parseTokens,
  readTokensText,
  type TokenEntry,
} from "../../server/credentials/token_file.ts";

/** Changes the token file under a lock, and undoes that if `deliver` throws. A missing file has no entries. */
export function editTokens(
  path: string,
  change: (entries: readonly TokenEntry[]) => readonly TokenEntry[],
  deliver: () => void = () => {},
): void {
  using _lock = lockForEditing(path);
  const before = absentAsNull(() => Deno.lstatSync(path)) === null ? [] : parseTokens(readTokensText(path), path);
  write(path, change(before));
  try {
    deliver();
  } catch (error) {
    write(path, before);
    throw error;
  }
}

function write(path: string, entries: readonly TokenEntry[]): void {
  const bytes = new TextEncoder().encode(encodeTokens(entries));
  if (bytes.length > MAX_TOKEN_FILE_BYTES) throw new ReportedError(`${path} is full: remove unused tokens first.`);
  replaceFile(path, "the token file", bytes, 0o644);
}

/**
 * Locks the file's directory, because a lock on the file would be lost when it is replaced. Windows cannot, and uses a
 * lock file instead.
 */
function lockForEditing(path: string): Disposable {
  try {
    const target = absentAsNull(() => Deno.realPathSync(path)) ?? path;
    const file = Deno.build.os === "windows"
      ? Deno.openSync(`${target}.lock`, { write: true, create: true })
      : Deno.openSync(dirname(target));
    file.lockSync(true);
    return file;
  } catch (error) {
    if (isNamed(error, "NotCapable")) throw error;
    throw new ReportedError(`Cannot change ${path}: ${osReason(error)}. Check its directory.`, { cause: error });
  }
}
