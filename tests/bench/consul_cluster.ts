// Three Consul servers on free local ports, with default settings and their data under TMPDIR.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { ask, Programs, until } from "../server/consul/programs.ts";

const NAMES = ["a", "b", "c"];
const LIFETIME_MS = 24 * 3_600_000;

export interface ConsulCluster extends AsyncDisposable {
  readonly version: string;
  readonly pids: readonly number[];
  readonly httpPorts: readonly number[];
  /** Returns the index of the leader, or -1. */
  leader(): Promise<number>;
}

/** Resolves when all servers vote. */
export async function startConsulCluster(): Promise<ConsulCluster> {
  await using stack = new AsyncDisposableStack();
  const programs = stack.use(new Programs());
  const free = freePorts(3 * NAMES.length);
  const ports = NAMES.map(() => ({ http: free.pop()!, server: free.pop()!, serf_lan: free.pop()! }));
  for (const [i, name] of NAMES.entries()) {
    const settings = {
      server: true,
      bootstrap_expect: NAMES.length,
      node_name: name,
      data_dir: name,
      pid_file: `${name}.pid`,
      bind_addr: "127.0.0.1",
      ports: { ...ports[i], serf_wan: -1, dns: -1 },
      retry_join: ports.map(({ serf_lan }) => `127.0.0.1:${serf_lan}`),
      retry_interval: "1s",
      disable_update_check: true,
      // All clients of a benchmark have the same address.
      limits: { http_max_conns_per_client: 10_000 },
      log_level: "error",
    };
    programs.write(`${name}.json`, JSON.stringify(settings));
    programs.start(["consul", "agent", "-config-file", `${name}.json`], LIFETIME_MS);
  }
  const servers = async (node: number): Promise<{ Node: string; Leader: boolean; Voter: boolean }[]> =>
    (await ask(`http://127.0.0.1:${ports[node]!.http}`, "GET", "operator/raft/configuration")).json.Servers;
  for (const node of NAMES.keys()) {
    await until("all Consul servers vote", async () => {
      return (await servers(node)).filter(({ Voter }) => Voter).length === NAMES.length;
    });
  }
  const version = /[\d.]+/.exec(await programs.run("consul", "version"))![0];
  const pids = NAMES.map((name) => Number(programs.read(`${name}.pid`)));
  const owned = stack.move();
  return {
    version,
    pids,
    httpPorts: ports.map(({ http }) => http),
    leader: async () => NAMES.indexOf((await servers(0)).find(({ Leader }) => Leader)?.Node ?? ""),
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}
