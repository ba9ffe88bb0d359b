// Runs the command of a watch, and stops it together with its steps: the processes that it has started.
import { signalChild, startCommand } from "../shared/child.ts";
import { signalGroup } from "../shared/process_group.ts";
import type { Terminal } from "../shared/terminal.ts";
import { OrphanKiller } from "./orphan_killer.ts";
import { listProcesses } from "./process_list.ts";
import { ProcessTree } from "./process_tree.ts";

/** How long the steps of a stopped handler may outlive it. */
export const GRACE_MS = 5000;
const POLL_MS = 50;

export const STREAMS = { stdin: "piped", stdout: "inherit", stderr: "inherit" } as const;

/** A handler and its steps. */
interface Processes {
  /** Returns whether any of them is left. */
  signal(signal: Deno.Signal | 0): boolean;
}

export interface HandlerOptions {
  readonly command: readonly string[];
  readonly env: Record<string, string>;
  readonly input: string | Uint8Array<ArrayBuffer>;
  /** Stops the handler and its steps. */
  readonly signal: AbortSignal;
  readonly terminal: Terminal;
  readonly graceMs?: number;
}

/**
 * Returns the handler's exit code. After a stop, it returns only when no step can apply an old value any more: all get SIGTERM, and those
 * that outlive the handler by the grace period get SIGKILL. A handler that ends by itself may leave a daemon running.
 */
export async function runHandler(options: HandlerOptions, scope: "tree" | "child" = "tree"): Promise<number> {
  const { command, env, terminal } = options;
  await using killer = scope === "child" ? null : await OrphanKiller.start();
  const child = startCommand(command, { env, ...STREAMS }, terminal);
  if (typeof child === "number") return child;
  await killer?.follow(child);
  await using tree = scope === "child" ? null : new ProcessTree(child);
  return await awaitHandler(child, tree ?? { signal: (signal) => signalChild(child, signal) }, options);
}

type RunOptions = Pick<HandlerOptions, "input" | "signal" | "terminal" | "graceMs">;

/** The part of `runHandler` that runs in the handler's parent. */
export async function awaitHandler(
  child: Deno.ChildProcess,
  processes: Processes,
  options: RunOptions,
): Promise<number> {
  using _ = onAbort(options.signal, () => processes.signal("SIGTERM"));
  // The command need not read its input.
  new Blob([options.input]).stream().pipeTo(child.stdin).catch(() => {});
  const status = await child.status;
  if (!status.success) await noteFailure(status, options);
  await awaitSteps(processes, options);
  return status.code;
}

/** The exit code alone could be one of the watch's own. */
export async function noteFailure(status: Deno.CommandStatus, { signal, terminal }: RunOptions): Promise<void> {
  // Ctrl+C or a service manager may end the handler before this process learns of the stop.
  if (!signal.aborted) await pause();
  if (signal.aborted) return;
  const how = status.signal === null ? "has failed" : `was ended by ${status.signal}`;
  terminal.note(`the command ${how}, so the watch ends with its exit code, ${status.code}`);
}

export async function awaitSteps(
  processes: Processes,
  { signal, terminal, graceMs = GRACE_MS }: RunOptions,
): Promise<void> {
  const untilMs = performance.now() + graceMs;
  while (signal.aborted && processes.signal(0)) {
    if (performance.now() >= untilMs) {
      processes.signal("SIGKILL");
      terminal.note(`killed what the command had left running: it did not end within ${graceMs / 1000} s of SIGTERM`);
      break;
    }
    await pause();
  }
}

/** The process group that a child leads, if any. */
export function groupOf({ pid }: Deno.ChildProcess): Processes {
  return { signal: (signal) => signalGroup(pid, signal) && (signal !== 0 || !hasOnlyZombies(pid)) };
}

/** A signal also reaches the steps that have ended, until their new parent reaps them. */
function hasOnlyZombies(leaderPid: number): boolean {
  const running = listProcesses();
  return running.length > 0 && running.every(({ group }) => group !== leaderPid);
}

export function onAbort(signal: AbortSignal, listener: () => void): Disposable {
  signal.addEventListener("abort", listener);
  if (signal.aborted) listener();
  return { [Symbol.dispose]: () => signal.removeEventListener("abort", listener) };
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, POLL_MS));
}
