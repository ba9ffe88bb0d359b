// paxos and etcd behind one interface. Each has three nodes on loopback, and its clients share one TCP connection per node.
import type { Update } from "../../src/node/entry.ts";
import type { ClientResponse } from "../../src/node/requests.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";
import { type PaxosOptions, startPaxos } from "./systems.ts";

/** A client with one request at a time. Each method tells whether it succeeded. */
export interface Client {
  put(key: string, value: string): Promise<boolean>;
  compareAndSet(key: string, expected: string, value: string): Promise<boolean>;
  /** A linearizable read. */
  get(key: string): Promise<boolean>;
}

export interface Contestant extends AsyncDisposable {
  pids(): number[];
  /** Returns the index of the leader or master. In the default mode, any node will do. */
  leader(): Promise<number>;
  client(node: number): Promise<Client>;
  /** Sends SIGKILL. */
  kill(node: number): Promise<unknown>;
  restart(node: number): Promise<void>;
}

/** Connections by node, opened on first use. */
class Pool<T extends { close(): void }> {
  readonly #open = new Map<number, Promise<T>>();

  constructor(readonly connect: (node: number) => Promise<T>) {}

  get(node: number): Promise<T> {
    if (!this.#open.has(node)) this.#open.set(node, this.connect(node));
    return this.#open.get(node)!;
  }

  close(...nodes: number[]): void {
    for (const node of nodes) {
      this.#open.get(node)?.then((connection) => connection.close(), () => {});
      this.#open.delete(node);
    }
  }
}

/** Speaks JSON lines. Concurrent requests share a line, as in the client library. */
class PaxosConnection {
  readonly #waiting = new Map<string, (response: ClientResponse | null) => void>();
  readonly #name = crypto.randomUUID().slice(0, 8);
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;
  #outbox: object[] = [];
  #requests = 0;
  #isClosed = false;

  constructor(readonly connection: Deno.TcpConn, readonly cluster: string) {
    connection.setNoDelay(true);
    this.#writer = connection.writable.getWriter();
    this.#readAll().catch(() => {}).finally(() => this.close());
  }

  ask(request: object): Promise<ClientResponse | null> {
    if (this.#isClosed) return Promise.resolve(null);
    const requestId = `+${this.#name}.${this.#requests++}`;
    if (this.#outbox.push({ requestId, ...request }) === 1) setImmediate(() => this.#flush());
    return new Promise((resolve) => this.#waiting.set(requestId, resolve));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#writer.abort().catch(() => {});
    for (const resolve of this.#waiting.values()) resolve(null);
  }

  #flush(): void {
    const line = `${JSON.stringify({ cluster: this.cluster, requests: this.#outbox.splice(0) })}\n`;
    this.#writer.write(new TextEncoder().encode(line)).catch(() => this.close());
  }

  async #readAll(): Promise<void> {
    const [buffer, decoder] = [new Uint8Array(2 ** 16), new TextDecoder()];
    let rest = "";
    for (let count; (count = await this.connection.read(buffer)) !== null;) {
      const lines = (rest + decoder.decode(buffer.subarray(0, count))).split("\n");
      rest = lines.pop()!;
      for (const response of lines.flatMap((line): ClientResponse[] => JSON.parse(line).responses)) {
        this.#waiting.get(response.requestId)?.(response);
        this.#waiting.delete(response.requestId);
      }
    }
  }
}

export async function paxosContestant(flags: readonly string[], options: PaxosOptions = {}): Promise<Contestant> {
  const { cluster } = await startPaxos({ ...options, serveArgs: ["--quiet", ...flags] });
  const { names } = cluster;
  const pool = new Pool(async (node) =>
    new PaxosConnection(
      await Deno.connect({ hostname: "127.0.0.1", port: cluster.nodes[names[node]!]!.port }),
      cluster.cluster,
    )
  );
  return {
    pids: () => [...cluster.running.values()].map(({ pid }) => pid),
    leader: async () => names.indexOf((await cluster.client.status("A"))?.master ?? "A"),
    async client(node) {
      let connection = await pool.get(node);
      const opened = await connection.ask({ operation: "open" });
      if (opened?.result !== "opened") throw new Error(`no session: ${JSON.stringify(opened)}`);
      let sequence = 0;
      const write = async (command: Omit<Update, "session">) => {
        const update = { session: [...opened.session, ++sequence], ...command };
        let response = await connection.ask({ operation: "propose", update, timeoutMs: 5000 });
        if (response?.result === "redirected") {
          connection = await pool.get(names.indexOf(response.master));
          response = await connection.ask({ operation: "propose", update, timeoutMs: 5000 });
        }
        return response?.result === "proposed" && response.outcome === "chosen";
      };
      // A reader stays with its node, even if its writes are redirected.
      const own = connection;
      return {
        put: (key, value) => write({ key, value }),
        compareAndSet: (key, expect, value) => write({ key, value, expect }),
        get: async (key) =>
          (await own.ask({ operation: "get", key, local: false, timeoutMs: 5000 }))?.result === "value",
      };
    },
    kill: (node) => cluster.kill([names[node]!]),
    async restart(node) {
      const name = names[node]!;
      await cluster.start(name);
      await cluster.until(name, "it votes", ({ votes, leaseWaitMs }) => votes && leaseWaitMs === 0, 30_000);
      pool.close(node);
    },
    async [Symbol.asyncDispose]() {
      pool.close(...names.keys());
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** In a `Compare`: field 2, the target, is the value. */
const TARGET_VALUE = Uint8Array.of(0x10, 3);
/** In a `TxnResponse`: field 2, which follows the header and is left out if it is false. */
const SUCCEEDED = 0x10;

export function etcdContestant(program: string): Contestant {
  const cluster = EtcdCluster.start(program);
  const { children, ports } = cluster;
  const pool = new Pool((node) => EtcdConnection.open(ports[node]!));
  return {
    pids: () => children.map(({ pid }) => pid),
    leader: async () => ports.indexOf(await cluster.leader()),
    async client(node) {
      const connection = await pool.get(node);
      const ask = (...request: Parameters<typeof call>) =>
        new Promise<Uint8Array | null>((resolve) => connection.send(call(...request), resolve));
      return {
        put: async (key, value) => await ask("Put", field(1, key), field(2, value)) !== null,
        async compareAndSet(key, expected, value) {
          const compare = field(1, TARGET_VALUE, field(3, key), field(7, expected));
          const reply = await ask("Txn", compare, field(2, field(2, field(1, key), field(2, value))));
          return reply !== null && reply[2 + reply[1]!] === SUCCEEDED;
        },
        get: async (key) => await ask("Range", field(1, key)) !== null,
      };
    },
    kill(node) {
      children[node]!.kill("SIGKILL");
      return children[node]!.status;
    },
    async restart(node) {
      children[node] = cluster.commands[node]!.spawn();
      const health = () => fetch(`http://127.0.0.1:${ports[node]}/health`).then((answer) => answer.text(), () => "");
      for (const untilMs = performance.now() + 30_000; !(await health()).includes("true");) {
        if (performance.now() > untilMs) throw new Error(`etcd member ${node} is not healthy after its restart`);
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
      pool.close(node);
    },
    async [Symbol.asyncDispose]() {
      pool.close(...ports.keys());
      await cluster.close();
    },
  };
}
