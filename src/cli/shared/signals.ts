// The signals that ask a command to stop.
import { IS_UNDER_NPX } from "./self.ts";

const SHELL = "/bin/sh";

/** The exit codes that a shell reports for a process that these signals have ended. */
const EXIT_CODES: Partial<Record<Deno.Signal, number>> = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

let isUnderNohup: boolean | undefined;
/** One entry for each call of `onStopSignal` that is still in effect. */
const registrations = new Set<object>();

/**
 * Windows has Ctrl+C and Ctrl+Break. Deno also reports a closed console there as SIGHUP, and a logoff or shutdown as
 * SIGTERM. Those are left out: Windows ends the process as soon as Deno's handler returns, which does not wait for a
 * listener.
 */
export function stopSignals(os: typeof Deno.build.os): readonly Deno.Signal[] {
  return os === "windows" ? ["SIGINT", "SIGBREAK"] : ["SIGINT", "SIGTERM"];
}

/**
 * Calls `stop` on a stop signal, and returns a function that removes the listeners. SIGHUP also stops the command,
 * unless it runs under `nohup`, or `survives` is set.
 */
export function onStopSignal(stop: (signal: Deno.Signal) => void, survives = false): () => void {
  const listeners = stopSignals(Deno.build.os).map((signal): [Deno.Signal, () => void] => [signal, () => stop(signal)]);
  if (Deno.build.os !== "windows") {
    // Deno's first listener, for any signal, replaces the disposition that `nohup` has set.
    const ignoresHangUp = survives || (isUnderNohup ??= inheritsIgnoredHangUp());
    listeners.push(["SIGHUP", ignoresHangUp ? () => {} : () => stop("SIGHUP")], ["SIGUSR1", closeDebugger]);
  }
  for (const [signal, listener] of listeners) Deno.addSignalListener(signal, listener);
  registrations.add(listeners);
  return () => {
    registrations.delete(listeners);
    for (const [signal, listener] of listeners) Deno.removeSignalListener(signal, listener);
  };
}

/** Returns a controller that a stop signal aborts, until it is disposed. */
export function abortOnStopSignal(): AbortController & Disposable {
  const controller = new AbortController();
  return Object.assign(controller, { [Symbol.dispose]: onStopSignal(() => controller.abort()) });
}

/**
 * Exits on a stop signal that the command does not handle. PID 1 needs this: Deno would raise the signal again with its
 * default action, which the kernel ignores for PID 1, and then crash.
 */
export function exitOnUnhandledSignals(): void {
  onStopSignal((signal) => {
    if (registrations.size === 1) Deno.exit(EXIT_CODES[signal]);
  });
}

/**
 * Returns whether SIGHUP is ignored, by letting a child that inherits the disposition send it to itself. /proc would
 * need `--allow-all`, and macOS has none. If that is impossible, it guesses: `nohup` moves both output streams off the
 * terminal.
 */
function inheritsIgnoredHangUp(): boolean {
  try {
    // Node.js, which runs npx, resets the disposition.
    if (!IS_UNDER_NPX && Deno.permissions.querySync({ name: "run", command: SHELL }).state === "granted") {
      return new Deno.Command(SHELL, { args: ["-c", "kill -HUP $$"], clearEnv: true }).outputSync().success;
    }
  } catch {
    // A minimal container has no shell.
  }
  return !(Deno.stdout.isTerminal() || Deno.stderr.isTerminal());
}

/**
 * Log rotation often sends SIGUSR1, on which `deno run` opens a debugger for every local user. No flag prevents that,
 * and it may happen after this listener has run.
 */
async function closeDebugger(): Promise<void> {
  if (Deno.build.standalone) return;
  const inspector = await import("node:inspector");
  for (const delayMs of [0, 10, 100, 1000]) setTimeout(() => inspector.close(), delayMs);
}
