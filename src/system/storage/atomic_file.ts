// Atomic file replacement: a crash at any point leaves either the old content or the new.
import { BLOCK_BYTES } from "../../node/log/frames.ts";
import { ignoreErrors, isNamed, osCode, osReason, StateError, withDetail } from "../platform/errors.ts";
import { type FileSystem, FROM_END, FROM_START, type OpenedFile, type OpenMode } from "../platform/file_system.ts";
import { dirname } from "../platform/paths.ts";

export type { FileSystem, OpenedFile, OpenMode };

/** The host's file system and OS. Tests substitute them to record calls and inject faults. */
export interface Machine {
  readonly files: FileSystem;
  readonly os: string;
}

const advice: Readonly<Record<string, string>> = {
  ENOSPC: "Free space on that disk, then start the node again",
  EDQUOT: "Free space within your quota on that disk, then start the node again",
  EACCES: "Give the user that runs the node read and write permission there",
  EPERM: "Give the user that runs the node read and write permission there",
  EROFS: "The file system is read-only: mount it for writing, then start the node again",
  EIO: "The disk may be failing: check it before the node starts again",
  ENOTDIR: "A part of this path is not a directory: name another state directory",
  EEXIST: "Something else has this name: move it away, or name another state directory",
};

/** Runs a file operation, turning an OS error into a `StateError` with the operation, path, reason and advice. */
export function step<T>(verb: string, path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw explained(verb, path, error);
  }
}

/** Returns the error that `step` throws. */
export function explained(verb: string, path: string, error: unknown): unknown {
  // A missing Deno permission is not a disk problem; the CLI reports it separately.
  if (isNamed(error, "NotCapable")) return error;
  const remedy = advice[osCode(error) ?? ""] ?? "Fix the cause, then start the node again";
  const message = `Cannot ${verb} ${path}: ${osReason(error)}. ${remedy}.`;
  return withDetail(new StateError(message, { cause: error }), { code: "file_operation", path });
}

/**
 * Runs every step, and ignores their failures. Only for releasing what no longer matters on disk: an error would skip
 * the other steps, hide an earlier error, or report finished work as failed.
 */
export function cleanUp(...steps: readonly (() => void)[]): void {
  // The system frees descriptors and locks at exit, and the next start removes temporary files.
  for (const run of steps) ignoreErrors(run);
}

/** Returns whether the path exists. Throws a `StateError` if that cannot be determined. */
export function exists({ files }: Machine, path: string): boolean {
  return files.existsSync?.(path) || step("access", path, () => absentAsNull(() => files.statSync(path))) !== null;
}

/** Runs a call; returns `null` if the file does not exist. */
export function absentAsNull<T>(run: () => T): T | null {
  try {
    return run();
  } catch (error) {
    if (isNamed(error, "NotFound")) return null;
    throw error;
  }
}

/** Returns the content of a file; `null` if it does not exist. Throws a `StateError`. */
export function readIfExists({ files }: Machine, path: string): Uint8Array | null {
  return step("read", path, () => absentAsNull(() => files.readFileSync(path)));
}

/** Deletes a file, if it exists. Throws a `StateError`. */
export function removeIfExists({ files }: Machine, path: string): void {
  step("remove", path, () => absentAsNull(() => files.removeSync(path)));
}

/** Opens a file. Throws a `StateError`. */
export function openFile({ files }: Machine, path: string, mode: OpenMode): OpenedFile {
  return step(mode.createNew ? "create" : "open", path, () => files.openSync(path, mode));
}

/** Uses a file and then closes it, like `using`, which some users' bundlers cannot parse. */
export function closing<T>(file: OpenedFile, use: (file: OpenedFile) => T): T {
  try {
    return use(file);
  } finally {
    file.close();
  }
}

export function temporaryPath(path: string): string {
  return `${path}.tmp`;
}

/**
 * Replaces the content of the file (mode 0600), and returns when it is durable. Throws a `StateError` if any step
 * fails. The old content stays until the rename. The caller must hold the lock.
 */
export function writeAtomically(machine: Machine, path: string, bytes: Uint8Array, chunkBytes?: number): void {
  const { files } = machine;
  const temporary = temporaryPath(path);
  const file = openFile(machine, temporary, { write: true, createNew: true, mode: 0o600 });
  try {
    closing(file, () => {
      step("write", temporary, () => writeAll(file, bytes, chunkBytes));
      inheritOwner(machine, temporary);
      step("sync", temporary, () => file.syncSync());
    });
    step("replace", path, () => files.renameSync(temporary, path));
  } catch (error) {
    cleanUp(() => files.removeSync(temporary));
    throw error;
  }
  syncDirectory(machine, dirname(path));
}

/**
 * Creates a file like `writeAtomically`, without blocking. `encode` runs in a later turn of the event loop, so that its
 * time does not add to the caller's. After a failure, the temporary file remains.
 */
