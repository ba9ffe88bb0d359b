import { signalChild } from "../shared/child.ts";
import { streamType } from "../shared/stdio.ts";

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
