// The server's platform on Node.js.
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync } from "node:fs";
import { createServer } from "node:net";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { ignoreErrors, isOutOfDescriptors } from "./errors.ts";
import { files } from "./node_files.ts";
import { Inbox, streamOf } from "./node_platform.ts";
import type { ByteStream, ServerPlatform, TcpListener } from "./runtime.ts";

/**
 * Node.js accepts at once, so a waiting connection takes a descriptor. Only this many may wait once descriptors have
 * run out.
 */
const FEW_WAITING = 64;

export const serverPlatform: ServerPlatform = {
  runtime: "node",
  refusal: refusalOf(process.versions),
  files,
  makeTempDirSync: (prefix) => mkdtempSync(join(tmpdir(), prefix)),
  makeTempFileSync(prefix) {
    const path = join(tmpdir(), prefix + crypto.randomUUID());
    closeSync(openSync(path, "wx", 0o600));
    return path;
  },
  listenTcp,
  mayAsk: () => true,
  mayRead: () => true,
  outputOf: (program, args) => ignoreErrors(() => spawnSync(program, args, { encoding: "utf8" }).stdout) ?? "",
  readKernelFiles: (paths) => paths.map((path) => ignoreErrors(() => readFileSync(path, "utf8")) ?? "").join(""),
  // That reads a file, and the application may have used up the descriptors.
  residentBytes: () => ignoreErrors(() => process.memoryUsage.rss()) ?? 0,
  oldSpaceBytes: () => oldSpaceBytesOf(`${process.env.NODE_OPTIONS ?? ""} ${process.execArgv.join(" ")}`),
};

/** The last occurrence of the flag counts. With 0, V8 chooses the size. */
export function oldSpaceBytesOf(flags: string): number | undefined {
  const [, mebibytes] = [...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1) ?? [];
  return Number(mebibytes) * 2 ** 20 || undefined;
}

/** An older Node.js would start, and fail at the first function that it lacks. Bun lacks the cipher of our messages. */
export function refusalOf({ bun, node = "0" }: Readonly<Record<string, string | undefined>>): string | null {
  if (bun === undefined && Number.parseInt(node) >= 26) return null;
  return `A node cannot run on ${bun === undefined ? `Node.js ${node}` : "Bun"}: use Node.js 26 or later, or Deno.` +
    (bun === undefined ? "" : " The client works here, so you can also connect to nodes that run in other processes.");
}

function listenTcp({ hostname: host, port }: Pick<Deno.NetAddr, "hostname" | "port">, backlog: number): TcpListener {
  const inbox = new Inbox<ByteStream | Error>();
  let maxWaiting = backlog;
  const keepOnly = (count: number): void => {
    for (const waiting of inbox.queue.splice(count)) if ("input" in waiting) waiting.close();
    maxWaiting = count;
  };
  const server = createServer({ noDelay: true, keepAlive: true, pauseOnConnect: true }, (socket) => {
    if (inbox.queue.length === 0) maxWaiting = backlog;
    // A client that has already left has no address.
    if (inbox.queue.length >= maxWaiting || socket.remoteAddress === undefined) return void socket.destroy();
    const lack = lackOfDescriptors();
    if (lack === null) return inbox.put(streamOf(socket, socket.remoteAddress, socket.remotePort!));
    socket.destroy();
    // Close the waiting connections first, because they are unauthenticated, unlike those in use.
    if (inbox.queue.length > FEW_WAITING) keepOnly(FEW_WAITING);
    else inbox.put(lack);
  });
  // A failed accept costs only that connection.
  server.on("error", () => {});
  // Workers of `node:cluster` would otherwise share the port.
  server.listen({ host, port, backlog, exclusive: true });
  return {
    bound: () => once(server, "listening"),
    accept: () => inbox.take().then((next) => "input" in next ? next : Promise.reject(next)),
    close() {
      server.close();
      inbox.close();
      keepOnly(0);
    },
  };
}

/**
 * Node.js drops connections silently when descriptors run out. The node must know, to free some for the application.
 */
function lackOfDescriptors(): Error | null {
  try {
    closeSync(openSync(devNull, "r"));
    return null;
  } catch (error) {
    return isOutOfDescriptors(error) ? error as Error : null;
  }
}
