// The platform on Node.js and Bun. The CommonJS build of the client uses this module in place of platform.ts.
import * as dgram from "node:dgram";
import * as fs from "node:fs";
import type { Socket } from "node:net";
import process from "node:process";
import { type ByteStream, type DatagramSocket, type Platform, startTimeout } from "./runtime.ts";

export const platform: Platform = {
  os: process.platform === "win32" ? "windows" : process.platform,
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
  listen({ hostname, port }) {
    const socket = dgram.createSocket(hostname.includes(":") ? "udp6" : "udp4");
    socket.bind(port, hostname);
    return new NodeSocket(socket, { transport: "udp", hostname, port });
  },
  connect: connectWithNode,
  async connectTls({ hostname: host, port }, signal, ca) {
    const [{ connect }, { isIP }] = [await import("node:tls"), await import("node:net")];
    signal.throwIfAborted();
    const socket = connect({ host, port, ...(!isIP(host) && { servername: host }), ...(ca && { ca }) }).setNoDelay();
    signal.addEventListener("abort", () => socket.destroy(signal.reason));
    return await streamAfter("secureConnect", socket, host, port);
  },
  startTimer: startTimeout,
};

async function connectWithNode(
  { hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">,
  signal?: AbortSignal,
): Promise<ByteStream> {
  const { connect } = await import("node:net");
  const socket = connect({ host: hostname, port, noDelay: true, keepAlive: true, ...(signal && { signal }) });
  return await streamAfter("connect", socket, hostname, port);
}

async function streamAfter(event: string, socket: Socket, hostname: string, port: number): Promise<ByteStream> {
  await new Promise<void>((resolve, reject) => socket.once(event, resolve).once("error", reject));
  return {
    address: { transport: "tcp", hostname, port },
    input: socket,
    write: (bytes) =>
      new Promise<void>((resolve, reject) => socket.write(bytes, (error) => error ? reject(error) : resolve())),
    close: () => void socket.destroy(),
  };
}

/** Adapts a `node:dgram` socket to Deno's API. */
class NodeSocket implements DatagramSocket {
  #queue: [Uint8Array, Deno.NetAddr][] = [];
  #receiver: { resolve(datagram: [Uint8Array, Deno.NetAddr]): void; reject(error: Error): void } | null = null;
  #closeReason: Error | null = null;

  /** Binding is asynchronous. Until it completes, `addr` is the requested address. */
  constructor(readonly socket: dgram.Socket, public addr: Deno.NetAddr) {
    socket.on("listening", () => {
      const { address, port } = socket.address();
      this.addr = { transport: "udp", hostname: address, port };
    });
    socket.on("message", (bytes, { address, port }) => {
      const datagram: [Uint8Array, Deno.NetAddr] = [bytes, { transport: "udp", hostname: address, port }];
      if (this.#receiver === null) this.#queue.push(datagram);
      else this.#receiver.resolve(datagram);
      this.#receiver = null;
    });
    socket.on("error", (error) => this.#stop(error));
  }

  bound(): Promise<void> {
    return new Promise((resolve, reject) => this.socket.once("listening", resolve).once("error", reject));
  }

  send(bytes: Uint8Array, to: Deno.Addr): Promise<number> {
    const { hostname, port } = to as Deno.NetAddr;
    return new Promise((resolve, reject) => {
      if (this.#closeReason !== null) return reject(this.#closeReason);
      this.socket.send(bytes, port, hostname, (error, sent) => error ? reject(error) : resolve(sent));
    });
  }

  receive(): Promise<[Uint8Array, Deno.Addr]> {
    const datagram = this.#queue.shift();
    if (datagram !== undefined) return Promise.resolve(datagram);
    if (this.#closeReason !== null) return Promise.reject(this.#closeReason);
    return new Promise((resolve, reject) => void (this.#receiver = { resolve, reject }));
  }

  close(): void {
    if (this.#closeReason !== null) return;
    this.socket.close();
    this.#stop(Object.assign(new Error("the socket is closed"), { name: "BadResource" }));
  }

  #stop(error: Error): void {
    this.#closeReason ??= error;
    this.#receiver?.reject(this.#closeReason);
    this.#receiver = null;
  }
}
