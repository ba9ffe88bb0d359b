// A temporary cluster of real processes, with real UDP and state files in a temporary directory.
import type { NodeAddress } from "../../system/net/addresses.ts";
import { openSocket } from "../../system/net/datagram_socket.ts";
import { NetworkError } from "../../system/platform/errors.ts";
import { join } from "../../system/platform/paths.ts";
import { newSecret } from "../../system/security/secret.ts";
import { absentAsNull } from "../../system/storage/atomic_file.ts";
import { linesOf, signalChild } from "./child.ts";
import { selfCommand } from "./self.ts";

interface LocalOptions {
  /** The number of nodes. Their names are A, B, C and so on. */
  readonly count: number;
  readonly serveArgs?: readonly string[];
  /** Whether each node serves HTTP at its own port, as `serve --http` does. */
  readonly http?: boolean;
  readonly secret?: boolean;
  /** More keys for the configuration. */
  readonly settings?: Readonly<Record<string, unknown>>;
  /** Called for each line that a node prints, and when it exits. */
  readonly printed?: (name: string, line: string) => void;
}

interface NodeProcess {
  readonly child: Deno.ChildProcess;
  readonly ended: Promise<void>;
}

const START_MS = 20_000;

/** Starts, kills and restarts nodes. `await using` stops them and removes the directory. */
export class LocalCluster implements AsyncDisposable {
  readonly cluster: string = `local-${crypto.randomUUID().slice(0, 8)}`;
  /** The directory of the configuration and the state. */
  readonly directory: string = Deno.makeTempDirSync({ prefix: "paxos-" });
  readonly nodes: Readonly<Record<string, NodeAddress>>;
  readonly secretFile: string | undefined;
  readonly #processes = new Map<string, NodeProcess>();
  #isClosed = false;

  /** Writes the configuration, but starts no node. */
  constructor(private readonly options: LocalOptions) {
    this.nodes = Object.fromEntries(
      freePorts(options.count).map((port, i) => [String.fromCharCode(65 + i), { host: "127.0.0.1", port }]),
    );
    this.secretFile = options.secret ? join(this.directory, "paxos.secret") : undefined;
    const { cluster, nodes, directory, secretFile } = this;
    if (secretFile !== undefined) Deno.writeTextFileSync(secretFile, newSecret(), { mode: 0o600 });
    const configuration = { cluster, nodes, stateDir: directory, secretFile, ...options.settings };
    Deno.writeTextFileSync(this.configFile, JSON.stringify(configuration, null, 2));
  }

  get configFile(): string {
    return join(this.directory, "paxos.json");
  }

  get names(): readonly string[] {
    return Object.keys(this.nodes);
  }

  /** The running processes, by node. */
  get pids(): ReadonlyMap<string, number> {
    return new Map([...this.#processes].map(([name, { child }]) => [name, child.pid]));
  }

  /** Starts nodes, by default all, and waits until they listen. Rejects with a `NetworkError` if one does not. */
  async start(...names: readonly string[]): Promise<void> {
    await Promise.all((names.length === 0 ? this.names : names).map((name) => this.#start(name)));
  }

  /** Kills a node with SIGKILL, and waits for it to exit. */
  async kill(name: string): Promise<void> {
    const running = this.#processes.get(name);
    if (running === undefined) return;
    signalChild(running.child, "SIGKILL");
    await running.ended;
  }

  deleteState(name: string): void {
    absentAsNull(() => Deno.removeSync(this.#stateDir(name), { recursive: true }));
  }

  /** Each node has a directory of its own, so that deleting its state needs no permission to read. */
  #stateDir(name: string): string {
    return join(this.directory, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.all(this.names.map((name) => this.kill(name)));
    Deno.removeSync(this.directory, { recursive: true });
  }

  #start(name: string): Promise<void> {
    if (this.#processes.has(name)) return Promise.resolve();
    const { serveArgs = [], http = false, printed } = this.options;
    // freePorts() checked this port for TCP as well as UDP.
    const httpArgs = http ? ["--http", String(this.nodes[name]!.port)] : [];
    const nodeArgs = [
      name,
      "--config",
      this.configFile,
      "--state-dir",
      this.#stateDir(name),
      ...serveArgs,
      ...httpArgs,
    ];
    const { command, args } = selfCommand(["child-node", "--", ...nodeArgs]);
    const child = new Deno.Command(command, { args: [...args], stdin: "piped", stdout: "piped", stderr: "piped" })
      .spawn();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    let last = "no output";
    const read = async (stream: ReadableStream<Uint8Array>) => {
      for await (const line of linesOf(stream)) {
        last = line;
        if (!this.#isClosed) printed?.(name, line);
        if (line.includes(" listens on ")) resolve();
      }
    };
    const ended = Promise.all([read(child.stdout), read(child.stderr), child.status]).then(([, , { signal }]) => {
      this.#processes.delete(name);
      if (!this.#isClosed) printed?.(name, signal === null ? "ended" : `was killed by ${signal}`);
      reject(new NetworkError(`Node ${name} could not be started: ${last}`));
    });
    this.#processes.set(name, { child, ended });
    const timer = setTimeout(() => reject(new NetworkError(`Node ${name} did not start in ${START_MS} ms`)), START_MS);
    return promise.finally(() => clearTimeout(timer));
  }
}

/** Below the ephemeral range, so that the OS does not reassign a port while its node is down. */
const PORTS = { first: 20_000, ranges: 200, perRange: 50 } as const;

/** The ports of this process's range that it has not yet handed out. */
let unusedPorts: number[] = [];

/**
 * Returns loopback ports that are free for UDP and TCP. While this process runs, no other call returns them again, in
 * this process or another, so they stay free before their node starts and while it is down.
 */
export function freePorts(count: number): number[] {
  const ports: number[] = [];
  for (let failures = 0; ports.length < count;) {
    if (unusedPorts.length === 0) unusedPorts = claimRange();
    const port = unusedPorts.shift()!;
    try {
      openSocket({ hostname: "127.0.0.1", port }).close();
      Deno.listen({ hostname: "127.0.0.1", port }).close();
      ports.push(port);
    } catch (error) {
      if (++failures > 2 * PORTS.perRange) throw error;
    }
  }
  return ports;
}

/** Binds the first port of a range as a lock, which the OS releases when the process ends. Returns the other ports. */
function claimRange(): number[] {
  const { first, ranges, perRange } = PORTS;
  for (let tried = 1;; tried++) {
    // Start at a range that depends on the PID. A fixed start would take the one released last, whose nodes may still
    // be shutting down.
    const port = first + (Deno.pid + tried) % ranges * perRange;
    try {
      openSocket({ hostname: "127.0.0.1", port });
      return Array.from({ length: perRange - 1 }, (_, index) => port + 1 + index);
    } catch (error) {
      if (tried === ranges) throw error;
    }
  }
}
