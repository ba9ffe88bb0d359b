// Runs the command of a watch, and stops it together with its descendant processes.
import type { Given } from "../shared/arguments.ts";
import { signalChild, startCommand } from "../shared/child.ts";
import { streamType } from "../shared/stdio.ts";
import type { Terminal } from "../shared/terminal.ts";
import { Descendants, markerFor, type Origin } from "../../system/processes/descendants.ts";
import { OrphanKiller } from "../shared/orphan_killer.ts";
import { type PROCESS_OPTIONS, type Scope, scopeFor } from "./scope.ts";

/** Ctrl+C or a service manager may end the handler this long before this process's listener runs. */
const SIGNAL_DELAY_MS = 50;

export interface HandlerOptions {
  readonly command: readonly string[];
  readonly env: Record<string, string>;
  readonly input: string | Uint8Array<ArrayBuffer>;
  /** Stops the handler and its descendants. */
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
  readonly graceMs?: number;
  readonly scope?: Scope;
  readonly keepsDaemons?: boolean;
}

/** Runs the COMMAND of a watch once, and returns its exit code. */
export type Handler = (env: HandlerOptions["env"], input: HandlerOptions["input"]) => Promise<number>;

export function handlerOf(
  given: Given<{ options: typeof PROCESS_OPTIONS }> & { readonly COMMAND: readonly string[] },
  signal: AbortSignal,
  terminal: Terminal,
): Handler {
  const { COMMAND: command, "keep-daemons": keepsDaemons, "no-process-group": sharesGroup } = given;
  return (env, input) =>
    runHandler({ command, env, input, signal, terminal, keepsDaemons, scope: scopeFor(command, sharesGroup) });
}

/**
 * Returns the handler's exit code. After a stop, it returns only when no descendant can apply an old value any more:
 * all get SIGTERM, and those that outlive the handler by the grace period get SIGKILL. A handler that ends by itself
 * may leave a daemon running.
 */
export async function runHandler(options: HandlerOptions): Promise<number> {
  const { command, input, signal, terminal, graceMs, keepsDaemons = false, scope = scopeFor(command) } = options;
  const streams = { stdin: "piped", stdout: "inherit", stderr: "inherit" } as const;
  const marker = markerFor(crypto.randomUUID());
  await using killer = scope === "child" ? null : new OrphanKiller();
  await killer?.follow({ known: [], marker, keepsDaemons });
  const env = { ...options.env, [marker]: "1" };
  const child = startCommand(command, { env, ...streams, detached: scope === "group" }, terminal);
  if (typeof child === "number") return child;
  const origin: Origin = { known: [[child.pid, null]], marker, keepsDaemons };
  await killer?.follow(origin);
  await using descendants = killer && new Descendants({ ...origin, killer, terminal });
  const stop = () => descendants === null ? void signalChild(child, "SIGTERM") : descendants.terminate();
  signal.addEventListener("abort", stop);
  if (signal.aborted) stop();
  // The command need not read its input.
  new Blob([input]).stream().pipeTo(child.stdin).catch(() => {});
  const { code, signal: fatalSignal } = await child.status;
  if (code !== 0 && !signal.aborted) await new Promise((resolve) => setTimeout(resolve, SIGNAL_DELAY_MS));
  signal.removeEventListener("abort", stop);
  // Say that the command has failed, because its exit code alone could be mistaken for one of the watch's own.
  if (code !== 0 && !signal.aborted) {
    const how = fatalSignal === null ? "has failed" : `was ended by ${fatalSignal}`;
    terminal.note(`the command ${how}, so the watch ends with its exit code, ${code}`);
  }
  if (signal.aborted) await descendants?.stop(graceMs);
  return code;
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
