// Serves GET and HEAD with the runtime's own HTTP server, for a node that shares its process with an application.
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Server as HttpsServer } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { NetworkError, osReason } from "../../../system/platform/errors.ts";
import type { HttpAddress } from "../http_address.ts";
import { text } from "../responses.ts";
import { type Certificate, Exchange, type Handler } from "./exchange.ts";

/** The application needs the other descriptors. A browser opens up to six connections. */
const MAX_CONNECTIONS = 256;
/** Longer than a long poll, and than the pause between two pings of a stream. */
const IDLE_MS = 120_000;

interface ReadOnlyServer {
  readonly hostname: string;
  readonly port: number;
  /** Gives new connections the certificate, if that has changed. */
  reloadCertificate(): void;
  close(): Promise<void>;
}

/** Rejects with a `NetworkError` if it cannot listen. */
export async function listenForReads(
  { host, port }: HttpAddress,
  certificate: Certificate | undefined,
  handler: Handler,
): Promise<ReadOnlyServer> {
  // An error ends only that connection.
  const onRequest = (request: IncomingMessage, response: ServerResponse): void =>
    void answer(request, response, handler).catch(() => response.destroy());
  let { cert, key } = certificate ?? {};
  const server = cert === undefined
    ? (await import("node:http")).createServer(onRequest)
    : (await import("node:https")).createServer({ cert, key }, onRequest);
  // The server's own list lacks those that have not finished their TLS handshake.
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => sockets.add(socket.on("close", () => sockets.delete(socket))));
  server.maxConnections = MAX_CONNECTIONS;
  server.timeout = IDLE_MS;
  try {
    // The listener stays, because an error in accepting a connection would otherwise end the process.
    await new Promise<void>((resolve, reject) => server.on("error", reject).listen(port, host, resolve));
  } catch (error) {
    const advice = "Give the option http another address or a free port";
    throw new NetworkError(`Cannot serve HTTP on ${host}, port ${port}: ${osReason(error)}. ${advice}.`, {
      cause: error,
    });
  }
  const bound = server.address() as AddressInfo;
  return {
    hostname: bound.address,
    port: bound.port,
    reloadCertificate() {
      if (certificate?.cert === cert) return;
      ({ cert, key } = certificate!);
      (server as HttpsServer).setSecureContext({ cert, key });
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
        for (const socket of sockets) socket.destroy();
      }),
  };
}

async function answer(request: IncomingMessage, response: ServerResponse, handler: Handler): Promise<void> {
  const { method = "", url = "", headers, socket } = request;
  const address = { transport: "tcp", hostname: socket.remoteAddress ?? "", port: socket.remotePort ?? 0 } as const;
  const reset = (): void => void response.destroy();
  const link = { address, idleSinceMs: Infinity, drain: reset, assign: () => true };
  const get = (name: string): string | null => headers[name]?.toString() ?? null;
  const exchange = new Exchange(method, url.startsWith("/") ? `http://node${url}` : url, { get }, { link, reset });
  // A write to a closed connection never calls back. Racing each with one promise would keep them all until the close.
  let endWrite: ((value?: unknown) => void) | undefined;
  response.on("close", () => {
    exchange.disconnected();
    endWrite?.();
  });
  const found = method === "GET" || method === "HEAD"
    ? await handler(exchange)
    : text(405, "an embedded node serves only reads: write through the application", { allow: "GET, HEAD" });
  try {
    const { status, body } = found;
    response.writeHead(status, Object.fromEntries(found.headers));
    if (body === null || method === "HEAD") found.discard();
    else {
      const write = (piece: Uint8Array) =>
        new Promise((done) => response.destroyed ? done(null) : response.write(piece, endWrite = done));
      await exchange.sendBody(typeof body === "string" ? new TextEncoder().encode(body) : body, write);
    }
    response.end();
  } finally {
    exchange.end();
  }
}
