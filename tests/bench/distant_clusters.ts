// paxos and etcd with one node on each of several hosts, behind one interface. The last host is this process, which
// asks from there who leads. Clusters can share the hosts. Their processes end with the hosts.
import { PaxosClient } from "../../src/client/client.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import type { HostProcess, Hosts } from "../network/hosts.ts";
import { until } from "../support/until.ts";
import { BEARER, writeTokenFile } from "../support/tokens.ts";
import { HttpConnection, type HttpRequest } from "../torture/http_connection.ts";
import { leaderOf, memberArguments } from "./etcd_cluster.ts";
import { call, EtcdConnection, field } from "./etcd_connection.ts";

const TIMEOUT_MS = 10_000;

/** A connection with one request at a time. A request that fails throws. */
export interface LocalClient extends Disposable {
  put(key: string, value: string): Promise<void>;
  /** A linearizable read. */
  get(key: string): Promise<void>;
}

/** Nodes are numbered from 0. */
export interface DistantCluster extends Disposable {
  /** Returns the leader or master. In the default mode, that is the proposer of the last decision. */
  leader(): Promise<number>;
  /** Connects to a node from its own host. Calls must not overlap. */
  connect(node: number): Promise<LocalClient>;
  /** Kills a node, runs `action`, and restarts the node. */
  without<T>(node: number, action: () => Promise<T>): Promise<T>;
}

export interface Placement {
  readonly hosts: Hosts;
  /** The first of two ports that the cluster takes on each host. */
  readonly port: number;
  /** An empty directory for the cluster's files. */
  readonly directory: string;
}

const addressesOf = (hosts: Hosts) => Array.from({ length: hosts.count - 1 }, (_, node) => `10.77.0.${node + 1}`);

/** Waits until the cluster is ready, but throws with the output of a node that exits before. */
async function untilReady(nodes: readonly HostProcess[], ready: Promise<unknown>): Promise<void> {
  const exits = nodes.map(async ({ child, lines }) => {
    const { code } = await child.status;
    throw new Error(`a node exited with code ${code} while starting:\n${lines.join("\n")}`);
  });
  await Promise.race([ready, ...exits]);
}

/** Starts the nodes, and waits for them. Returns `DistantCluster.without`. */
async function startNodes(
  count: number,
  spawn: (node: number) => HostProcess,
  ready: (node: number) => Promise<unknown>,
): Promise<DistantCluster["without"]> {
  const running = Array.from({ length: count }, (_, node) => spawn(node));
  for (const node of running.keys()) await untilReady(running, ready(node));
  return async (node, action) => {
    const [, result] = await Promise.all([running[node]!.kill(), action()]);
    running[node] = spawn(node);
    await untilReady(running, ready(node));
    return result;
  };
}

