// A room of machines with real servers and real clients in one process, whose clock moves only when nothing else can happen. What they
// keep on their disks is real as well.
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { platform } from "../../src/platform/platform.ts";
import { Random } from "../../src/machine/random.ts";

type Datagram = [bytes: Uint8Array, from: Deno.Addr];

/** Until it is disposed of, every timer and every socket of this process is part of it, and chance is seeded. */
export class VirtualRoom implements Disposable {
  /** The time, in milliseconds. */
  nowMs = 0;
  /** How long a datagram takes, in milliseconds. */
  delayMs = 1;
  readonly #timers = new Map<number, { readonly fire: () => void; readonly dueMs: number }>();
  readonly #sockets = new Map<number, (datagram: Datagram) => void>();
  readonly #real = {
    listen: platform.listen,
    startTimer: platform.startTimer,
    performanceNow: performance.now,
    dateNow: Date.now,
    random: Math.random,
    setTimeout: globalThis.setTimeout,
    clearTimeout: globalThis.clearTimeout,
  };
  #timerCount = 0;
  #lastPort = 50_000;

  constructor() {
    platform.listen = ({ port }) => this.#open(port || ++this.#lastPort);
    const random = new Random(1);
    Math.random = () => random.unit();
    performance.now = () => this.nowMs;
    Date.now = () => 1_800_000_000_000 + this.nowMs;
    const setTimeout = (fire: () => void, delayMs = 0) => {
      this.#timers.set(++this.#timerCount, { fire, dueMs: this.nowMs + Math.max(delayMs, 0) });
      return this.#timerCount;
    };
    const clearTimeout = (id: number) => void this.#timers.delete(id);
    Object.assign(globalThis, { setTimeout, clearTimeout });
    platform.startTimer = (delayMs, fire) => {
      const id = setTimeout(fire, delayMs);
      return () => clearTimeout(id);
    };
  }

  /** Lets time pass until the promise is settled. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    promise.then(() => isSettled = true, () => isSettled = true);
    for (;;) {
      // Everything that can happen now happens first.
      await new Promise((resolve) => setImmediate(resolve));
      await new Promise((resolve) => setImmediate(resolve));
      if (isSettled) return await promise;
      const [next] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
      if (next === undefined) throw new Error("the promise waits for something that never happens");
      const [id, { fire, dueMs }] = next;
      this.#timers.delete(id);
      this.nowMs = Math.max(this.nowMs, dueMs);
      fire();
    }
  }

  /** Gives the process its clock and its sockets back. */
  [Symbol.dispose](): void {
    const { listen, startTimer, performanceNow, dateNow, random, setTimeout, clearTimeout } = this.#real;
    Math.random = random;
    platform.listen = listen;
    platform.startTimer = startTimer;
    performance.now = performanceNow;
    Date.now = dateNow;
    Object.assign(globalThis, { setTimeout, clearTimeout });
  }

  #open(port: number): DatagramSocket {
    const addr: Deno.NetAddr = { transport: "udp", hostname: "127.0.0.1", port };
    const arrived: Datagram[] = [];
    let waiting: PromiseWithResolvers<Datagram> | null = null;
    this.#sockets.set(port, (datagram) => {
      if (waiting === null) arrived.push(datagram);
      else waiting.resolve(datagram);
      waiting = null;
    });
    return {
      addr,
      send: (bytes, to) => {
        const copy = bytes.slice();
        setTimeout(() => this.#sockets.get((to as Deno.NetAddr).port)?.([copy, addr]), this.delayMs);
        return Promise.resolve(bytes.length);
      },
      receive: () => {
        const datagram = arrived.shift();
        if (datagram !== undefined) return Promise.resolve(datagram);
        waiting = Promise.withResolvers();
        return waiting.promise;
      },
      close: () => {
        this.#sockets.delete(port);
        waiting?.reject(Object.assign(new Error("closed"), { name: "BadResource" }));
      },
    };
  }
}
