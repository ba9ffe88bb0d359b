// Real nodes for tests: processes on free ports, with their state in a directory of their own.
import { PaxosClient, type StatusResult } from "../../src/client/client.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { join } from "../../src/platform/paths.ts";
import { newSecret } from "../../src/security/secret.ts";
import { statePath } from "../../src/storage/state_store.ts";
import { PaxosProcess, runPaxos } from "./paxos_process.ts";

/** What a cluster is made with. */
export interface ClusterOptions {
  /** The founders. */
  readonly names?: readonly string[];
  /** Nodes that have an address, and are not in the configuration: they may join later. */
  readonly others?: readonly string[];
  /** More keys for the configuration of a node. */
  readonly settings?: (name: string, directory: string) => Readonly<Record<string, unknown>>;
  /** More arguments for `paxos serve`, the same or those of each node. */
  readonly serveArgs?: readonly string[] | ((name: string) => readonly string[]);
  /** Whether nodes and client share a secret. */
  readonly secret?: boolean;
  /** Gets each line that a node prints, in all its runs. */
  readonly printed?: (name: string, line: string) => void;
  /** The URL of a program that runs the nodes instead of `paxos serve`, with the same arguments; the same for all, or that of each node. */
  readonly program?: string | ((name: string) => string | undefined);
}

/** Where each node is. */
export type Nodes = Readonly<Record<string, { host: string; port: number }>>;

/** A cluster of processes; `await using` kills them and removes their files. */
export class Cluster implements AsyncDisposable {
  /** The cluster's name. */
  readonly cluster = "test";
  /** The node processes that run. */
  readonly running: Map<string, PaxosProcess> = new Map();

  /** Chooses free ports and writes the configuration; starts no node yet. */
  static async create(options: ClusterOptions = {}): Promise<Cluster> {
    const { names = ["A", "B", "C"], others = [], secret = false } = options;
    const directory = await Deno.makeTempDir({ prefix: "paxos-test-" });
    const all = [...names, ...others];
    const ports = freePorts(all.length);
    const addresses = Object.fromEntries(all.map((name, index) => [name, { host: "127.0.0.1", port: ports[index]! }]));
    const nodes = Object.fromEntries(names.map((name) => [name, addresses[name]!]));
    const secretFile = secret ? join(directory, "secret") : undefined;
    if (secretFile !== undefined) await Deno.writeTextFile(secretFile, newSecret(), { mode: 0o600 });
    const client = await PaxosClient.open({ cluster: "test", nodes, secretFile });
    const cluster = new Cluster(options, names, directory, nodes, addresses, client, secretFile);
    const configuration = { cluster: "test", nodes, stateDir: directory, secretFile };
    await Deno.writeTextFile(cluster.configFile, JSON.stringify(configuration));
    for (const name of options.settings ? all : others) {
      // Whoever is to join names itself among the nodes, to have an address.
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
    /** Where configuration and state files are. */
    readonly directory: string,
    /** Where the founders are. */
    readonly nodes: Nodes,
    /** Where all nodes are that may ever run. */
    readonly addresses: Nodes,
    /** Talks to all nodes. */
    readonly client: PaxosClient,
    /** Holds the shared secret, if there is one. */
    readonly secretFile: string | undefined,
  ) {}

  /** For `--config`. */
  get configFile(): string {
    return join(this.directory, "cluster.json");
  }

  /** What `paxos serve` is given as the configuration. */
  configOf(name: string): string {
    const hasOwn = this.options.settings !== undefined || this.options.others?.includes(name);
    return hasOwn ? join(this.directory, `cluster-${name}.json`) : this.configFile;
  }

  /** The state file of a node, unless the settings have put it elsewhere. */
  stateFile(name: string): string {
    return statePath(this.directory, this.cluster, name);
  }

  /** Starts the nodes, all by default, and waits until they listen. */
  async start(...names: string[]): Promise<void> {
    await Promise.all((names.length > 0 ? names : this.names).map((name) => this.startWith(name)));
  }

  /** The same for one node, with more arguments. */
  async startWith(name: string, ...more: string[]): Promise<void> {
    const { printed } = this.options;
    const args = [...this.#serveArgs(name), ...more];
    const process = new PaxosProcess(args, (line) => printed?.(name, line), {}, this.#programOf(name));
    this.running.set(name, process);
    await process.line(/listen/);
  }

  #programOf(name: string): string | undefined {
    const { program } = this.options;
    return typeof program === "function" ? program(name) : program;
  }

  #serveArgs(name: string): string[] {
    const { serveArgs = [] } = this.options;
    const more = typeof serveArgs === "function" ? serveArgs(name) : serveArgs;
    return ["serve", name, "--config", this.configOf(name), ...more];
  }

  /** Starts a node that is expected to refuse, and waits for its end, for a minute at most; gives what it printed, too. */
  async serveToEnd(name: string): Promise<{ code: number; printed: string }> {
    const process = new PaxosProcess(this.#serveArgs(name), () => {}, {}, this.#programOf(name));
    const timer = setTimeout(() => process.kill(), 60_000);
    const code = await process.exited;
    clearTimeout(timer);
    return { code, printed: process.tail };
  }

  /** Ends the nodes, all by default, at one moment; SIGKILL unless another signal is given. Gives their exit codes. */
  async kill(names: Iterable<string> = this.running.keys(), signal?: Deno.Signal): Promise<number[]> {
    return await Promise.all([...names].flatMap((name) => {
      const process = this.running.get(name);
      this.running.delete(name);
      return process === undefined ? [] : [process.kill(signal)];
    }));
  }

  /** Runs a command against the cluster to its end; gives its exit code and what it printed. */
  async paxos(name: string, ...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
    return await runPaxos([name, "--config", this.configFile, ...args]);
  }

  /** Asks a node how it is, again and again, until the answer will do; throws if that takes too long. */
  async until(
    name: string,
    what: string,
    holds: (status: StatusResult) => boolean,
    timeoutMs = 5000,
    reach = false,
  ): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    let last: StatusResult | null = null;
    while (performance.now() < deadlineMs) {
      last = await this.client.status(name, { timeoutMs: deadlineMs - performance.now(), reach });
      if (last !== null && holds(last)) return;
    }
    throw new Error(`node ${name}: ${what} within ${timeoutMs} ms has not come true: ${JSON.stringify(last)}`);
  }

  /** Waits until every node that runs has learned that all founders are admitted: then no instance is chosen for their sake any more. */
  async founded(): Promise<void> {
    for (const name of this.running.keys()) {
      await this.until(
        name,
        "all members are admitted",
        ({ members }) => members.every(({ memory }) => memory !== null),
      );
    }
  }

  /** Kills the nodes and removes their files. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.kill();
    await Deno.remove(this.directory, { recursive: true });
  }
}
