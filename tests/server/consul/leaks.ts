// The two applications of leaks_test.ts: one that leaks connections, and a lock holder that must not notice.
import { assert, assertEquals } from "../../assert.ts";
import { HANG_MS, sleep } from "../../support/until.ts";

/** Other programs on the host can cause this, and it rightly fails `/healthz` and `status`. */
export const SLOW_DISK = /the disk of node \w is slow.*/;

/**
 * A leak grows and ends in this many steps, and waits for the node after each. A burst would delay its probes of its
 * peers.
 */
const STEPS = 100;

export interface SocketLeak {
  readonly count: number;
  /** The method and the path. */
  readonly request: string;
  readonly body?: string;
  /** Announces a body of this size. */
  readonly bodyBytes?: number;
  /** How often the request is sent at once. The kernel's buffers would swallow a single response. */
  readonly copies?: number;
  /** Whether it reads each response and asks again, as a watch does. Otherwise it never reads. */
  readonly repeats?: boolean;
}

/** Opens connections and keeps them. After the first `count`, it adds two per second until it is disposed of. */
export async function leakSockets(port: number, token: string, leak: SocketLeak): Promise<AsyncDisposable> {
  const { count, request, body = "", bodyBytes = body.length, copies = 1, repeats = false } = leak;
  const headers = `host: 127.0.0.1\r\nauthorization: Bearer ${token}\r\ncontent-length: ${bodyBytes}`;
  const bytes = new TextEncoder().encode(`${request} HTTP/1.1\r\n${headers}\r\n\r\n${body}`.repeat(copies));
  const sockets: Deno.Conn[] = [];
  const uses: Promise<void>[] = [];
  const buffer: Uint8Array = new Uint8Array(4096);
  const batch = Math.ceil(count / STEPS);
  let isOver = false;
  const use = async (socket: Deno.Conn) => {
    await socket.write(bytes);
    while (repeats && await socket.read(buffer) !== null) {
      await sleep(200);
      await socket.write(bytes);
    }
  };
  const open = async () => {
    const socket = await Deno.connect({ hostname: "127.0.0.1", port });
    sockets.push(socket);
    // The node may close any of them.
    uses.push(use(socket).catch(() => {}));
  };
  const awaitNode = async () => {
    using caller = new Caller(`http://127.0.0.1:${port}`, "");
    await caller.ask("GET /livez");
  };
  while (sockets.length < count) {
    await open();
    if (sockets.length % batch === 0) await awaitNode();
  }
  const trickle = (async () => {
    while (!isOver) await Promise.all([open(), sleep(500)]);
  })();
  return {
    async [Symbol.asyncDispose]() {
      isOver = true;
      await trickle;
      while (sockets.length > 0) {
        for (const socket of sockets.splice(0, batch)) socket.close();
        await awaitNode();
      }
      await Promise.all(uses);
    },
  };
}

/** An HTTP client with connections of its own. */
export class Caller implements Disposable {
  readonly #client = Deno.createHttpClient({});

  constructor(private readonly url: string, private readonly token: string) {}

  fetch(request: string, body?: string): Promise<Response> {
    const [method, path] = request.split(" ") as [string, string];
    const headers = { authorization: `Bearer ${this.token}` };
    const signal = AbortSignal.timeout(HANG_MS);
    return fetch(this.url + path, { method, headers, signal, body: body ?? null, client: this.#client });
  }

  async ask(request: string, body?: string): Promise<{ status: number; text: string; index: string | null }> {
    const response = await this.fetch(request, body);
    const text = await response.text();
    // On a loaded host, a node can refuse a write as possibly stale. It has had no effect then.
    if (text.startsWith("this node was paused")) return await sleep(100).then(() => this.ask(request, body));
    return { status: response.status, text, index: response.headers.get("x-consul-index") };
  }

  /** Returns the body of a request that must succeed. */
  async expect(request: string, body?: string): Promise<string> {
    const { status, text } = await this.ask(request, body);
    assertEquals(status, 200, `${request}: ${text.slice(0, 300)}`);
    return text;
  }

  /** Creates a session, and acquires `key` with it. */
  async lock(key: string): Promise<string> {
    const settings = JSON.stringify({ TTL: "60s", Behavior: "delete", LockDelay: "0s" });
    const { ID: session } = JSON.parse(await this.expect("PUT /v1/session/create", settings));
    assertEquals(await this.expect(`PUT /v1/kv/${key}?acquire=${session}`, "holder"), "true");
    return session;
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }
}

/** Through each node, it renews its session, writes under its lock, watches the lock's key, and probes the node. */
export class LockHolder implements AsyncDisposable {
  readonly #loops: Promise<void>[];
  #tally = { requests: 0, slowestMs: 0, failures: [] as string[] };
  #isOver = false;

  constructor(urls: readonly string[], token: string, key: string, session: string) {
    this.#loops = urls.flatMap((url) => {
      let index = "0";
      let writes = 0;
      const watch = async (caller: Caller) => {
        const answer = await caller.ask(`GET /v1/kv/${key}?index=${index}&wait=2s`);
        assert(answer.status === 200 && answer.text.includes(session), `the watch got ${answer.status} ${answer.text}`);
        index = answer.index!;
        this.#tally.requests++;
      };
      const work = async (caller: Caller) => {
        await this.#timed(caller, `PUT /v1/session/renew/${session}`);
        assertEquals(await this.#timed(caller, `PUT /v1/kv/${key}?acquire=${session}`, `${writes++ % 10}`), "true");
      };
      const probe = async () => {
        using balancer = new Caller(url, "");
        for (const path of ["/readyz", "/healthz"]) await this.#timed(balancer, `GET ${path}`);
      };
      return [this.#repeat(url, token, 0, watch), ...[work, probe].map((step) => this.#repeat(url, token, 300, step))];
    });
  }

  /** Returns what has happened since the last call. */
  takeTally(): { requests: number; slowestMs: number; failures: string[] } {
    const tally = this.#tally;
    this.#tally = { requests: 0, slowestMs: 0, failures: [] };
    return tally;
  }

  async #timed(caller: Caller, request: string, body?: string): Promise<string> {
    const beganMs = performance.now();
    const { status, text } = await caller.ask(request, body);
    const isExcused = request === "GET /healthz" && SLOW_DISK.exec(text)?.[0] === text.trim();
    assert(status === 200 || isExcused, `${request} got ${status} ${text}`);
    this.#tally.requests++;
    this.#tally.slowestMs = Math.max(this.#tally.slowestMs, performance.now() - beganMs);
    return text;
  }

  async #repeat(url: string, token: string, pauseMs: number, step: (caller: Caller) => Promise<void>): Promise<void> {
    using caller = new Caller(url, token);
    while (!this.#isOver) {
      await step(caller).then(() => sleep(pauseMs), (error) => {
        this.#tally.failures.push(`${url}: ${error}`);
        return sleep(300);
      });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }
}