/** `program` holds the arguments that make Deno run `paxos`. Clients use HTTP. */
export async function startDistantPaxos(
  { hosts, port, directory }: Placement,
  program: readonly string[],
  flags: readonly string[],
): Promise<DistantCluster> {
  const addresses = addressesOf(hosts);
  const config = `${directory}/paxos.json`;
  const httpPort = port + 1;
  const names = addresses.map((_, node) => String.fromCharCode(65 + node));
  const nodes = Object.fromEntries(names.map((name, node) => [name, { host: addresses[node], port }]));
  // `program` may be a release that has no `paxos create`.
  const configuration = { cluster: "distance", nodes, secretFile: "secret", waitForAll: true };
  Deno.writeTextFileSync(config, JSON.stringify(configuration));
  Deno.writeTextFileSync(`${directory}/secret`, newSecret(), { mode: 0o600 });
  const spawn = (node: number) => {
    const name = names[node]!;
    const files = ["--config", config, "--state-dir", `${directory}/${name}`];
    const options = [
      "--quiet",
      "--http",
      `${httpPort}`,
      "--http-tokens",
      writeTokenFile(directory),
      ...files,
      ...flags,
    ];
    return hosts.spawn(node + 1, Deno.execPath(), ...program, "serve", name, ...options);
  };

  using undo = new DisposableStack();
  const observer = undo.use(await PaxosClient.fromConfig(config));
  const without = await startNodes(names.length, spawn, (node) => {
    const name = names[node]!;
    const isReady = async () => {
      const status = await observer.status(name, { timeoutMs: 500 });
      return status?.votes && status.members.every(({ memory }) => memory !== null) && status.usage?.quota &&
        (status.mode === "plain" || status.master !== null);
    };
    return until(`node ${name} has joined the cluster`, isReady, { intervalMs: 100 });
  });
  // A new cluster has made no decision, so it has no leader yet.
  await until("a first write is chosen", async () => (await observer.propose("start")).outcome === "chosen");
  undo.move();

  async function findLeader(): Promise<string | undefined> {
    const statuses = await Promise.all(names.map((name) => observer.status(name)));
    if (flags.includes("--master")) return statuses[0]?.master ?? undefined;
    const last = Math.max(...statuses.map((status) => status?.nodeInstanceNumber ?? 0)) - 1;
    // A node that lags, or has caught up from a snapshot, has no record of the decision.
    const answers = await Promise.all(names.map((node) => observer.explain(last, { node })));
    return answers.find((answer) => answer?.decision)?.decision?.proposalId.node;
  }

  return {
    without,
    leader: async () => names.indexOf(await until("the cluster has a leader", findLeader)),
    async connect(node) {
      const connection = new HttpConnection(httpPort);
      await hosts.openOn(node + 1, () => connection.open());
      const ask = async (request: HttpRequest) => {
        const result = await connection.ask({ ...request, headers: BEARER }, TIMEOUT_MS);
        if (result.status === 200) return;
        const body = "body" in result ? ` ${result.body}` : "";
        throw new Error(`a ${request.method} at node ${names[node]} failed: ${result.status}${body}`);
      };
      return {
        put: (key, body) => ask({ method: "PUT", path: `/values/${key}`, body }),
        get: (key) => ask({ method: "GET", path: `/values/${key}` }),
        [Symbol.dispose]: () => connection.close(),
      };
    },
    [Symbol.dispose]: () => observer.close(),
  };
}

/** Clients use gRPC, which is etcd's fastest interface. */
export async function startDistantEtcd(
  { hosts, port, directory }: Placement,
  program: string,
): Promise<DistantCluster> {
  const addresses = addressesOf(hosts);
  const clientPort = port + 1;
  const at = (port: number) => addresses.map((address) => `${address}:${port}`);
  const lines = memberArguments(directory, at(clientPort), at(port));
  const members = addresses.map((hostname) => ({ hostname, port: clientPort }));

  // `fetch` may reuse a connection to an earlier host with this address, on which nothing ever arrives.
  const health = (address: string) =>
    fetch(`http://${address}/health`, { signal: AbortSignal.timeout(1000) }).then((answer) => answer.text(), () => "");
  const without = await startNodes(lines.length, (node) => hosts.spawn(node + 1, program, ...lines[node]!), (node) => {
    const address = at(clientPort)[node]!;
    const holds = (text: string) => text.includes("true");
    return until(`etcd at ${address} is healthy`, () => health(address), { holds, intervalMs: 100 });
  });
  return {
    without,
    leader: async () => addresses.indexOf((await leaderOf(members)).hostname),
    async connect(node) {
      const connection = await hosts.openOn(node + 1, () => EtcdConnection.open(clientPort, addresses[node]));
      const ask = async (...request: Parameters<typeof call>) => {
        if (await connection.ask(call(...request)) === null) {
          throw new Error(`a ${request[0]} at member ${node} failed`);
        }
      };
      return {
        put: (key, value) => ask("Put", field(1, key), field(2, value)),
        get: (key) => ask("Range", field(1, key)),
        [Symbol.dispose]: () => connection.close(),
      };
    },
    [Symbol.dispose]() {},
  };
}
