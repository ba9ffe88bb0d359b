// The part of the platform that only a node needs. It is separate, so that the client's bundle does not contain it.
import { streamOf } from "./platform.ts";
import type { ServerPlatform } from "./runtime.ts";

export const serverPlatform: ServerPlatform = "Deno" in globalThis
  ? {
    runtime: "deno",
    refusal: null,
    files: Deno,
    makeTempDirSync: (prefix) => Deno.makeTempDirSync({ prefix }),
    listenTcp({ hostname, port }, tcpBacklog) {
      const listener = Deno.listen({ hostname, port, tcpBacklog });
      return { accept: () => listener.accept().then(streamOf), close: () => listener.close() };
    },
    mayAsk: (kind) => Deno.permissions.querySync({ name: "sys", kind }).state === "granted",
    residentBytes: () => Deno.memoryUsage().rss,
  }
  : (await import("./node_server_platform.ts")).serverPlatform;
