// The systems that the benchmarks compare. Each runs as local processes with its files in TMPDIR.
import { Baseline } from "../../src/cli/bench/baseline.ts";
import { addressAt, LEVELS } from "../../src/cli/bench/baseline_node.ts";
import { Load, type NodeAt } from "../../src/cli/bench/load.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { openSocket } from "../../src/net/datagram_socket.ts";
import { CipherNegotiation } from "../../src/security/version_1_negotiation.ts";
import { MessageSecurity } from "../../src/security/message_security.ts";
import { randomClientName, readSecrets } from "../../src/security/secret.ts";
import { Cluster } from "../support/cluster.ts";
import { EtcdCluster } from "./etcd_cluster.ts";
import { EtcdLoad } from "./etcd_load.ts";

export interface System extends AsyncDisposable {
  readonly pids: readonly number[];
  readonly canRead: boolean;
  load(clients: number): Promise<Pick<Load, "run" | "close">>;
}

export interface PaxosOptions {
  readonly serveArgs?: readonly string[];
  readonly members?: number;
  /** Number of 200-byte values to preload, in addition to the key being written. */
  readonly keys?: number;
  readonly valueBytes?: number;
  readonly http?: boolean;
  readonly secret?: boolean;
  /** The URL of a program to run instead of `paxos`. */
  readonly program?: string;
}

export const VALUE: string = "v".repeat(200);

/** Returns what follows `--NAME` on the command line. */
export function option(name: string, fallback: string): string {
  const at = Deno.args.indexOf(`--${name}`);
  return at < 0 ? fallback : Deno.args[at + 1]!;
}

/**
 * Starts `paxos`, `printing`, `plain`, `secret`, `etcd`, a baseline level, or paxos with `members=N`, `keys=N` or
 * `valueBytes=N`.
 */
export async function startSystem(name: string): Promise<System> {
  if (name === "paxos") return await startPaxos({});
  if (name === "printing") return await startPaxos({ serveArgs: ["--master"] });
  if (name === "plain") return await startPaxos({ serveArgs: ["--quiet"] });
  if (name === "secret") return await startPaxos({ secret: true });
  if (name === "etcd") return startEtcd();
  const [, size, number] = /^(members|keys|valueBytes)=(\d+)$/.exec(name) ?? [];
  if (size !== undefined) return await startPaxos({ [size]: Number(number) });
  // Start another checkout's nodes with its own test harness.
  if (name.startsWith("/")) return await startPaxos({}, (await import(`${name}/tests/support/cluster.ts`)).Cluster);
  const level = LEVELS.find((level) => level === name);
  if (level === undefined) throw new Error(`Unknown system ${name}: see tests/bench/systems.ts`);
  const baseline = await Baseline.start(level);
  const load = loadOn(baseline.cluster, baseline.nodes, VALUE);
  return { pids: baseline.pids, canRead: false, load, [Symbol.asyncDispose]: () => baseline[Symbol.asyncDispose]() };
}

export async function startPaxos(
  options: PaxosOptions,
  clusters: typeof Cluster = Cluster,
): Promise<System & { readonly cluster: Cluster; readonly httpPorts: readonly number[] }> {
  const { serveArgs = ["--quiet", "--master"], members = 3, keys = 0, valueBytes = VALUE.length, http } = options;
  const names = Array.from({ length: members }, (_, i) => members <= 26 ? String.fromCharCode(65 + i) : `N${i}`);
  const httpPorts = http ? freePorts(members) : [];
  const cluster = await clusters.create({
    names,
    secret: options.secret ?? false,
    ...options.program === undefined ? {} : { program: options.program },
    serveArgs: (name) => [...serveArgs, ...http ? ["--http", `${httpPorts[names.indexOf(name)]}`] : []],
  });
  const stop = () => cluster[Symbol.asyncDispose]();
  try {
    await cluster.start();
    for (const name of names) {
      await cluster.until(
        name,
        "all members are admitted and use the newest protocol version",
        ({ members, rules }) => members.every(({ memory }) => memory !== null) && !rules?.next,
        60_000,
      );
    }
    await Promise.all(Array.from({ length: keys + 1 }, async (_, i) => {
      const result = await cluster.client.propose(VALUE, { key: i === 0 ? "" : `${i}`, timeoutMs: 60_000 });
      if (result.outcome !== "chosen") throw new Error(`Value ${i} could not be written: ${result.reason}`);
    }));
  } catch (error) {
    await stop();
    throw error;
  }
  const nodes = names.map((name): NodeAt => [name, addressAt(cluster.nodes[name]!.port)]);
  const pids = [...cluster.running.values()].map(({ pid }) => pid);
  const { secretFile } = cluster;
  const negotiation = secretFile
    ? new CipherNegotiation(await MessageSecurity.create(randomClientName(), readSecrets(secretFile)))
    : undefined;
  const load = loadOn(cluster.cluster, nodes, "v".repeat(valueBytes), negotiation);
  return { cluster, httpPorts, pids, canRead: true, load, [Symbol.asyncDispose]: stop };
}

function startEtcd(): System {
  const cluster = EtcdCluster.start(option("etcd", "etcd"));
  return {
    pids: cluster.children.map(({ pid }) => pid),
    canRead: true,
    load: async (clients: number) => await EtcdLoad.connect(await cluster.leader(), clients, VALUE),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

function loadOn(
  cluster: string,
  nodes: readonly NodeAt[],
  value: string,
  negotiation?: CipherNegotiation,
): System["load"] {
  return (clients) =>
    Promise.resolve(new Load({ socket: openSocket(addressAt(0)), cluster, nodes, clients, value, negotiation }));
}
