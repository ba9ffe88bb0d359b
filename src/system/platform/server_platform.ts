// The part of the platform that only a node needs. It is separate, so that the client's bundle does not contain it.
import { existsSync } from "node:fs";
import { ignoreErrors } from "./errors.ts";
import { streamOf } from "./deno_streams.ts";
import type { ServerPlatform } from "./runtime.ts";

export const serverPlatform: ServerPlatform = "Deno" in globalThis
  ? {
    runtime: "deno",
    refusal: null,
    files: Object.assign(Object.create(Deno), { existsSync }),
    makeTempDirSync: (prefix) => Deno.makeTempDirSync({ prefix }),
    makeTempFileSync: (prefix) => Deno.makeTempFileSync({ prefix }),
    listenTcp({ hostname, port }, tcpBacklog) {
      const listener = Deno.listen({ hostname, port, tcpBacklog });
      return { accept: () => listener.accept().then(streamOf), close: () => listener.close() };
    },
    spareHost: (host) =>
      ["127.0.0.1", host].find((host) =>
        Deno.permissions.querySync({ name: "net", host: host.includes(":") ? `[${host}]` : host }).state === "granted"
      ),
    tryTls: (hostname, cert, key) => Deno.listenTls({ hostname, port: 0, cert, key }).close(),
    mayAsk: (kind) => Deno.permissions.querySync({ name: "sys", kind }).state === "granted",
    mayRead: (path) => Deno.permissions.querySync({ name: "read", path }).state === "granted",
    outputOf(command, [...args]) {
      if (Deno.permissions.querySync({ name: "run", command }).state !== "granted") return "";
      return new TextDecoder().decode(ignoreErrors(() => new Deno.Command(command, { args }).outputSync())?.stdout);
    },
    // Deno itself opens these only with --allow-all.
    readKernelFiles: (paths) => serverPlatform.outputOf("cat", paths),
    residentBytes: () => Deno.memoryUsage().rss,
    // Deno does not document that a custom inspector has this effect, so `interruptionWarning` tests it.
    throwOnInterruption: (run) => void Deno.inspect({ [Symbol.for("Deno.customInspect")]: () => (run(), "") }),
    leaveAsyncContext() {
      const core = Object(Deno)[Object(Deno).internal]?.core;
      const outer = core?.getAsyncContext?.();
      core?.setAsyncContext?.(undefined);
      return () => core?.setAsyncContext?.(outer);
    },
  }
  : (await import("./node_server_platform.ts")).serverPlatform;
