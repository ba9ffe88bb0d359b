// The platform on Node.js and Bun.
import * as dgram from "node:dgram";
import dns from "node:dns/promises";
import { once } from "node:events";
import * as fs from "node:fs";
import type { LookupFunction, Socket } from "node:net";
import process from "node:process";
import { connectTls } from "./deno_streams.ts";
import { HostLookups } from "./host_lookups.ts";
import type { ByteStream, DatagramSocket, Platform } from "./runtime.ts";
import { startTimeout } from "./steady_timers.ts";

const lookups = new HostLookups(async (host) => (await dns.lookup(host, { all: true })).map(({ address }) => address));

/** Connections to URLs name their host. */
const lookup: LookupFunction = (host, { all }, done) => {
  lookups.find(host).then((ips) => {
    const found = ips.map((address) => ({ address, family: address.includes(":") ? 6 : 4 }));
    if (all) done(null, found);
    else done(null, found[0]!.address, found[0]!.family);
  }, (error) => done(error, []));
};

export const platform: Platform = {
  os: process.platform === "win32" ? "windows" : process.platform,
  hasDualStack: true,
  env: (name) => process.env[name],
  readFileSync: (path) => fs.readFileSync(path),
  openSync(path) {
    const fd = fs.openSync(path, "r");
    return {
      readSync: (buffer) => fs.readSync(fd, buffer) || null,
      statSync: () => fs.fstatSync(fd),
      close: () => fs.closeSync(fd),
    };
  },
  statSync(path) {
    const file = fs.statSync(path);
    return { mode: file.mode, isFile: file.isFile(), size: file.size, uid: file.uid, gid: file.gid };
  },
  listen: (address) => new NodeSocket({ transport: "udp", ...address }),
  connect: connectWithNode,
  async connectTls({ hostname: host, port }, signal, ca) {
    // Deno's `node:tls` accepts a forged version 1 certificate that names a trusted issuer.
    if ("Deno" in globalThis) return await connectTls({ hostname: host, port }, signal, ca);
    const { connect } = await import("node:tls");
    const { isIP } = await import("node:net");
    signal.throwIfAborted();
    const socket = connect({ host, port, lookup, ...(!isIP(host) && { servername: host }), ...(ca && { ca }) })
      .setNoDelay();
    signal.addEventListener("abort", () => socket.destroy(signal.reason));
    await once(socket, "secureConnect");
    return streamOf(socket, host, port);
  },
  lookUpHost: (host) => lookups.find(host),
  startTimer: startTimeout,
};

async function connectWithNode(
  { hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">,
  signal?: AbortSignal,
): Promise<ByteStream> {
  const { connect } = await import("node:net");
  const socket = connect({ host: hostname, port, lookup, noDelay: true, keepAlive: true, ...(signal && { signal }) });
  await once(socket, "connect");
  return streamOf(socket, hostname, port);
}

export function streamOf(socket: Socket, hostname: string, port: number): ByteStream {
  // Reads and writes report errors. Without a listener, one would also end the process.
  socket.on("error", () => {});
  return {
    address: { transport: "tcp", hostname, port },
    // The last writes may still be under way when reading ends.
    input: socket.iterator({ destroyOnReturn: false }),
    write: (bytes) =>
      new Promise<void>((resolve, reject) => socket.write(bytes, (error) => error ? reject(error) : resolve())),
    closeWrite: () => void socket.end(),
    close: () => void socket.destroy(),
  };
}

/** Holds what a socket has received, for one reader that asks for it in turn. */
export class Inbox<Item> {
  readonly queue: Item[] = [];
  closeReason: Error | null = null;
  #reader: { resolve(item: Item): void; reject(error: Error): void } | null = null;

  put(item: Item): void {
    if (this.#reader === null) this.queue.push(item);
    else this.#reader.resolve(item);
    this.#reader = null;
  }

  take(): Promise<Item> {
    if (this.queue.length > 0) return Promise.resolve(this.queue.shift()!);
    if (this.closeReason !== null) return Promise.reject(this.closeReason);
    return new Promise((resolve, reject) => void (this.#reader = { resolve, reject }));
  }

  close(reason: Error = Object.assign(new Error("the socket is closed"), { name: "BadResource" })): void {
    this.#reader?.reject(this.closeReason ?? reason);
    this.#reader = null;
    this.closeReason ??= reason;
  }
}

/** Adapts a `node:dgram` socket to Deno's API. */
class NodeSocket implements DatagramSocket {
  readonly #socket: dgram.Socket;
  readonly #inbox = new Inbox<[Uint8Array, Deno.NetAddr]>();
  readonly #binding: Promise<unknown>;

  /** Binding is asynchronous. Until it completes, `addr` is the requested address. */
  constructor(public addr: Deno.NetAddr) {
    const family = addr.hostname.includes(":") ? 6 : 4;
    // All addresses are numeric. The usual lookup would hold a datagram back until after a blocking save, or lose it at
    // `close`.
    const socket = dgram.createSocket({ type: `udp${family}`, lookup: (host, _, done) => done(null, host, family) });
    socket.on("listening", () => this.addr = { ...addr, port: socket.address().port });
    socket.on("message", (bytes, { address, port }) => {
      this.#inbox.put([bytes, { transport: "udp", hostname: address, port }]);
    });
    // A failed receive, as after an ICMP error, leaves the socket usable.
    socket.on("error", (error: NodeJS.ErrnoException) => error.syscall?.startsWith("recv") || this.#close(error));
    (this.#binding = once(socket, "listening")).catch(() => {});
    // Workers of `node:cluster` would otherwise share the port.
    (this.#socket = socket).bind({ address: addr.hostname, port: addr.port, exclusive: true });
  }

  bound(): Promise<unknown> {
    return this.#binding;
  }

  send(bytes: Uint8Array, to: Deno.Addr): Promise<number> {
    const { hostname, port } = to as Deno.NetAddr;
    return new Promise((resolve, reject) => {
      if (this.#inbox.closeReason !== null) return reject(this.#inbox.closeReason);
      this.#socket.send(bytes, port, hostname, (error, sent) => error ? reject(error) : resolve(sent));
    });
  }

  receive(): Promise<[Uint8Array, Deno.Addr]> {
    return this.#inbox.take();
  }

  close(): void {
    this.#close();
  }

  #close(reason?: Error): void {
    if (this.#inbox.closeReason === null) this.#socket.close();
    this.#inbox.close(reason);
  }
}
