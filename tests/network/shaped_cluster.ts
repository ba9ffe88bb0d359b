// Nodes on separate hosts, each of which sends to the others at a limited rate. This process is their client, and is
// not limited.
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { HANG_MS, until } from "../support/until.ts";
import { type HostProcess, Hosts } from "./hosts.ts";
import { shapingCommands } from "./shaping.ts";

export interface ShapedOptions {
  readonly nodes: number;
  /** What each node can send per second, to all its peers together. */
  readonly megabits: number;
  readonly queueMs: number;
  readonly roundTripMs: number;
  readonly master: boolean;
  readonly secret: boolean;
  /** A directory for the nodes' logs. */
  readonly logs: string | undefined;
}

const hostOf = (name: string) => name.charCodeAt(0) - 64;

/** `await using` removes the hosts, the nodes and their files. */
export class ShapedCluster implements AsyncDisposable {
  readonly names: readonly string[];
  readonly running: Map<string, HostProcess> = new Map();
  readonly #directory = Deno.makeTempDirSync({ prefix: "paxos-shaped-" });
  readonly #config = `${this.#directory}/paxos.json`;

  /** Starts no node yet. */
  static async create(options: ShapedOptions): Promise<ShapedCluster> {
    await using undo = new AsyncDisposableStack();
    const hosts = await Hosts.create(options.nodes + 1, options.roundTripMs, options.nodes + 1);
    const cluster = undo.use(new ShapedCluster(hosts, options));
    for (const name of cluster.names) {
      await hosts.shell(
        hostOf(name),
        ...shapingCommands("eth0", 1, options.megabits, options.queueMs),
        "nft 'add chain ip shaping in { type filter hook prerouting priority -450; }'",
        ...cluster.names.filter((peer) => peer !== name).flatMap((peer) => [
          `nft add counter ip shaping ${peer}`,
          `nft add rule ip shaping in ip saddr 10.77.0.${hostOf(peer)} counter name ${peer}`,
        ]),
      );
    }
    undo.move();
    return cluster;
  }

  private constructor(readonly hosts: Hosts, readonly options: ShapedOptions) {
    this.names = Array.from({ length: options.nodes }, (_, index) => String.fromCharCode(65 + index));
    const nodes = Object.fromEntries(this.names.map((name) => [name, { host: `10.77.0.${hostOf(name)}`, port: 1234 }]));
    const secretFile = options.secret ? "secret" : undefined;
    Deno.writeTextFileSync(this.#config, JSON.stringify({ cluster: "shaped", nodes, secretFile }));
    Deno.writeTextFileSync(`${this.#directory}/secret`, newSecret(), { mode: 0o600 });
  }

  /** Applies the rate limit. Until then, a store can be filled quickly. */
  async slowDown(): Promise<void> {
    const rule = `nft add rule ip shaping out ip daddr != 10.77.0.${this.hosts.count} meta priority set 1:1`;
    for (const name of this.names) await this.hosts.shell(hostOf(name), rule);
  }

  /** Silently drops all TCP between the nodes. */
  async blockTcp(): Promise<void> {
    const rule = `ip protocol tcp ip saddr != 10.77.0.${this.hosts.count}`;
    for (const name of this.names) await this.hosts.drop(hostOf(name), rule);
  }

  /** Returns the bytes of the IP packets that have crossed each link, such as `A>B`, since the last call. */
  async takeTraffic(): Promise<[link: string, bytes: number][]> {
    const links = await Promise.all(this.names.map(async (name) => {
      const { nftables }: { nftables: { counter?: { name: string; bytes: number } }[] } = JSON.parse(
        await this.hosts.shell(hostOf(name), "nft --json reset counters"),
      );
      return nftables.flatMap(({ counter }) => counter ?? []).map((
        from,
      ): [string, number] => [`${from.name}>${name}`, from.bytes]);
    }));
    return links.flat().sort();
  }

  connect(): Promise<PaxosClient> {
    return PaxosClient.fromConfig(this.#config);
  }

  /** Starts a node, and waits until it listens. */
  async start(name: string): Promise<void> {
    const { master, secret, logs } = this.options;
    const flags = [...master ? ["--master"] : [], ...secret ? [] : ["--insecure"], ...logs ? [] : ["--quiet"]];
    const files = ["--config", this.#config, "--state-dir", `${this.#directory}/${name}`];
    const node = this.hosts.start(hostOf(name), "serve", name, ...files, ...flags);
    this.running.set(name, node);
    await node.waitForLine(/listen/);
  }

  /** Starts all nodes, creates the cluster, and waits until they vote. */
  async bootstrap(): Promise<void> {
    await Promise.all(this.names.map((name) => this.start(name)));
    using client = await this.connect();
    const created = await client.create({ timeoutMs: HANG_MS });
    if (created.outcome !== "created") throw new Error(`cannot create the cluster: ${JSON.stringify(created)}`);
    for (const name of this.names) await this.until(name, "votes", ({ votes }) => votes);
  }

  async until(name: string, what: string, holds: (status: StatusResult) => boolean, timeoutMs = 60_000): Promise<void> {
    using client = await this.connect();
    const probe = () => client.status(name).then((status) => status !== null && holds(status));
    await until(`node ${name} ${what}`, probe, { timeoutMs, intervalMs: 50 });
  }

  async kill(name: string): Promise<void> {
    const node = this.running.get(name)!;
    const { logs } = this.options;
    this.running.delete(name);
    await node.kill();
    if (logs === undefined) return;
    Deno.mkdirSync(logs, { recursive: true });
    Deno.writeTextFileSync(`${logs}/${name}.log`, `${node.lines.join("\n")}\n`, { append: true });
  }

  wipe(name: string): void {
    Deno.removeSync(`${this.#directory}/${name}`, { recursive: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.running.keys()) await this.kill(name);
    await this.hosts[Symbol.asyncDispose]();
    Deno.removeSync(this.#directory, { recursive: true });
  }
}
