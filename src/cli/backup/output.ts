// Replaces a file so that a crash leaves either its old content or all of the new.
import { Buffer } from "node:buffer";
import { basename, isAbsolute } from "node:path";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { dirname } from "../../system/platform/paths.ts";
import { absentAsNull, syncDirectory } from "../../system/storage/atomic_file.ts";
import { REAL_HOST } from "../../system/storage/state_store.ts";
import { renderForTerminal } from "../../system/platform/escape.ts";
import { onStopSignal } from "../shared/signals.ts";
import { writeAll } from "../shared/terminal.ts";

type Write = (text: string) => Promise<void>;

/** A temporary file that is unchanged for this long is abandoned, because a running command writes continuously. */
const ABANDONED_MS = 600_000;

/** The file operations that tests replace. */
type OutputFiles = Pick<typeof Deno, "open" | "rename">;

/**
 * Writes a file (mode 0600, or that of a private old one), and resolves with the result of `produce` once it is
 * durable. It follows symbolic links, and writes straight into a pipe or device. Rejects with the OS error, or after a
 * stop signal, and then leaves no temporary file. `beforeReplace` is called with the path of an old file once the new
 * one is complete.
 */
export async function writeFile<T>(
  path: string,
  produce: (write: Write) => Promise<T>,
  files: OutputFiles = Deno,
  beforeReplace?: (target: string) => void,
): Promise<T> {
  const old = absentAsNull(() => Deno.statSync(path));
  if (old?.isFile === false) {
    using device = await files.open(path, { write: true });
    return await produce((text) => writeAll(device, Buffer.from(device.isTerminal() ? renderForTerminal(text) : text)));
  }
  const target = followLinks(path);
  removeAbandonedFiles(target);
  // With a fixed name, two commands at once would mix their output.
  const temporary = `${target}.${crypto.randomUUID().slice(0, 8)}.new`;
  const stop = new AbortController();
  using cleanup = new DisposableStack();
  cleanup.defer(onStopSignal(() => stop.abort(new Error("interrupted"))));
  const file = await files.open(temporary, { write: true, createNew: true, mode: 0o600 });
  cleanup.defer(() => absentAsNull(() => Deno.removeSync(temporary)));
  let result: T;
  try {
    result = await produce((text) =>
      stop.signal.aborted ? Promise.reject(stop.signal.reason) : writeAll(file, Buffer.from(text))
    );
    if (old !== null) keepAccess(old, temporary);
    await file.sync();
  } finally {
    file.close();
  }
  if (old !== null) beforeReplace?.(target);
  await files.rename(temporary, target);
  syncName(target);
  return result;
}

/** Gives a file a second name, which no later call uses again, and returns it. The file keeps its owner and mode. */
export function keepFile(path: string): string {
  const kept = `${path}.${crypto.randomUUID().slice(0, 8)}.kept`;
  try {
    Deno.linkSync(path, kept);
  } catch {
    // Without hard links, rename the file. Its original name is then missing until the new file takes it.
    Deno.renameSync(path, kept);
  }
  syncName(kept);
  return kept;
}

function syncName(path: string): void {
  // A write-only directory cannot be opened, and some network file systems cannot sync one. Either file is complete
  // after a crash.
  ignoreErrors(() => syncDirectory(REAL_HOST, dirname(path)));
}

/**
 * Copies the old file's owner and mode, so that its readers keep access. A mode open to everybody is not copied, as it
 * may expose secrets.
 */
function keepAccess({ uid, gid, mode }: Deno.FileInfo, path: string): void {
  if (uid === null || mode === null) return;
  try {
    Deno.chownSync(path, uid, gid);
    if ((mode & 0o007) === 0) Deno.chmodSync(path, mode & 0o660);
  } catch {
    // Only root can change a file's owner. If that fails, the file stays private.
  }
}

/** Removes the temporary files that a killed command or a power cut has left beside the target. */
function removeAbandonedFiles(target: string): void {
  const directory = dirname(target);
  const start = basename(target);
  try {
    for (const { name, isFile } of Deno.readDirSync(directory)) {
      if (!isFile || !name.startsWith(start) || !/^\.[\da-f]{8}\.new$/.test(name.slice(start.length))) continue;
      const path = `${directory}/${name}`;
      if (Date.now() - Deno.statSync(path).mtime!.getTime() > ABANDONED_MS) Deno.removeSync(path);
    }
  } catch {
    // Writing the new file matters more than this cleanup, and a write-only directory cannot be listed.
  }
}

/** Unlike `realPath`, this also follows a link to a file that does not exist yet. `stat` has ruled out a cycle. */
function followLinks(path: string): string {
  if (!absentAsNull(() => Deno.lstatSync(path))?.isSymlink) return path;
  const target = Deno.readLinkSync(path);
  return followLinks(isAbsolute(target) ? target : `${dirname(path)}/${target}`);
}
