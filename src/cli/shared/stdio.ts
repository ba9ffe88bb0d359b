import { fstatSync, type Stats } from "node:fs";
import { ignoreErrors } from "../../system/platform/errors.ts";
import { signalChild } from "./child.ts";

type Fstat = (fd: number) => Pick<Stats, "isFIFO" | "isCharacterDevice">;

/** Classifies a standard stream. On Windows, fstat throws for the console and NUL, which are both devices. */
export function streamType(fd: number, fstat: Fstat = fstatSync): "pipe" | "device" | "other" {
  const stats = ignoreErrors(() => fstat(fd));
  if (stats === null) return "device";
  return stats.isFIFO() ? "pipe" : stats.isCharacterDevice() ? "device" : "other";
}

/**
 * Calls `onClosed` when the reader of standard output closes the pipe, as `| head -1` does. Deno only notices on the
 * next write, so this spawns GNU `tail`, which polls for it. Disposing of the result stops monitoring.
 */
export function onStdoutClosed(onClosed: () => void): Disposable | null {
  const mayRun = Deno.permissions.querySync({ name: "run", command: "tail" }).state === "granted";
  if (!mayRun || streamType(1) !== "pipe") return null;
  try {
    const args = ["-f", `--pid=${Deno.pid}`, "/dev/null"];
    const tail = new Deno.Command("tail", { args, stdin: "null", stdout: "inherit", stderr: "null" }).spawn();
    // Non-GNU `tail` lacks --pid and exits with an error, which is ignored.
    tail.status.then(({ signal }) => signal === "SIGPIPE" && onClosed());
    return { [Symbol.dispose]: () => signalChild(tail, "SIGTERM") };
  } catch {
    return null;
  }
}
