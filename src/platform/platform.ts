// The functions that Deno, Node and Bun provide in different ways. The rest of the client does not depend on the runtime.
//
// Deno can also use the modules of Node. But a UDP round trip takes 50 us with its own socket and 150 us with `node:dgram`, and loading
// `node:fs` doubles the start-up time of a command.

/** The subset of Deno's UDP socket API that paxos uses. */
export interface DatagramSocket extends Pick<Deno.DatagramConn, "addr" | "send" | "close"> {
  /** Receives a datagram into the buffer. */
  receive(buffer?: Uint8Array): Promise<[Uint8Array, Deno.Addr]>;
}

/** A TCP connection. */
export interface ByteStream {
  /** The remote address. */
  readonly address: Deno.NetAddr;
  /** Incoming bytes. Each chunk is valid only until the next one is requested. */
  readonly input: AsyncIterable<Uint8Array>;
  /** Sends bytes. */
  write(bytes: Uint8Array): Promise<unknown>;
  /** Closes the connection. */
  close(): void;
}

/** The operations whose implementation depends on the JavaScript runtime. */
export interface Platform {
  /** The name of the operating system, as in `Deno.build.os`. */
  readonly os: string;
  /** Returns an environment variable. */
  env(name: string): string | undefined;
  readFileSync(path: string): Uint8Array;
  /** Returns the type, the size and the permissions of a file. */
  statSync(path: string): Pick<Deno.FileInfo, "mode" | "isFile" | "size">;
  /** Opens a UDP socket. */
  listen(address: Pick<Deno.NetAddr, "hostname" | "port">): DatagramSocket;
  /** Opens a TCP connection. `signal` aborts the attempt. */
  connect(address: Pick<Deno.NetAddr, "hostname" | "port">, signal?: AbortSignal): Promise<ByteStream>;
  /** Calls `fire` after the delay. Returns a function that cancels the timer. */
  startTimer(delayMs: number, fire: () => void): () => void;
}

/** Upper bound on the timers that a one-shot command starts. */
const ONE_SHOT_TIMERS = 50;

/** The current runtime. */
export const platform: Platform = "Deno" in globalThis ? await denoPlatform() : await nodePlatform();

async function denoPlatform(): Promise<Platform> {
  // Deno has its own sockets only with --unstable-net. Without the flag the function does not exist, although its type says so.
  const hasSockets = typeof Deno.listenDatagram === "function";
  const listenAsNode = hasSockets ? null : listenWith(await import("node:dgram"));
  let timers = 0;
  return {
    os: Deno.build.os,
    env: (name) => Deno.env.get(name),
    readFileSync: (path) => Deno.readFileSync(path),
    statSync: (path) => Deno.statSync(path),
    listen: listenAsNode ?? (({ hostname, port }) => Deno.listenDatagram({ transport: "udp", hostname, port })),
    connect: async ({ hostname, port }, signal) =>
      streamOf(await Deno.connect({ hostname, port, ...(signal && { signal }) })),
    // The first `setTimeout` call costs 8 ms, far more than a typical request, so only long-lived clients switch to it.
    startTimer(delayMs, fire) {
      if (++timers > ONE_SHOT_TIMERS) return startTimeout(Math.ceil(delayMs), fire);
      const signal = AbortSignal.timeout(Math.ceil(delayMs));
      signal.addEventListener("abort", fire);
      return () => signal.removeEventListener("abort", fire);
    },
  };
}

async function nodePlatform(): Promise<Platform> {
  const [fs, dgram, process] = await Promise.all([import("node:fs"), import("node:dgram"), import("node:process")]);
  return {
    os: process.platform === "win32" ? "windows" : process.platform,
    env: (name) => process.env[name],
    readFileSync: (path) => fs.readFileSync(path),
    statSync(path) {
      const file = fs.statSync(path);
      return { mode: file.mode, isFile: file.isFile(), size: file.size };
    },
    listen: listenWith(dgram),
    connect: connectWithNode,
    startTimer: startTimeout,
  };
}

function startTimeout(delayMs: number, fire: () => void): () => void {
  const timer = setTimeout(fire, delayMs);
  return () => clearTimeout(timer);
}

/** Adapts a Deno connection to `ByteStream`. */
export function streamOf(connection: Deno.TcpConn): ByteStream {
  connection.setNoDelay();
  // Without keepalive, an idle connection to a dead host would stay open forever.
  connection.setKeepAlive();
  let written: Promise<void> = Promise.resolve();
  const writeAll = async (bytes: Uint8Array) => {
    for (let at = 0; at < bytes.length;) at += await connection.write(bytes.subarray(at));
  };
  return {
    address: connection.remoteAddr as Deno.NetAddr,
    input: readChunks(connection),
    write: (bytes) => written = written.then(() => writeAll(bytes)),
    close: () => {
      try {
        connection.close();
      } catch {
        // Already closed.
      }
    },
  };
}

/** Reads into a buffer that grows on demand. Deno's streams hold 64 kB per connection, too much for thousands of them. */
async function* readChunks(connection: Deno.TcpConn): AsyncGenerator<Uint8Array> {
  let buffer = new Uint8Array(512);
  for (let count; (count = await connection.read(buffer)) !== null;) {
    yield buffer.subarray(0, count);
    if (count === buffer.length && count < 2 ** 17) buffer = new Uint8Array(4 * count);
  }
}

async function connectWithNode(
  { hostname, port }: Pick<Deno.NetAddr, "hostname" | "port">,
  signal?: AbortSignal,
): Promise<ByteStream> {
  const { connect } = await import("node:net");
  const socket = connect({ host: hostname, port, noDelay: true, keepAlive: true, ...(signal && { signal }) });
  await new Promise<void>((resolve, reject) => socket.once("connect", resolve).once("error", reject));
  return {
    address: { transport: "tcp", hostname, port },
    input: socket,
    write: (bytes) =>
      new Promise<void>((resolve, reject) => socket.write(bytes, (error) => error ? reject(error) : resolve())),
    close: () => void socket.destroy(),
  };
}

function listenWith(dgram: typeof import("node:dgram")): Platform["listen"] {
  return ({ hostname, port }) => {
    const socket = dgram.createSocket(hostname.includes(":") ? "udp6" : "udp4");
    socket.bind(port, hostname);
    return new NodeSocket(socket, { transport: "udp", hostname, port });
  };
}

/** Adapts a `node:dgram` socket to Deno's API. */
class NodeSocket implements DatagramSocket {
  #queue: [Uint8Array, Deno.NetAddr][] = [];
  #receiver: { resolve(datagram: [Uint8Array, Deno.NetAddr]): void; reject(error: Error): void } | null = null;
  #closeReason: Error | null = null;

  /** Binding is asynchronous. Until it completes, `addr` is the requested address. */
  constructor(readonly socket: import("node:dgram").Socket, public addr: Deno.NetAddr) {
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
