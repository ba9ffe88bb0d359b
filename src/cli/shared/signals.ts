// The signals that ask a command to stop.

/** Windows has Ctrl+C and Ctrl+Break, but no SIGTERM. */
export function stopSignals(os: typeof Deno.build.os): readonly Deno.Signal[] {
  return os === "windows" ? ["SIGINT", "SIGBREAK"] : ["SIGINT", "SIGTERM"];
}

/**
 * Calls `stop` on a stop signal, and returns a function that removes the listeners. SIGHUP also stops the command,
 * unless it runs under `nohup` or `survives` is set.
 */
export function onStopSignal(stop: () => void, survives = false): () => void {
  // Adding a listener overrides the disposition set by `nohup`, so check it first.
  const hangUp = survives || ignoresHangUp() ? () => {} : stop;
  const listeners = stopSignals(Deno.build.os).map((signal) => [signal, stop] as const);
  if (Deno.build.os !== "windows") listeners.push(["SIGHUP", hangUp]);
  for (const [signal, listener] of listeners) Deno.addSignalListener(signal, listener);
  return () => {
    for (const [signal, listener] of listeners) Deno.removeSignalListener(signal, listener);
  };
}

/** Linux exposes ignored signals as a bit mask whose lowest bit is SIGHUP. Returns `false` on other systems. */
function ignoresHangUp(): boolean {
  const path = "/proc/self/status";
  if (Deno.permissions.querySync({ name: "read", path }).state !== "granted") return false;
  try {
    const ignored = /^SigIgn:\s*([0-9a-f]+)$/m.exec(Deno.readTextFileSync(path))?.[1];
    return ignored !== undefined && (BigInt(`0x${ignored}`) & 1n) === 1n;
  } catch {
    return false;
  }
}
