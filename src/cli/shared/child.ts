import { escapeForTerminal } from "../../system/platform/escape.ts";
import type { Terminal } from "./terminal.ts";

/** The exit code of shells and `timeout` for a command that exists, but cannot be started. */
const NOT_EXECUTABLE = 126;
/** The exit code of shells and `timeout` for a command that does not exist. */
const NOT_FOUND = 127;
const MAX_SHEBANG_BYTES = 512;

/** Spawns a command. On failure, prints the reason and returns the exit code that a shell would. */
export function startCommand(
  [command = "", ...args]: readonly string[],
  options: Deno.CommandOptions,
  terminal: Terminal,
): Deno.ChildProcess | number {
  try {
    return new Deno.Command(command, { ...options, args }).spawn();
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    const isNotFound = error instanceof Deno.errors.NotFound;
    // The path at which the command was found on the PATH appears only in the error's message.
    const file = /^Failed to spawn '(.*)': No such file/s.exec(message)?.[1];
    const reason = isNotFound && file !== undefined ? missingInterpreter(file) : null;
    terminal.note(escapeForTerminal(`error: ${reason ?? message}`));
    return isNotFound ? NOT_FOUND : NOT_EXECUTABLE;
  }
}

/**
 * The system reports a missing interpreter as if the script itself were missing. Returns `null` if the file is no
 * script.
 */
function missingInterpreter(file: string): string | null {
  const interpreter = /^#![ \t]*([^ \t\n]+)/.exec(startOf(file, MAX_SHEBANG_BYTES))?.[1];
  if (interpreter === undefined) return null;
  const advice = interpreter.endsWith("\r")
    ? "the file has Windows line ends (CRLF), so convert them to LF"
    : "install it, or correct that line";
  return `cannot run ${file}: the interpreter ${JSON.stringify(interpreter)} in its #! line is missing: ${advice}`;
}

/** Returns "" unless the file is readable and regular. Opening a FIFO could block, or take another reader's data. */
export function startOf(file: string, maxBytes: number): string {
  try {
    if (Deno.permissions.querySync({ name: "read", path: file }).state !== "granted") return "";
    if (!Deno.statSync(file).isFile) return "";
    using opened = Deno.openSync(file);
    const bytes = new Uint8Array(maxBytes);
    return new TextDecoder().decode(bytes.subarray(0, opened.readSync(bytes) ?? 0));
  } catch {
    return "";
  }
}

/**
 * Signals a child, and returns `false` if it has exited. Deno throws then, even before the code that awaits its status
 * has run.
 */
export function signalChild(child: Deno.ChildProcess, signal: Deno.Signal | 0): boolean {
  try {
    child.kill(signal);
    return true;
  } catch (error) {
    if (error instanceof TypeError || error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}

/** PID 1 inherits orphaned processes, and Deno can only reap the children that it has spawned. */
export function warnIfInit(terminal: Terminal): void {
  if (Deno.pid !== 1) return;
  terminal.note(
    "warning: paxos runs as PID 1 and cannot reap orphaned processes: use an init, such as `docker run --init`",
  );
}

/** Returns the lines of a UTF-8 stream. An incomplete last line is dropped. */
export async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string, void, void> {
  let rest = "";
  for await (const chunk of stream.pipeThrough(new TextDecoderStream() as TransformStream<Uint8Array, string>)) {
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
}
