// A client on a network in memory, and on a clock that moves only when nothing else can happen.
import { PaxosClient } from "../../src/client/client.ts";
import type { ClientRequest, ClientResult } from "../../src/node/requests.ts";
import type { DatagramSocket } from "../../src/net/datagram_socket.ts";
import { platform } from "../../src/platform/platform.ts";
import { decodeDatagram, encodeResponses } from "../../src/wire/datagram.ts";

/** What a node answers to a request; `null`: nothing. */
export type Script = (request: ClientRequest) => ClientResult | null;

/** A request that has reached a node. */
export interface Asked {
  /** When, in milliseconds. */
  readonly atMs: number;
  /** Whom. */
  readonly node: string;
  /** What. */
  readonly request: ClientRequest;
}

/** Until it is disposed of, every timer and every socket of this process is part of it. */
export class VirtualNetwork implements Disposable {
  /** The time, in milliseconds. */
  nowMs = 0;
  /** How long an answer takes, in milliseconds. */
  answerMs = 0;
  /** All that nodes were asked, in order. */
  readonly asked: Asked[] = [];
  readonly #timers = new Map<number, { readonly fire: () => void; readonly dueMs: number }>();
  #timerCount = 0;
  readonly #real = {
    connect: platform.connect,
    listen: platform.listen,
    now: performance.now,
    startTimer: platform.startTimer,
  };
  readonly #turn = globalThis.setImmediate;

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

  /** A client that is configured with these nodes; with all of them, if none is named. */
  async client(...names: string[]): Promise<PaxosClient> {
    const configured = names.length > 0 ? names : Object.keys(this.nodes);
    const nodes = Object.fromEntries(configured.map((name) => [name, { host: "127.0.0.1", port: portOf(name) }]));
    return await PaxosClient.open({ cluster: "test", nodes });
  }

  /** Lets time pass until the promise is settled. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    promise.then(() => isSettled = true, () => isSettled = true);
    while (true) {
      await new Promise((resolve) => this.#turn(resolve));
      if (isSettled) return await promise;
      this.#passTime();
    }
  }

  /** The sessions and numbers of the updates that a node was asked to propose, each once. */
  tags(node: string): string[] {
    const tags = this.asked.flatMap(({ node: asked, request }) =>
      asked === node && request.operation === "propose" ? [request.update.session.slice(1).join(" ")] : []
    );
    return [...new Set(tags)];
  }

  /** Gives the process its clock and its sockets back. */
  [Symbol.dispose](): void {
    const { connect, listen, now, startTimer } = this.#real;
    platform.connect = connect;
    platform.listen = listen;
    performance.now = now;
    platform.startTimer = startTimer;
  }

  #passTime(): void {
    const [next] = [...this.#timers].sort(([, a], [, b]) => a.dueMs - b.dueMs);
    if (next === undefined) throw new Error("the promise waits for something that never happens");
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
export const DOUBT: ClientResult = { result: "proposed", outcome: "unknown", instanceNumber: null, text: "expired" };
export const REFUSED: ClientResult = { result: "refused", reason: "busy" };

export const toMaster = (name: string): ClientResult => ({
  ...{ result: "redirected", master: name },
  address: `127.0.0.1:${portOf(name)}`,
});

export const value = (text: string | null): ClientResult => ({
  ...{ result: "value", value: text, instanceNumber: text === null ? null : 2 },
  ...{ nodeInstanceNumber: 3, read: "linearizable" },
});

/** Opens session after session, and answers everything else like that. */
export function withSessions(answer: Script): Script {
  const opened: string[] = [];
  return (request) => {
    if (request.operation !== "open") return answer(request);
    if (!opened.includes(request.requestId)) opened.push(request.requestId);
    return { result: "opened", session: [3, `s${opened.indexOf(request.requestId) + 1}`] };
  };
}