export async function writeInBackground(machine: Machine, path: string, encode: () => Uint8Array): Promise<void> {
  const { files, os } = machine;
  const open = files.open?.bind(files);
  const rename = files.rename?.bind(files);
  if (open === undefined || rename === undefined) return writeAtomically(machine, path, encode());
  const attempt = <T>(verb: string, at: string, work: Promise<T>) =>
    work.catch((error) => Promise.reject(explained(verb, at, error)));
  const temporary = temporaryPath(path);
  const file = await attempt("create", temporary, open(temporary, { write: true, createNew: true, mode: 0o600 }));
  try {
    const bytes = encode();
    for (let written = 0; written < bytes.length;) {
      written += await attempt("write", temporary, file.write(bytes.subarray(written)));
    }
    inheritOwner(machine, temporary);
    await attempt("sync", temporary, file.sync());
  } finally {
    file.close();
  }
  await attempt("replace", path, rename(temporary, path));
  if (os === "windows") return;
  const directory = await attempt("sync the directory", dirname(path), open(dirname(path)));
  await attempt("sync the directory", dirname(path), directory.sync()).finally(() => directory.close());
}

export function syncFile(machine: Machine, path: string): void {
  closing(openFile(machine, path, { write: true }), (file) => step("sync", path, () => file.syncSync()));
}

/** Makes directory entries durable. Windows has no directory fsync and relies on its journal. */
export function syncDirectory({ files, os }: Machine, path: string): void {
  if (os === "windows") return;
  step("sync the directory", path, () => closing(files.openSync(path), (directory) => directory.syncSync()));
}

/** Creates the directory (mode 0700) and its parents durably, if they are missing. */
export function makeDirectory(machine: Machine, path: string): void {
  const missing: string[] = [];
  for (let at = path; !exists(machine, at) && dirname(at) !== at; at = dirname(at)) missing.push(at);
  step("create the directory", path, () => machine.files.mkdirSync(path, { recursive: true, mode: 0o700 }));
  for (const created of missing.reverse()) {
    inheritOwner(machine, created);
    syncDirectory(machine, dirname(created));
  }
}

/**
 * Chowns a new file to its directory's owner, so that running a node once as root does not lock out the service user.
 */
export function inheritOwner({ files }: Machine, path: string): void {
  if (files.chownSync === undefined) return;
  const [created, parent] = [path, dirname(path)].map((at) => files.statSync(at) as Deno.FileInfo);
  if (typeof parent?.uid !== "number" || parent.uid === created?.uid) return;
  // Only root can chown, and only root needs to.
  ignoreErrors(() => files.chownSync!(path, parent.uid!, parent.gid));
}

/** Opens a file for `read`, and returns its result; `null` if the file does not exist. Throws a `StateError`. */
export function reading<T>({ files }: Machine, path: string, read: (file: OpenedFile) => T): T | null {
  return step("read", path, () => {
    const file = absentAsNull(() => files.openSync(path, { read: true }));
    return file && closing(file, read);
  });
}

/** Fills a buffer from this offset on, and returns the part that the file has filled. */
export function readAt(file: OpenedFile, offset: number, buffer: Uint8Array): Uint8Array {
  file.seekSync(offset, FROM_START);
  let length = 0;
  for (let count; length < buffer.length && (count = file.readSync(buffer.subarray(length)));) length += count;
  return buffer.subarray(0, length);
}

/**
 * Like `readAt`, for files with checksums. A block that the disk cannot read is damage like any other, so it is
 * returned as zeros, and the caller still finds a second copy in another block.
 */
export function readBlocks(file: OpenedFile, offset: number, buffer: Uint8Array): Uint8Array {
  try {
    return readAt(file, offset, buffer);
  } catch (error) {
    if (osCode(error) !== "EIO") throw error;
  }
  const bytes = buffer.subarray(0, Math.max(file.seekSync(0, FROM_END) - offset, 0));
  const first = BLOCK_BYTES - offset % BLOCK_BYTES;
  if (bytes.length <= first) return bytes.fill(0);
  readBlocks(file, offset, bytes.subarray(0, first));
  for (let at = first; at < bytes.length; at += BLOCK_BYTES) {
    readBlocks(file, offset + at, bytes.subarray(at, at + BLOCK_BYTES));
  }
  return bytes;
}

/** Like `readIfExists`, with the rule of `readBlocks`. */
export function readAllBlocks(machine: Machine, path: string): Uint8Array | null {
  try {
    return readIfExists(machine, path);
  } catch (error) {
    if (osCode((error as Error).cause) !== "EIO") throw error;
    return reading(machine, path, (file) => readBlocks(file, 0, new Uint8Array(file.seekSync(0, FROM_END))));
  }
}

export function writeAt(file: OpenedFile, offset: number, bytes: Uint8Array): void {
  file.seekSync(offset, FROM_START);
  const written = file.writeSync(bytes);
  if (written < bytes.length) writeAll(file, bytes.subarray(written));
}

export function writeAll(file: OpenedFile, bytes: Uint8Array, chunkBytes = Infinity): void {
  for (let written = 0; written < bytes.length;) {
    written += file.writeSync(bytes.subarray(written, written + chunkBytes));
  }
}
