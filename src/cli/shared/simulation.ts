// What `paxos sim` and `paxos check` share: workers and trace files.
import { ConfigurationError, osReason } from "../../system/platform/errors.ts";

/** The globals of a worker, which the compiler's default library lacks. */
export interface WorkerScope<Request, Answer> {
  onmessage: ((event: MessageEvent<Request>) => void) | null;
  postMessage(answer: Answer): void;
}

/** Returns whether a worker may read its module. Deno prints the error of one that may not, even if it is handled. */
export function mayStartWorker(module: URL): boolean {
  if (Deno.build.standalone || module.protocol !== "file:") return true;
  return Deno.permissions.querySync({ name: "read", path: module }).state === "granted";
}

/** Writes a trace as JSON Lines. `trace` calls `write` once per line. */
export function writeTraceFile(path: string, trace: (write: (line: string) => void) => void): void {
  const lines: string[] = [];
  trace((line) => lines.push(`${line}\n`));
  try {
    Deno.writeTextFileSync(path, lines.join(""));
  } catch (error) {
    const advice = "Choose a file in a writable directory";
    throw new ConfigurationError(`Cannot write the trace to ${path}: ${osReason(error)}. ${advice}.`, { cause: error });
  }
}
