// Three nodes with a secret on separate hosts, and a fourth host for clients.
import { newSecret } from "../../src/system/security/secret.ts";
import { assertMatch } from "../assert.ts";
import { until } from "../support/until.ts";
import type { HostProcess, Hosts } from "./hosts.ts";

/** The hosts of the nodes A, B and C. */
export const SERVERS: readonly number[] = [1, 2, 3];
/** The host of the clients. */
export const CLIENT = 4;
const nodeOn = (host: number) => "ABC"[host - 1]!;

/** `await using` kills the nodes and removes their files. */
export class MultiHostCluster implements AsyncDisposable {
  readonly directory: string = Deno.makeTempDirSync({ prefix: "paxos-network-" });
  readonly config: string = `${this.directory}/paxos.json`;
  /** The last process of each node, by host. */
  readonly running: Map<number, HostProcess> = new Map();

  /** Each host's configured address is `prefix` followed by its number. */
  constructor(readonly hosts: Hosts, prefix = "10.77.0.") {
    const nodes = Object.fromEntries(SERVERS.map((host) => [nodeOn(host), { host: `${prefix}${host}`, port: 1234 }]));
    Deno.writeTextFileSync(this.config, JSON.stringify({ cluster: "net", nodes, secretFile: "secret" }));
    Deno.writeTextFileSync(`${this.directory}/secret`, newSecret(), { mode: 0o600 });
  }

  /** Starts the node of a host. */
  serve(host: number, ...flags: string[]): HostProcess {
    const files = ["--config", this.config, "--state-dir", `${this.directory}/${host}`];
    const node = this.hosts.start(host, "serve", nodeOn(host), "--quiet", ...files, ...flags);
    this.running.set(host, node);
    return node;
  }

  /** Runs a `paxos` command on the client host. */
  paxos(command: string, ...args: string[]): ReturnType<Hosts["paxos"]> {
    return this.hosts.paxos(CLIENT, command, "--config", this.config, ...args);
  }

  /** Fails unless the proposal is chosen. */
  async propose(...args: string[]): Promise<void> {
    const { stdout, stderr } = await this.paxos("propose", "--timeout", "30", ...args);
    assertMatch(stdout + stderr, /^chosen/);
  }

  /** Returns what `paxos get` prints. */
  async get(...args: string[]): Promise<string> {
    const { stdout, stderr, code } = await this.paxos("get", "--timeout", "30", ...args);
    return code === 0 ? stdout.trim() : stdout + stderr;
  }

  /** Creates the cluster from the nodes that have been started, and waits until it is healthy. */
  async create(): Promise<void> {
    const { stdout, stderr } = await this.paxos("create", "--timeout", "30");
    assertMatch(stdout + stderr, /^created the cluster/);
    await this.healthy();
  }

  /** Waits until `paxos status` exits with code 0. */
  async healthy(): Promise<void> {
    await until("the cluster is healthy", () => this.paxos("status"), { holds: ({ code }) => code === 0 });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const node of this.running.values()) await node.kill();
    Deno.removeSync(this.directory, { recursive: true });
  }
}
