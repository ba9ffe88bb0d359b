// The signals that ask a command to stop.

/** Windows has Ctrl+C and Ctrl+Break, but no SIGTERM. */
export function stopSignals(os: typeof Deno.build.os): readonly Deno.Signal[] {
  return os === "windows" ? ["SIGINT", "SIGBREAK"] : ["SIGINT", "SIGTERM"];
}

/**
 * Calls `stop` on a stop signal, and returns a function that removes the listeners. SIGHUP also stops the command,
 * unless it has no terminal, as under `nohup`, or `survives` is set.
 */
export function onStopSignal(stop: (signal: Deno.Signal) => void, survives = false): () => void {
  const listeners = stopSignals(Deno.build.os).map((signal): [Deno.Signal, () => void] => [signal, () => stop(signal)]);
  if (Deno.build.os !== "windows") {
    // Deno replaces the disposition that `nohup` sets, but `nohup` also moves both output streams off the terminal.
    const ignoresHangUp = survives || !(Deno.stdout.isTerminal() || Deno.stderr.isTerminal());
    listeners.push(["SIGHUP", ignoresHangUp ? () => {} : () => stop("SIGHUP")], ["SIGUSR1", closeDebugger]);
  }
  for (const [signal, listener] of listeners) Deno.addSignalListener(signal, listener);
  return () => {
    for (const [signal, listener] of listeners) Deno.removeSignalListener(signal, listener);
  };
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
