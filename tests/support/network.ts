// UDP and TCP between simulated processes. No real socket is opened.
import { Random } from "../../src/machine/define/random.ts";
import { type DatagramSocket, platform } from "../../src/system/platform/platform.ts";
import { streamOf } from "../../src/system/platform/deno_streams.ts";
import type { Process, Scheduler } from "./scheduler.ts";

type Endpoint = Pick<Deno.NetAddr, "hostname" | "port">;
type Datagram = [bytes: Uint8Array, from: Deno.Addr];
type FakeNode = (text: string, reply: (text: string) => void) => void;

/** How often TCP tries again across a partition. */
const RETRANSMIT_MS = 400;
const MAX_DATAGRAM_BYTES = 65_507;

/** A queue with one asynchronous reader. */
class Inbox<T> {
  readonly #items: T[] = [];
  #reader: PromiseWithResolvers<T> | null = null;
  isClosed = false;

  constructor(readonly process: Process) {}

  put(item: T): void {
    if (this.#reader === null) this.#items.push(item);
    this.#reader?.resolve(item);
    this.#reader = null;
  }

  take(): Promise<T> {
    if (this.isClosed) return Promise.reject(new Deno.errors.BadResource("closed"));
    if (this.#items.length > 0) return Promise.resolve(this.#items.shift()!);
    return (this.#reader = Promise.withResolvers()).promise;
  }

  close(): void {
    this.isClosed = true;
    this.#reader?.reject(new Deno.errors.BadResource("closed"));
  }

  get isOpen(): boolean {
    return !this.isClosed && this.process.isAlive;
  }
}

export class Network {
  /** Whether packets from one host to another are dropped. */
  isCut: (from: string, to: string) => boolean = () => false;
  /** The fraction of datagrams that is lost. */
  loss = 0;
  /** Returns the one-way latency of the next packet. */
  latencyMs = (): number => this.#random.between(0.2, this.#random.chance(0.02) ? 40 : 2);
  readonly #random: Random;
  readonly #sockets = new Map<string, Inbox<Datagram>>();
  readonly #fakes = new Map<string, FakeNode>();
  readonly #listeners = new Map<string, Inbox<Deno.TcpConn>>();
  /** The function that closes each open end of a connection. */
  readonly #ends = new Map<() => void, Process>();
  #lastPort = 10_000;

  constructor(private readonly scheduler: Scheduler, seed: number) {
    this.#random = new Random(seed, 2);
    scheduler.replace(platform, {
      listen: ({ port }: Endpoint) => this.#openSocket(port),
      connect: async (to: Endpoint, signal?: AbortSignal) => streamOf(await this.#connect(to, signal)),
    });
    scheduler.replace(Deno, { listen: (at: Endpoint) => this.#listen(at) });
  }

  /** Kills a process. Its peers see their connections close, unless the whole host has lost power. */
  kill(process: Process, closesConnections: boolean): void {
    process.isAlive = false;
    for (const [close, owner] of this.#ends) if (owner === process && closesConnections) close();
  }

  /** Adds a fake UDP node on the current host. It receives each datagram during `send`, without latency or loss. */
  serve(port: number, node: FakeNode): void {
    this.#fakes.set(keyOf({ hostname: this.scheduler.current.host, port }), node);
  }

  #openSocket(port: number): DatagramSocket {
    const { scheduler, scheduler: { current } } = this;
    const addr: Deno.NetAddr = { transport: "udp", hostname: current.host, port: port || ++this.#lastPort };
    const inbox = new Inbox<Datagram>(current);
    if (this.#sockets.get(keyOf(addr))?.isOpen) throw new Deno.errors.AddrInUse(keyOf(addr));
    this.#sockets.set(keyOf(addr), inbox);
    return {
      addr,
      receive: () => inbox.take(),
      close: () => inbox.close(),
      send: (bytes, address) => {
        // Fake nodes have no TCP, so they take messages of any size this way.
        if (bytes.length > MAX_DATAGRAM_BYTES && this.#fakes.size === 0) {
          return Promise.reject(Object.assign(new Error("Message too long (os error 90)"), { code: "EMSGSIZE" }));
        }
        const to = address as Deno.NetAddr;
        const fake = this.#fakes.get(keyOf(to));
        fake?.(new TextDecoder().decode(bytes), (text) => inbox.put([new TextEncoder().encode(text), to]));
        const target = this.#sockets.get(keyOf(to));
        // Fake nodes never stop, so among them an unknown address is the sender's mistake.
        if (this.#fakes.size > 0 && !fake && !target) throw new Error(`no fake node listens at ${keyOf(to)}`);
        if (target?.isOpen && !this.isCut(addr.hostname, to.hostname) && !this.#random.chance(this.loss)) {
          const copy = bytes.slice();
          scheduler.schedule(this.latencyMs(), () => target.put([copy, addr]), target.process);
        }
        return Promise.resolve(bytes.length);
      },
    };
  }

  #listen(at: Endpoint): Pick<Deno.TcpListener, "accept" | "close"> {
    const inbox = new Inbox<Deno.TcpConn>(this.scheduler.current);
    this.#listeners.set(keyOf(at), inbox);
    return { accept: () => inbox.take(), close: () => inbox.close() };
  }

  #connect(to: Endpoint, signal?: AbortSignal): Promise<Deno.TcpConn> {
    const { scheduler, scheduler: { current } } = this;
    return new Promise((resolve, reject) => {
      signal?.addEventListener("abort", () => reject(signal.reason));
      if (this.#isBlocked(current.host, to.hostname)) return;
      scheduler.schedule(2 * this.latencyMs(), () => {
        const listener = this.#listeners.get(keyOf(to));
        if (!listener?.isOpen) return reject(new Deno.errors.ConnectionRefused(keyOf(to)));
        const [near, far] = [current, listener.process].map((process) => new Inbox<Uint8Array | null>(process));
        const accepted = this.#end(far!, near!, { hostname: current.host, port: ++this.#lastPort });
        scheduler.schedule(0, () => listener.put(accepted), listener.process);
        resolve(this.#end(near!, far!, to));
      });
    });
  }

  #isBlocked(a: string, b: string): boolean {
    return this.isCut(a, b) || this.isCut(b, a);
  }

  /** One end of a connection. `null` marks the end of the stream. */
  #end(own: Inbox<Uint8Array | null>, peer: Inbox<Uint8Array | null>, remote: Endpoint): Deno.TcpConn {
    const { scheduler } = this;
    const unsent: (Uint8Array | null)[] = [];
    let unread: Uint8Array | null = null;
    const deliver = () => {
      if (this.#isBlocked(own.process.host, peer.process.host)) scheduler.schedule(RETRANSMIT_MS, deliver);
      else for (const chunk of unsent.splice(0)) peer.put(chunk);
    };
    const send = (chunk: Uint8Array | null) => {
      // A host that has rebooted resets connections that it does not know.
      if (!peer.process.isAlive) scheduler.schedule(RETRANSMIT_MS, () => own.put(null), own.process);
      else if (unsent.push(chunk) === 1) scheduler.schedule(this.latencyMs(), deliver, peer.process);
    };
    const hangUp = () => void (this.#ends.delete(hangUp) && send(null));
    this.#ends.set(hangUp, own.process);
    return {
      remoteAddr: { transport: "tcp", ...remote },
      setNoDelay() {},
      setKeepAlive() {},
      async read(buffer: Uint8Array) {
        const chunk = unread ?? await own.take();
        if (chunk === null) return null;
        buffer.set(chunk.subarray(0, buffer.length));
        unread = chunk.length > buffer.length ? chunk.subarray(buffer.length) : null;
        return Math.min(chunk.length, buffer.length);
      },
      write(bytes: Uint8Array) {
        send(bytes.slice());
        return Promise.resolve(bytes.length);
      },
      close() {
        own.close();
        hangUp();
      },
    } as unknown as Deno.TcpConn;
  }
}

function keyOf({ hostname, port }: Endpoint): string {
  return `${hostname}:${port}`;
}
