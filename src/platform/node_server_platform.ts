// The server's platform on Node.js. The CommonJS build uses this module in place of server_platform.ts.
import { once } from "node:events";
import { mkdtempSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { files } from "./node_files.ts";
import { Inbox, streamOf } from "./node_platform.ts";
import type { ByteStream, ServerPlatform, TcpListener } from "./runtime.ts";

export const serverPlatform: ServerPlatform = {
  runtime: "node",
  refusal: refusalOf(process.versions),
  files,
  makeTempDirSync: (prefix) => mkdtempSync(join(tmpdir(), prefix)),
  listenTcp,
  mayAsk: () => true,
  residentBytes() {
    try {
      return process.memoryUsage.rss();
    } catch {
      // That reads a file, and the application may have used up the descriptors.
      return 0;
    }
  },
};

/** Node.js 22.2 has added CRC-32. Bun lacks the cipher of our messages. */
export function refusalOf({ bun, node = "0" }: Readonly<Record<string, string | undefined>>): string | null {
  const [major = 0, minor = 0] = node.split(".").map(Number);
  if (bun === undefined && (major > 22 || (major === 22 && minor >= 2))) return null;
  return `A node cannot run on ${bun === undefined ? `Node.js ${node}` : "Bun"}: use Node.js 22.2 or later, or Deno. ` +
    "The client works here, so you can also connect to nodes that run in other processes.";
}

function listenTcp({ hostname: host, port }: Pick<Deno.NetAddr, "hostname" | "port">, backlog: number): TcpListener {
  const inbox = new Inbox<ByteStream>();
  const server = createServer({ noDelay: true, keepAlive: true }, (socket) => {
    // Node.js accepts at once, so the queue takes the place of the kernel's. A client that has left has no address.
    if (inbox.queue.length >= backlog || socket.remoteAddress === undefined) socket.destroy();
    else inbox.put(streamOf(socket, socket.remoteAddress, socket.remotePort!));
  });
  // A failed accept costs only that connection.
  server.on("error", () => {});
  // Workers of `node:cluster` would otherwise share the port.
  server.listen({ host, port, backlog, exclusive: true });
  return {
    bound: () => once(server, "listening"),
    accept: () => inbox.take(),
    close() {
      server.close();
      inbox.close();
      for (const stream of inbox.queue.splice(0)) stream.close();
    },
  };
}
