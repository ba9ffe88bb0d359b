// Replaces a file safely. A crash at any moment leaves either the old content or the new one.
import { osCode, osReason, StateError } from "../platform/errors.ts";
import { dirname } from "../platform/paths.ts";

/** The methods used of an open file. */
export type OpenedFile = Pick<
  Deno.FsFile,
  "writeSync" | "seekSync" | "syncSync" | "syncDataSync" | "tryLockSync" | "unlockSync" | "close"
>;

/** How to open a file. */
export type OpenMode = Pick<Deno.OpenOptions, "write" | "create" | "createNew" | "mode">;

/** The functions used of the file system. `Deno` has them all. */
export interface FileSystem {
  /** Creates a directory and its parents. */
  mkdirSync(path: string, options: { recursive: boolean; mode: number }): void;
  /** Opens a file. Without a mode, opens a directory to sync it. */
  openSync(path: string, mode?: OpenMode): OpenedFile;
  readFileSync(path: string): Uint8Array;
  /** Removes a file. */
  removeSync(path: string): void;
  /** Replaces a file by another in one step. */
  renameSync(from: string, to: string): void;
  /** Throws `Deno.errors.NotFound` if there is no such file. */
  statSync(path: string): unknown;
  /** Gives a file to another user. */
  chownSync?(path: string, uid: number, gid: number | null): void;
}

/** The file system and the operating system. Tests use their own, to see and fail any call. */
export interface Machine {
  readonly files: FileSystem;
  /** The operating system, as in `Deno.build.os`. */
  readonly os: typeof Deno.build.os;
}

const advice: Readonly<Record<string, string>> = {
  ENOSPC: "Free space on that disk, then start the node again",
  EDQUOT: "Free space within your quota on that disk, then start the node again",
  EACCES: "Give the user that runs the node the right to read and write there",
  EPERM: "Give the user that runs the node the right to read and write there",
  EROFS: "The file system is read-only: mount it for writing, then start the node again",
  EIO: "The disk may be failing: check it before the node starts again",
  ENOTDIR: "A part of this path is not a directory: name another state directory",
  EEXIST: "Something else has this name: move it away, or name another state directory",
};

/** Runs one step. If the system refuses, throws a `StateError` with the step, the path, the reason and what to do. */
export function step<T>(verb: string, path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    // Deno itself has refused, so the command line needs another permission.
    if (error instanceof Deno.errors.NotCapable) throw error;
    const whatToDo = advice[osCode(error) ?? ""] ?? "Fix the cause, then start the node again";
    throw new StateError(`Cannot ${verb} ${path}: ${osReason(error)}. ${whatToDo}.`, { cause: error });
  }
}

/** Returns whether the path exists. Throws a `StateError` if that cannot be determined. */
export function exists({ files }: Machine, path: string): boolean {
  const found = () => {
    files.statSync(path);
    return true;
  };
  return step("look for", path, () => absentAsNull(found)) ?? false;
}

/** Runs a call; returns `null` if the file does not exist. */
export function absentAsNull<T>(run: () => T): T | null {
  try {
    return run();
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return null;
    throw error;
  }
}

/** Returns the name of the temporary file for the new content. */
export function temporaryPath(path: string): string {
  return `${path}.tmp`;
}

/**
 * Replaces the content of the file (mode 0600), and returns when it is durable. Throws a `StateError` if any step fails. The old content
 * stays until the rename. The caller must hold the lock.
 */
export function writeAtomically(machine: Machine, path: string, bytes: Uint8Array): void {
  const { files } = machine;
  const temporary = temporaryPath(path);
  const file = step(
    "create",
    temporary,
    () => files.openSync(temporary, { write: true, createNew: true, mode: 0o600 }),
  );
  try {
    try {
      step("write", temporary, () => writeAll(file, bytes));
      inheritOwner(machine, temporary);
      step("sync", temporary, () => file.syncSync());
    } finally {
      file.close();
    }
    step("put the new file in the place of", path, () => files.renameSync(temporary, path));
  } catch (error) {
    try {
      files.removeSync(temporary);
    } catch {
      // Report the first error. The next start removes the temporary file.
    }
    throw error;
  }
  syncDirectory(machine, dirname(path));
}

/** Makes sure that everything written to the file is durable. */
export function syncFile({ files }: Machine, path: string): void {
  const file = step("open", path, () => files.openSync(path, { write: true }));
  try {
    step("sync", path, () => file.syncSync());
  } finally {
    file.close();
  }
}

/** Makes sure that the names in the directory are durable. Windows does this in its journal and has no such call. */
export function syncDirectory({ files, os }: Machine, path: string): void {
  if (os === "windows") return;
  step("sync the directory", path, () => {
    const directory = files.openSync(path);
    try {
      directory.syncSync();
    } finally {
      directory.close();
    }
  });
}

/** Creates the directory (mode 0700) and its parents durably, if they are missing. */
export function makeDirectory(machine: Machine, path: string): void {
  const missing: string[] = [];
  for (let at = path; !exists(machine, at) && dirname(at) !== at; at = dirname(at)) missing.push(at);
  step("make the directory", path, () => machine.files.mkdirSync(path, { recursive: true, mode: 0o700 }));
  for (const made of missing.reverse()) {
    inheritOwner(machine, made);
    syncDirectory(machine, dirname(made));
  }
}

/** Gives what root has made to the owner of the directory. So a node that root has started once still starts as its own user. */
export function inheritOwner({ files }: Machine, path: string): void {
  if (files.chownSync === undefined) return;
  const [made, around] = [path, dirname(path)].map((at) => files.statSync(at) as Deno.FileInfo);
  if (typeof around?.uid !== "number" || around.uid === made?.uid) return;
  try {
    files.chownSync(path, around.uid, around.gid);
  } catch {
    // Only root may do this, and other users need not.
  }
}

export function writeAll(file: OpenedFile, bytes: Uint8Array): void {
  for (let written = 0; written < bytes.length;) written += file.writeSync(bytes.subarray(written));
}
