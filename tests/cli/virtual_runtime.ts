// Runs real servers and clients in one process, with real files but virtual sockets and time. The clock advances only
// when the event loop is idle.
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { platform } from "../../src/platform/platform.ts";
import { Random } from "../../src/machine/random.ts";

type Datagram = [bytes: Uint8Array, from: Deno.Addr];

/** Replaces the process's clocks, timers, UDP sockets and Math.random until disposed. */
export class VirtualRuntime implements Disposable {
  nowMs = 0;
  /** One-way datagram latency. */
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

  /** Advances virtual time until the promise settles. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    promise.then(() => isSettled = true, () => isSettled = true);
    for (;;) {
      // Drain pending tasks before advancing the clock.
      await new Promise((resolve) => setImmediate(resolve));
      await new Promise((resolve) => setImmediate(resolve));
      if (isSettled) return await promise;
      const [next] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
      if (next === undefined) throw new Error("deadlock: the promise is pending and no timer is set");
      const [id, { fire, dueMs }] = next;
      this.#timers.delete(id);
      this.nowMs = Math.max(this.nowMs, dueMs);
      fire();
    }
  }

  /** Restores the real clocks, timers and sockets. */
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
