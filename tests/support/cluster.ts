// Runs nodes as real processes on free ports, with their state in a temporary directory.
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { dirname, join } from "../../src/system/platform/paths.ts";
import { newSecret } from "../../src/system/security/secret.ts";
import { statePath } from "../../src/system/storage/state_store.ts";
import { PaxosProcess, type Program, runPaxos } from "./paxos_process.ts";
import { HANG_MS, until } from "./until.ts";

export interface ClusterOptions {
  /** The initial members. */
  readonly names?: readonly string[];
  /** Nodes that get an address but are not initial members, so that they can join later. */
  readonly others?: readonly string[];
  /** The local IP address of all nodes. */
  readonly host?: string;
  /** Extra configuration keys for a node. */
  readonly settings?: (name: string, directory: string) => Readonly<Record<string, unknown>>;
  /** Extra arguments for `paxos serve`. */
  readonly serveArgs?: readonly string[] | ((name: string) => readonly string[]);
  /** Whether nodes and client share a secret. */
  readonly secret?: boolean;
  /** Receives every output line of every node, across restarts. */
  readonly printed?: (name: string, line: string) => void;
  /** A program to run instead of `paxos`, with the same arguments. */
  readonly program?: Program | ((name: string) => Program | undefined);
}

/** Addresses by node name. */
export type Nodes = Readonly<Record<string, { host: string; port: number }>>;

/** A cluster of processes; `await using` kills them and removes their files. */
export class Cluster implements AsyncDisposable {
  readonly cluster = "test";
  readonly running: Map<string, PaxosProcess> = new Map();

  /** Chooses free ports and writes the configuration; starts no node yet. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const { names = ["A", "B", "C"], others = [], secret = false, host = "127.0.0.1" } = options;
    const directory = await Deno.makeTempDir({ prefix: "paxos-test-" });
    const all = [...names, ...others];
    const ports = freePorts(all.length);
    const addresses = Object.fromEntries(all.map((name, index) => [name, { host, port: ports[index]! }]));
    const nodes = Object.fromEntries(names.map((name) => [name, addresses[name]!]));
    const secretFile = secret ? join(directory, "secret") : undefined;
    if (secretFile !== undefined) await Deno.writeTextFile(secretFile, newSecret(), { mode: 0o600 });
    const client = await PaxosClient.open({ cluster: "test", nodes, secretFile });
    const cluster = new Cluster(options, names, directory, nodes, addresses, client, secretFile);
    const configuration = { cluster: "test", nodes, stateDir: directory, secretFile };
    await Deno.writeTextFile(cluster.configFile, JSON.stringify(configuration));
    for (const name of options.settings ? all : others) {
      // A joining node reads its own address from its configuration.
      const own = { ...configuration, nodes: { ...nodes, [name]: addresses[name] } };
      await Deno.writeTextFile(
        cluster.configOf(name),
        JSON.stringify({ ...own, ...options.settings?.(name, directory) }),
      );
    }
    return cluster;
  }

  private constructor(
    readonly options: ClusterOptions,
    readonly names: readonly string[],
    /** Contains the configuration and state files. */
    readonly directory: string,
    /** Addresses of the initial members. */
    readonly nodes: Nodes,
    /** Addresses of all nodes, including `options.others`. */
    readonly addresses: Nodes,
    readonly client: PaxosClient,
    readonly secretFile: string | undefined,
  ) {}

  /** The path of the shared configuration. */
  get configFile(): string {
    return join(this.directory, "cluster.json");
  }

  /** The path of the configuration that this node starts with. */
  configOf(name: string): string {
    const hasOwn = this.options.settings !== undefined || this.options.others?.includes(name);
    return hasOwn ? join(this.directory, `cluster-${name}.json`) : this.configFile;
  }

  /** The default path of a node's state file. */
  stateFile(name: string): string {
    return statePath(this.directory, this.cluster, name);
  }

  /** The paths of a node's state file, its segment directories and its other files. */
  filesOf(name: string): string[] {
    const directory = dirname(this.stateFile(name));
    return [...Deno.readDirSync(directory)].filter((entry) => entry.name.startsWith(`${name}.`))
      .map((entry) => join(directory, entry.name));
  }

  /** Deletes all files of a stopped node, as the loss of its disk would. */
  wipe(name: string): void {
    for (const path of this.filesOf(name)) Deno.removeSync(path, { recursive: true });
  }

  /** Starts the nodes, all by default, and waits until they listen. */
  async start(...names: string[]): Promise<void> {
    await Promise.all((names.length > 0 ? names : this.names).map((name) => this.startWith(name)));
  }

  /** Starts one node with extra arguments, and waits until it listens. */
  async startWith(name: string, ...more: string[]): Promise<void> {
    const { printed } = this.options;
    const args = [...this.#serveArgs(name), ...more];
    const process = new PaxosProcess(args, (line) => printed?.(name, line), {}, this.#programOf(name));
    this.running.set(name, process);
    await process.line(/listen/);
  }

  #programOf(name: string): Program | undefined {
    const { program } = this.options;
    return typeof program === "function" ? program(name) : program;
  }

  #serveArgs(name: string): string[] {
    const { serveArgs = [] } = this.options;
    const more = typeof serveArgs === "function" ? serveArgs(name) : serveArgs;
    return ["serve", name, "--config", this.configOf(name), ...more];
  }

  /** Signals the nodes simultaneously (by default all, with SIGKILL), and returns their exit codes. */
  async kill(names: Iterable<string> = this.running.keys(), signal?: Deno.Signal): Promise<number[]> {
    return await Promise.all([...names].flatMap((name) => {
      const process = this.running.get(name);
      this.running.delete(name);
      return process === undefined ? [] : [process.kill(signal)];
    }));
  }

  /** Runs a `paxos` command against this cluster. */
  async paxos(name: string, ...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    return await runPaxos([name, "--config", this.configFile, ...args]);
  }

  /** Polls a node's status until the condition holds. Throws on timeout. */
  async until(
    name: string,
    what: string,
    holds: (status: StatusResult) => boolean,
    timeoutMs = HANG_MS,
    reach = false,
  ): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    const probe = () => this.client.status(name, { timeoutMs: Math.max(deadlineMs - performance.now(), 1), reach });
    // No pause, because some tests wait for a brief state, such as a transfer in progress.
    await until(`${what} (node ${name})`, probe, {
      holds: (status) => status !== null && holds(status),
      timeoutMs,
      intervalMs: 0,
    });
  }

  /** Waits until the nodes vote. */
  async founded(names: Iterable<string> = this.running.keys()): Promise<void> {
    for (const name of names) {
      await this.until(name, "it votes", ({ votes }) => votes);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.kill();
    await Deno.remove(this.directory, { recursive: true });
  }
}
