// Runs the command of a watch, and stops it together with its steps: the processes that it has started.
import { signalChild, startCommand } from "../shared/child.ts";
import { signalGroup } from "../shared/process_group.ts";
import type { Terminal } from "../shared/terminal.ts";
import { OrphanKiller } from "./orphan_killer.ts";
import { listProcesses } from "./process_list.ts";
import { ProcessTree } from "./process_tree.ts";
import { type Scope, scopeFor } from "./scope.ts";

/** How long the steps of a stopped handler may outlive it. */
const GRACE_MS = 5000;
const POLL_MS = 50;

/** A handler and its steps. Disposing of it leaves them running. */
interface Processes extends AsyncDisposable {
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
  readonly scope?: Scope;
}

/**
 * Returns the handler's exit code. After a stop, it returns only when no step can apply an old value any more: all get SIGTERM, and those
 * that outlive the handler by the grace period get SIGKILL. A handler that ends by itself may leave a daemon running.
 */
export async function runHandler(options: HandlerOptions): Promise<number> {
  const { command, env, input, signal, terminal, graceMs = GRACE_MS, scope = scopeFor(command) } = options;
  const streams = { stdin: "piped", stdout: "inherit", stderr: "inherit" } as const;
  await using killer = scope === "child" ? null : new OrphanKiller();
  const child = startCommand(command, { env, ...streams, detached: scope === "group" }, terminal);
  if (typeof child === "number") return child;
  await killer?.follow(child);
  await using processes = processesOf(child, scope);
  const stop = () => void processes.signal("SIGTERM");
  signal.addEventListener("abort", stop);
  if (signal.aborted) stop();
  // The command need not read its input.
  new Blob([input]).stream().pipeTo(child.stdin).catch(() => {});
  const { code, signal: fatalSignal } = await child.status;
  // Ctrl+C or a service manager may end the handler before this process's listener has run.
  if (code !== 0 && !signal.aborted) await pause();
  signal.removeEventListener("abort", stop);
  // The exit code alone could be one of the watch's own.
  if (code !== 0 && !signal.aborted) {
    const how = fatalSignal === null ? "has failed" : `was ended by ${fatalSignal}`;
    terminal.note(`the command ${how}, so the watch ends with its exit code, ${code}`);
  }
  const untilMs = performance.now() + graceMs;
  while (signal.aborted && processes.signal(0)) {
    if (performance.now() >= untilMs) {
      processes.signal("SIGKILL");
      terminal.note(`killed what the command had left running: it did not end within ${graceMs / 1000} s of SIGTERM`);
      break;
    }
    await pause();
  }
  return code;
}

function processesOf(child: Deno.ChildProcess, scope: Scope): Processes {
  if (scope === "tree") return new ProcessTree(child);
  if (scope === "child") return { signal: (signal) => signalChild(child, signal), async [Symbol.asyncDispose]() {} };
  return {
    signal: (signal) => signalGroup(child.pid, signal) && (signal !== 0 || !hasOnlyZombies(child.pid)),
    async [Symbol.asyncDispose]() {},
  };
}

/** A signal also reaches the steps that have ended, until their new parent reaps them. */
function hasOnlyZombies(leaderPid: number): boolean {
  const running = listProcesses();
  return running.length > 0 && running.every(({ group }) => group !== leaderPid);
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, POLL_MS));
}
