// A three-member etcd cluster on free local ports.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { join } from "../../src/system/platform/paths.ts";
import { until } from "../support/until.ts";

const NAMES = ["a", "b", "c"];

type Address = Pick<Deno.NetAddr, "hostname" | "port">;

/** Returns each member's command-line arguments, given the members' client and peer addresses. */
export function memberArguments(directory: string, clients: readonly string[], peers: readonly string[]): string[][] {
  const names = peers.map((_, i) => String.fromCharCode(97 + i));
  const members = names.map((name, i) => `${name}=http://${peers[i]}`).join(",");
  return names.map((name, i) => {
    const options = {
      "name": name,
      "data-dir": join(directory, name),
      "listen-client-urls": `http://${clients[i]}`,
      "advertise-client-urls": `http://${clients[i]}`,
      "listen-peer-urls": `http://${peers[i]}`,
      "initial-advertise-peer-urls": `http://${peers[i]}`,
      "initial-cluster": members,
      "log-level": "error",
      // The default of 2 GB is too small for 1 GB of values and their history.
      "quota-backend-bytes": 8 * 2 ** 30,
    };
    return Object.entries(options).map(([option, value]) => `--${option}=${value}`);
  });
}

/** Waits for a leader and returns its address. */
export async function leaderOf(members: readonly Address[]): Promise<Address> {
  return await until("etcd elects a leader", async () => {
    for (const { hostname, port } of members) {
      const answer = fetch(`http://${hostname}:${port}/metrics`, { signal: AbortSignal.timeout(2000) });
      const metrics = await answer.then((answer) => answer.text()).catch(() => "");
      if (/^etcd_server_is_leader 1$/m.test(metrics)) return { hostname, port };
    }
    return null;
  }, { intervalMs: 100 });
}

/** Returns a name such as "etcd 3.5.30". */
export function etcdVersion(program: string): string {
  const { stdout } = new Deno.Command(program, { args: ["--version"] }).outputSync();
  return `etcd ${/[\d.]+/.exec(new TextDecoder().decode(stdout))}`;
}

export class EtcdCluster {
  private constructor(
    readonly directory: string,
    readonly children: Deno.ChildProcess[],
    readonly ports: number[],
    readonly commands: readonly Deno.Command[],
  ) {}

  /** Starts the members from the executable `program`, with their data under TMPDIR. */
  static start(program: string): EtcdCluster {
    const directory = Deno.makeTempDirSync({ prefix: "paxos-bench-etcd-" });
    const ports = freePorts(2 * NAMES.length);
    const clientPorts = ports.slice(0, NAMES.length);
    const peerPorts = ports.slice(NAMES.length);
    const at = (ports: readonly number[]) => ports.map((port) => `127.0.0.1:${port}`);
    const commands = memberArguments(directory, at(clientPorts), at(peerPorts))
      .map((args) => new Deno.Command(program, { args, stdin: "null", stdout: "null", stderr: "null" }));
    const children = commands.map((command) => {
      try {
        return command.spawn();
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
        throw new Error(`${program} is not installed: apt-get install etcd-server`, { cause: error });
      }
    });
    return new EtcdCluster(directory, children, clientPorts, commands);
  }

  directoryOf(member: number): string {
    return join(this.directory, NAMES[member]!);
  }

  /** Waits for a leader and returns its client port. */
  async leader(): Promise<number> {
    return (await leaderOf(this.ports.map((port) => ({ hostname: "127.0.0.1", port })))).port;
  }

  /** Kills the members and removes their data. */
  async close(): Promise<void> {
    for (const child of this.children) child.kill("SIGKILL");
    await Promise.all(this.children.map((child) => child.status));
    Deno.removeSync(this.directory, { recursive: true });
  }
}
