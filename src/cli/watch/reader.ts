import { signalChild } from "../shared/child.ts";
import { streamType } from "../shared/stdio.ts";

/**
 * Calls `onClosed` when the reader of standard output closes the pipe, as `| head -1` does. Deno only notices on the
 * next write, so this spawns GNU `tail`, which polls for it. Returns a function that stops monitoring.
 */
export function onStdoutClosed(onClosed: () => void): () => void {
  const mayRun = Deno.permissions.querySync({ name: "run", command: "tail" }).state === "granted";
  if (!mayRun || streamType(1) !== "pipe") return () => {};
  try {
    const args = ["-f", `--pid=${Deno.pid}`, "/dev/null"];
    const tail = new Deno.Command("tail", { args, stdin: "null", stdout: "inherit", stderr: "null" }).spawn();
    // Non-GNU `tail` lacks --pid and exits with an error, which is ignored.
    tail.status.then(({ signal }) => signal === "SIGPIPE" && onClosed());
    return () => signalChild(tail, "SIGTERM");
  } catch {
    return () => {};
  }
}
