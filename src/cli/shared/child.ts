import { escapeForTerminal } from "./escape.ts";
import type { Terminal } from "./terminal.ts";

/** The exit codes of shells and `timeout` for a command that cannot be started. */
const [NOT_EXECUTABLE, NOT_FOUND] = [126, 127];

/** Spawns a command. On failure, prints the reason and returns the exit code that a shell would. */
export function startCommand(
  [command = "", ...args]: readonly string[],
  options: Deno.CommandOptions,
  terminal: Terminal,
): Deno.ChildProcess | number {
  try {
    return new Deno.Command(command, { ...options, args }).spawn();
  } catch (error) {
    terminal.note(escapeForTerminal(`error: ${error instanceof Error ? error.message : String(error)}`));
    return error instanceof Deno.errors.NotFound ? NOT_FOUND : NOT_EXECUTABLE;
  }
}

/** Signals a child, and returns `false` if it has exited. Deno throws then, even before the code that awaits its status has run. */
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
