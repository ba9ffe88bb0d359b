// The functions that Deno, Node and Bun provide in different ways. The rest of the client does not depend on the
// runtime.
//
// Deno can also use the modules of Node. But a UDP round trip takes 50 us with its own socket and 150 us with
// `node:dgram`, and loading `node:fs` doubles the start-up time of a command.
import { connectTls, streamOf } from "./deno_streams.ts";
import type { Platform } from "./runtime.ts";
import { startTimeout } from "./steady_timers.ts";

export type { ByteStream, DatagramSocket, Platform } from "./runtime.ts";

/** Upper bound on the timers that a one-shot command starts. */
const ONE_SHOT_TIMERS = 50;

export const platform: Platform = "Deno" in globalThis ? await denoPlatform() : await nodePlatform();

async function denoPlatform(): Promise<Platform> {
  // Deno has its own sockets only with --unstable-net. Without the flag the function does not exist, although its type
  // says so.
  const hasSockets = typeof Deno.listenDatagram === "function";
  const listenAsNode = hasSockets ? null : (await nodePlatform()).listen;
  let timers = 0;
  return {
    os: Deno.build.os,
    // Windows sets IPV6_V6ONLY by default. Node.js clears it, but Deno has no way to, not even in its `node:` modules.
    hasDualStack: Deno.build.os !== "windows",
    env: (name) => isHidden(name) ? undefined : Deno.env.get(name),
    readFileSync: (path) => Deno.readFileSync(path),
    openSync: (path) => Deno.openSync(path),
    statSync: (path) => Deno.statSync(path),
    listen: listenAsNode ?? (({ hostname, port }) => Deno.listenDatagram({ transport: "udp", hostname, port })),
    connect: async ({ hostname, port }, signal) =>
      streamOf(await Deno.connect({ hostname, port, ...(signal && { signal }) })),
    connectTls,
    // The first `setTimeout` call costs 8 ms, far more than a typical request, so only long-lived clients switch to it.
    startTimer(delayMs, fire) {
      if (++timers > ONE_SHOT_TIMERS) return startTimeout(Math.ceil(delayMs), fire);
      const signal = AbortSignal.timeout(Math.ceil(delayMs));
      signal.addEventListener("abort", fire);
      return () => signal.removeEventListener("abort", fire);
    },
  };
}

/** A permission list that names only PAXOS_CONFIG must cause neither a prompt nor an error. */
function isHidden(variable: string): boolean {
  return /^PAXOS_(?!CONFIG$)/.test(variable) &&
    Deno.permissions.querySync({ name: "env", variable }).state !== "granted";
}

async function nodePlatform(): Promise<Platform> {
  return (await import("./node_platform.ts")).platform;
}
