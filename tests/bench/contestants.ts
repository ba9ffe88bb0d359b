// paxos and etcd behind one interface. Each has three nodes on loopback, and its clients share one connection per node.
import type { ClientResponse, ClientUpdate } from "../../src/protocol/requests.ts";
import type { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";
import { leaderOf, type PaxosOptions, startPaxos } from "./systems.ts";

const TIMEOUT_MS = 5000;

/** A client with one request at a time. Each method tells whether it succeeded. */
export interface Client {
  put(key: string, value: string): Promise<boolean>;
  /** One transaction of at most `transactionBytes`. */
  putAll(entries: readonly (readonly [key: string, value: string])[]): Promise<boolean>;
  compareAndSet(key: string, expected: string, value: string): Promise<boolean>;
  /** A linearizable read. */
  get(key: string): Promise<boolean>;
}

export interface Contestant extends AsyncDisposable {
  /** The size of the keys and values in one transaction of a bulk load. */
  readonly transactionBytes: number;
  pids(): number[];
  /** The files and directories that hold a node's data. */
  files(node: number): string[];
  /** Returns the index of the leader or master. In the default mode, any node will do. */
  leader(): Promise<number>;
  client(node: number): Promise<Client>;
  /** Sends SIGKILL. */
  kill(node: number): Promise<unknown>;
  /** Starts a killed node. `client` fails until it listens. */
  start(node: number): Promise<void>;
  /** Starts a killed node, and waits until it votes. */
  restart(node: number): Promise<void>;
}

/** Connections by node, opened on first use. */
class Pool<T extends { close(): void }> {
  readonly #open = new Map<number, Promise<T>>();

  constructor(readonly connect: (node: number) => Promise<T>) {}

  get(node: number): Promise<T> {
    if (!this.#open.has(node)) {
      this.#open.set(node, this.connect(node));
      this.#open.get(node)!.catch(() => this.#open.delete(node));
    }
    return this.#open.get(node)!;
  }

  close(...nodes: number[]): void {
    for (const node of nodes) {
      this.#open.get(node)?.then((connection) => connection.close(), () => {});
      this.#open.delete(node);
    }
  }
}

/** Carries lines of JSON to a node and back. */
interface Transport {
  send(line: Uint8Array<ArrayBuffer>): Promise<unknown>;
  /** Ends when the transport is closed. */
  receiveAll(received: (line: string) => void): Promise<void>;
  close(): void;
}

async function tcpTransport(port: number): Promise<Transport> {
  const connection = await Deno.connect({ hostname: "127.0.0.1", port });
  connection.setNoDelay(true);
  const writer = connection.writable.getWriter();
  return {
    send: (line) => writer.write(line),
    async receiveAll(received) {
      const buffer = new Uint8Array(2 ** 16);
      const decoder = new TextDecoder();
      let rest = "";
      for (let count; (count = await connection.read(buffer)) !== null;) {
        const lines = (rest + decoder.decode(buffer.subarray(0, count))).split("\n");
        rest = lines.pop()!;
        lines.forEach(received);
      }
    },
    close: () => void writer.abort().catch(() => {}),
  };
}

/** Concurrent requests share a line, as in the client library. */
class PaxosConnection {
  readonly #waiting = new Map<string, (response: ClientResponse | null) => void>();
  readonly #name = crypto.randomUUID().slice(0, 8);
  #outbox: object[] = [];
  #requests = 0;
  #isClosed = false;

  constructor(readonly transport: Transport, readonly cluster: string) {
    transport.receiveAll((line) => this.#receive(line)).catch(() => {}).finally(() => this.close());
  }

  ask(question: object): Promise<ClientResponse | null> {
    if (this.#isClosed) return Promise.resolve(null);
    const request = { requestId: `+${this.#name}.${this.#requests++}`, ...question };
    const response = new Promise<ClientResponse | null>((resolve) => this.#waiting.set(request.requestId, resolve));
    this.#send(request);
    return response;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.transport.close();
    for (const resolve of this.#waiting.values()) resolve(null);
  }

  #send(request: object): void {
    if (this.#outbox.push(request) === 1) setImmediate(() => this.#flush());
  }

  #flush(): void {
    const line = `${JSON.stringify({ cluster: this.cluster, requests: this.#outbox.splice(0) })}\n`;
    this.transport.send(new TextEncoder().encode(line)).catch(() => this.close());
  }

  #receive(line: string): void {
    for (const response of JSON.parse(line).responses as ClientResponse[]) {
      this.#waiting.get(response.requestId)?.(response);
      this.#waiting.delete(response.requestId);
    }
  }
}

export interface PaxosContestant extends Contestant {
  readonly cluster: Cluster;
  readonly httpPorts: readonly number[];
  ask(node: number, request: object): Promise<ClientResponse | null>;
  setQuota(bytes: number): Promise<void>;
}

export async function paxosContestant(
  flags: readonly string[],
  options: Pick<PaxosOptions, "program" | "machine" | "http"> = {},
): Promise<PaxosContestant> {
  const { cluster, httpPorts } = await startPaxos({ ...options, serveArgs: ["--quiet", ...flags] });
  const { names } = cluster;
  const pool = new Pool(async (node) =>
    new PaxosConnection(await tcpTransport(cluster.nodes[names[node]!]!.port), cluster.cluster)
  );
  /** Opens a session, and returns a function that proposes in it. */
  const writer = async (node: number) => {
    let connection = await pool.get(node);
    const opened = await connection.ask({ operation: "open" });
    if (opened?.result !== "opened") throw new Error(`no session: ${JSON.stringify(opened)}`);
    let sequence = 0;
    return async (command: Omit<ClientUpdate, "session">) => {
      const update = { session: [...opened.session, ++sequence], ...command };
      let response = await connection.ask({ operation: "propose", update, timeoutMs: TIMEOUT_MS });
      if (response?.result === "redirected") {
        connection = await pool.get(names.indexOf(response.master));
        response = await connection.ask({ operation: "propose", update, timeoutMs: TIMEOUT_MS });
      }
      return response?.result === "proposed" && response.outcome === "chosen";
    };
  };
  return {
    cluster,
    httpPorts,
    ask: async (node, request) => (await pool.get(node)).ask(request),
    transactionBytes: 150_000,
    async setQuota(quota) {
      const result = await cluster.client.setQuota(quota, { timeoutMs: 30_000 });
      if (result.outcome !== "chosen") throw new Error(`the quota could not be set: ${result.reason}`);
    },
    pids: () => [...cluster.running.values()].map(({ pid }) => pid),
    files: (node) => cluster.filesOf(names[node]!),
    leader: () => leaderOf(cluster),
    async client(node) {
      const write = await writer(node);
      // A reader stays with its node, even if its writes are redirected.
      const own = await pool.get(node);
      return {
        put: (key, value) => write({ key, value }),
        putAll: (entries) => write({ value: null, steps: entries.map(([key, value]) => ({ op: "set", key, value })) }),
        compareAndSet: (key, expect, value) => write({ key, value, expect }),
        get: async (key) =>
          (await own.ask({ operation: "get", key, local: false, timeoutMs: TIMEOUT_MS }))?.result === "value",
      };
    },
    kill: (node) => cluster.kill([names[node]!]),
    start(node) {
      pool.close(node);
      return cluster.start(names[node]!);
    },
    async restart(node) {
      const name = names[node]!;
      await cluster.start(name);
      await cluster.until(name, "it votes", ({ votes, leaseWaitMs }) => votes && leaseWaitMs === 0);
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
    // A call must fit in one HTTP/2 frame, and etcd takes at most 128 operations in one.
    transactionBytes: 12_000,
    pids: () => children.map(({ pid }) => pid),
    files: (node) => [cluster.directoryOf(node)],
    leader: async () => ports.indexOf(await cluster.leader()),
    async client(node) {
      const connection = await pool.get(node);
      const ask = (...request: Parameters<typeof call>) => connection.ask(call(...request));
      return {
        put: async (key, value) => await ask("Put", field(1, key), field(2, value)) !== null,
        putAll: async (entries) =>
          await ask("Txn", ...entries.map(([key, value]) => field(2, field(2, field(1, key), field(2, value))))) !==
            null,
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
    start(node) {
      pool.close(node);
      children[node] = cluster.commands[node]!.spawn();
      return Promise.resolve();
    },
    async restart(node) {
      children[node] = cluster.commands[node]!.spawn();
      const health = () => fetch(`http://127.0.0.1:${ports[node]}/health`).then((answer) => answer.text(), () => "");
      await until(`etcd member ${node} is healthy`, health, { holds: (text) => text.includes("true"), intervalMs: 50 });
      pool.close(node);
    },
    async [Symbol.asyncDispose]() {
      pool.close(...ports.keys());
      await cluster.close();
    },
  };
}
