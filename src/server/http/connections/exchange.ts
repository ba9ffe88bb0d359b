// One request and its response, whatever the version of HTTP. The runtime's `Request` and `Response` would double the
// cost of a read.
import type { Holder, Release } from "../pool.ts";
import type { HttpRequest, RequestHeaders } from "../requests.ts";
import type { HttpResponse } from "../responses.ts";
import { OTHERS } from "../shares.ts";

/** A long body is written in pieces of this size, so that its progress shows. */
const PIECE_BYTES = 65_536;

/** Shared, because thousands of long polls can end at once, and each default reason would capture a stack. */
const OVER = new Error("the exchange is over");

/** The certificate of the service, as PEM. If it changes, new connections get the new one. */
export interface Certificate {
  /** The certificate chain. */
  readonly cert: string;
  readonly key: string;
  /** The host names that it is valid for, which may begin with `*.`. */
  readonly names?: readonly string[];
  /** Whether it never changes, so that the runtime can terminate TLS, with less memory and CPU time. */
  readonly isFixed?: boolean;
}

/** Answers a request. It must never reject. */
export type Handler = (exchange: Exchange) => HttpResponse | Promise<HttpResponse>;

/** A client's connection, as the protocol sees it. */
export interface Link {
  readonly address: Deno.NetAddr;
  /** Since when it has waited for the client; `Infinity` while the node works on a request. */
  idleSinceMs: number;
  /** Ends the connection once its requests are answered. The protocol sets it. */
  drain: () => void;
  /** Charges the connection to a user. Returns `false` if that one may not have another. */
  assign(user: string): boolean;
}

/** What an exchange needs of its protocol. */
export interface ExchangeTransport {
  readonly link: Link;
  /** Starts watching the connection, so that `Exchange.disconnected` is called when the client leaves. */
  watch?(): void;
  /** Breaks the exchange off. */
  reset(): void;
}

export class Exchange implements HttpRequest, Holder {
  user: string = OTHERS;
  idleSinceMs = Infinity;
  body: AsyncIterable<Uint8Array> | null = null;
  /** Called when the response has been sent, or never will be. */
  onEnd: Release | null = null;
  #abort: AbortController | null = null;
  #isOver = false;

  constructor(
    readonly method: string,
    readonly url: string,
    readonly headers: RequestHeaders,
    readonly carrier: ExchangeTransport,
  ) {}

  /** Aborts when the exchange is over. It is created on demand, because only long polls and slow uploads need it. */
  get signal(): AbortSignal {
    if (this.#abort === null) {
      this.#abort = new AbortController();
      if (this.#isOver) this.#abort.abort(OVER);
      else this.carrier.watch?.();
    }
    return this.#abort.signal;
  }

  get isWatched(): boolean {
    return this.#abort !== null && !this.#isOver;
  }

  evict(): void {
    this.carrier.reset();
  }

  disconnected(): void {
    this.#isOver = true;
    this.#abort?.abort(OVER);
  }

  end(): void {
    this.disconnected();
    this.onEnd?.();
  }

  /** Awaits something that depends on the client, and counts the exchange as idle meanwhile. */
  async awaitClient<T>(promise: Promise<T>): Promise<T> {
    this.idleSinceMs = performance.now();
    try {
      return await promise;
    } finally {
      this.idleSinceMs = Infinity;
    }
  }

  /** Rejects if a stream fails, or the client leaves before its end. */
  async sendBody(
    body: Uint8Array | ReadableStream<Uint8Array>,
    write: (piece: Uint8Array) => Promise<unknown>,
  ): Promise<void> {
    if (body instanceof Uint8Array) {
      for (let at = 0; at < body.length; at += PIECE_BYTES) {
        await this.awaitClient(write(body.subarray(at, at + PIECE_BYTES)));
      }
      return;
    }
    const reader = body.getReader();
    const { signal } = this;
    const cancel = (): void => void reader.cancel().catch(() => {});
    signal.addEventListener("abort", cancel);
    if (signal.aborted) cancel();
    for (let part; (part = (await reader.read()).value) !== undefined;) await this.sendBody(part, write);
    signal.throwIfAborted();
  }
}

let date = { second: 0, text: "" };

export function currentDate(): string {
  const second = Math.floor(Date.now() / 1000);
  if (second !== date.second) date = { second, text: new Date().toUTCString() };
  return date.text;
}
