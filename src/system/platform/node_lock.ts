// File locks, which Node.js lacks. They conflict with those of Deno, and end when the file is closed or the process
// dies.
import { spawnSync } from "node:child_process";
import { closeSync, constants, openSync } from "node:fs";
import process from "node:process";
import { osCode } from "./errors.ts";

/** The flags with which `open` itself locks: O_EXLOCK on macOS, and libuv's UV_FS_O_EXLOCK on Windows. */
const LOCK_FLAGS =
  ({ darwin: 0x20 | constants.O_NONBLOCK, win32: 0x1000_0000 } as Record<string, number>)[process.platform];

/**
 * Returns a descriptor that holds an exclusive lock on the file; `null` if another does. Throws if no lock is possible.
 */
export function openLocked(path: string): number | null {
  const fd = tryOpenLocked(path);
  if (fd === null) return null;
  let second: number | null = null;
  try {
    // Agreement depends on this lock, and a system that ignores the flags or the call would not say so.
    if ((second = tryOpenLocked(path)) === null) return fd;
    throw new Error("locks have no effect there: use a state directory on a local disk");
  } catch (error) {
    for (const open of [fd, second]) if (open !== null) closeSync(open);
    throw error;
  }
}

function tryOpenLocked(path: string): number | null {
  let fd: number;
  try {
    fd = openSync(path, constants.O_WRONLY | (LOCK_FLAGS ?? 0));
  } catch (error) {
    if (["EAGAIN", "EBUSY"].includes(osCode(error) ?? "")) return null;
    throw error;
  }
  if (LOCK_FLAGS !== undefined) return fd;
  // The lock belongs to the open file, so it outlives the program that takes it.
  const { status, error, stderr } = spawnSync("flock", ["-xn", "3"], { stdio: ["ignore", "ignore", "pipe", fd] });
  if (status === 0) return fd;
  closeSync(fd);
  if (status === 1 && stderr.length === 0) return null;
  if (osCode(error) !== "ENOENT") throw error ?? new Error(String(stderr).trim() || "the program flock has failed");
  throw new Error(
    "on Node.js, a lock requires the program flock, which is not in the PATH: install util-linux or BusyBox",
  );
}
