// An in-memory network for client tests, with a virtual clock that advances only when all tasks are blocked.
import { PaxosClient } from "../../src/client/client.ts";
import type { ClientRequest, ClientResult } from "../../src/node/requests.ts";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { platform } from "../../src/platform/platform.ts";
import { decodeDatagram, encodeResponses } from "../../src/wire/datagram.ts";

/** A fake node: returns the response to a request, or `null` to drop it. */
export type Script = (request: ClientRequest) => ClientResult | null;

export interface ReceivedRequest {
  readonly atMs: number;
  readonly node: string;
  readonly request: ClientRequest;
}

/** Replaces the process's timers and sockets until it is disposed. */
export class VirtualNetwork implements Disposable {
  nowMs = 0;
  /** The response latency. */
  answerMs = 0;
  /** Every request that reached a node, in order. */
  readonly asked: ReceivedRequest[] = [];
  readonly #timers = new Map<number, { readonly fire: () => void; readonly dueMs: number }>();
  #timerCount = 0;
  readonly #real = {
    connect: platform.connect,
    listen: platform.listen,
    now: performance.now,
    startTimer: platform.startTimer,
  };
  readonly #setImmediate = globalThis.setImmediate;

  /** The nodes by name: A at port 1, B at port 2, and so on. */
  constructor(readonly nodes: Record<string, Script>) {
    platform.listen = () => this.#open();
    platform.connect = () => Promise.reject(new Error("ECONNREFUSED"));
    performance.now = () => this.nowMs;
    platform.startTimer = (delayMs, fire) => {
      const id = ++this.#timerCount;
      this.#timers.set(id, { fire, dueMs: this.nowMs + Math.max(delayMs, 0) });
      return () => void this.#timers.delete(id);
    };
  }

  /** Opens a client configured with the given nodes, or with all nodes by default. */
  async client(...names: string[]): Promise<PaxosClient> {
    const configured = names.length > 0 ? names : Object.keys(this.nodes);
    const nodes = Object.fromEntries(configured.map((name) => [name, { host: "127.0.0.1", port: portOf(name) }]));
    return await PaxosClient.open({ cluster: "test", nodes });
  }

  /** Advances the virtual clock until the promise settles. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    promise.then(() => isSettled = true, () => isSettled = true);
    while (true) {
      await new Promise((resolve) => this.#setImmediate(resolve));
      if (isSettled) return await promise;
      this.#fireNextTimer();
    }
  }

  /** Returns the distinct session IDs and sequence numbers of the updates sent to a node. */
  tags(node: string): string[] {
    const tags = this.asked.flatMap(({ node: asked, request }) =>
      asked === node && request.operation === "propose" ? [request.update.session.slice(1).join(" ")] : []
    );
    return [...new Set(tags)];
  }

  /** Restores the real clock and sockets. */
  [Symbol.dispose](): void {
    const { connect, listen, now, startTimer } = this.#real;
    platform.connect = connect;
    platform.listen = listen;
    performance.now = now;
    platform.startTimer = startTimer;
  }

  #fireNextTimer(): void {
    const [next] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
    if (next === undefined) throw new Error("deadlock: the promise is pending and no timer is set");
    const [id, { fire, dueMs }] = next;
    this.#timers.delete(id);
    this.nowMs = Math.max(this.nowMs, dueMs);
    fire();
  }

  #open(): DatagramSocket {
    const arrived: [Uint8Array, Deno.Addr][] = [];
    let waiting: { resolve(datagram: [Uint8Array, Deno.Addr]): void; reject(error: Error): void } | null = null;
    const arrive = (datagram: [Uint8Array, Deno.Addr]) => {
      if (waiting === null) arrived.push(datagram);
      else waiting.resolve(datagram);
      waiting = null;
    };
    return {
      addr: { transport: "udp", hostname: "127.0.0.1", port: 99 },
      send: (bytes, to) => {
        for (const answer of this.#answers(bytes, to as Deno.NetAddr)) {
          if (this.answerMs === 0) arrive([answer, to]);
          else platform.startTimer(this.answerMs, () => arrive([answer, to]));
        }
        return Promise.resolve(bytes.length);
      },
      receive: () => {
        const datagram = arrived.shift();
        if (datagram !== undefined) return Promise.resolve(datagram);
        return new Promise((resolve, reject) => waiting = { resolve, reject });
      },
      close: () => waiting?.reject(Object.assign(new Error("closed"), { name: "BadResource" })),
    };
  }

  #answers(bytes: Uint8Array, to: Deno.NetAddr): Uint8Array[] {
    const node = Object.keys(this.nodes).find((name) => portOf(name) === to.port);
    const decoded = decodeDatagram(new TextDecoder().decode(bytes));
    if (node === undefined || decoded.kind !== "requests") throw new Error(`to port ${to.port}: ${decoded.kind}`);
    return decoded.requests.flatMap((request) => {
      this.asked.push({ atMs: this.nowMs, node, request });
      const result = this.nodes[node]!(request);
      if (result === null) return [];
      const texts = encodeResponses([{ ...result, requestId: request.requestId, node }], "test");
      return texts.map((text) => new TextEncoder().encode(text));
    });
  }
}

function portOf(name: string): number {
  return name.charCodeAt(0) - 64;
}

/** Never answers. */
export const silent: Script = () => null;

export const CHOSEN: ClientResult = { result: "proposed", outcome: "chosen", instanceNumber: 7, text: null };
export const UNKNOWN: ClientResult = { result: "proposed", outcome: "unknown", instanceNumber: null, text: "expired" };
export const REFUSED: ClientResult = { result: "refused", reason: "busy" };

export const toMaster = (name: string): ClientResult => ({
  ...{ result: "redirected", master: name },
  address: `127.0.0.1:${portOf(name)}`,
});

export const value = (text: string | null): ClientResult => ({
  ...{ result: "value", value: text, instanceNumber: text === null ? null : 2 },
  ...{ nodeInstanceNumber: 3, read: "linearizable" },
});

/** Handles `open` requests with sequential session IDs, and delegates all others to `answer`. */
export function withSessions(answer: Script): Script {
  const opened: string[] = [];
  return (request) => {
    if (request.operation !== "open") return answer(request);
    if (!opened.includes(request.requestId)) opened.push(request.requestId);
    return { result: "opened", session: [3, `s${opened.indexOf(request.requestId) + 1}`] };
  };
}
