// A mock payment service that fails every tenth request, and remembers them all.
import { sleep, until } from "../../support/until.ts";

const LATENCY_MS = 50;
/** Fewer than a worker's concurrency, so that it goes on working. */
const HELD_REQUESTS = 3;

export interface Charge {
  readonly order: number;
  readonly cents: number;
  readonly id: string;
  readonly attempt: number;
  /** These two describe the worker. */
  readonly pid: number;
  readonly version: number;
}

export interface Received extends Charge {
  readonly atMs: number;
  /** Differs for each request; `null` if it has failed. */
  readonly receipt: string | null;
}

export interface Hold {
  readonly requests: Received[];
  readonly released: PromiseWithResolvers<void>;
}

export class Service {
  readonly requests: Received[] = [];
  readonly charged = new Set<number>();
  readonly #holds = new Map<number, Hold>();
  readonly #server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => this.#answer(request));
  readonly url: string = `http://127.0.0.1:${this.#server.addr.port}`;

  /** Withholds the responses to a worker's next successful requests, so that a fault is sure to hit running actions. */
  async hold(pid: number): Promise<Hold> {
    const hold: Hold = { requests: [], released: Promise.withResolvers() };
    this.#holds.set(pid, hold);
    await until(`worker ${pid} sends requests`, () => hold.requests.length === HELD_REQUESTS);
    return hold;
  }

  async #answer(request: Request): Promise<Response> {
    // A killed worker may have sent only the headers.
    const charge: Charge | null = await request.json().catch(() => null);
    if (charge === null) return new Response(null, { status: 400 });
    const receipt = this.requests.length % 10 === 9 ? null : `receipt ${this.requests.length}`;
    const received = { ...charge, receipt, atMs: performance.now() };
    this.requests.push(received);
    await sleep(LATENCY_MS);
    if (receipt === null) return new Response(null, { status: 503 });
    this.charged.add(charge.order);
    const hold = this.#holds.get(charge.pid);
    if (hold !== undefined && hold.requests.length < HELD_REQUESTS) {
      hold.requests.push(received);
      await hold.released.promise;
    }
    return new Response(receipt);
  }
}
