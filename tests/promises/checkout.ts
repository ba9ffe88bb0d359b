// Runs the `paxos` program of a checkout in child processes, both to record a release and to replay the recording.
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { until } from "../support/until.ts";

export const CLUSTER = "recorded";
export const NODES: readonly string[] = ["A", "B", "C"];

/** No child process runs longer than this. */
const LIMIT_MS = 120_000;

export class Checkout {
  /** The addresses of nodes A, B and C. */
  readonly nodes: Readonly<Record<string, { readonly host: string; readonly port: number }>>;
  /** The HTTP service of node A. */
  readonly url: string;

  /** `path` holds the source. Commands run in `directory`, where they look for `paxos.json`. */
  constructor(readonly path: string, readonly directory: string) {
    const [http, ...ports] = freePorts(1 + NODES.length);
    this.nodes = Object.fromEntries(NODES.map((name, i) => [name, { host: "127.0.0.1", port: ports[i]! }]));
    this.url = `http://127.0.0.1:${http}`;
  }

  /** The content of `paxos.json`. */
  get configuration(): object {
    return { cluster: CLUSTER, nodes: this.nodes, stateDir: "state", leaseWindowMs: 1000 };
  }

  spawn(args: readonly string[], stdin: "null" | "piped" = "null"): Deno.ChildProcess {
    const { path, directory } = this;
    const program = [`--config=${path}/deno.json`, `--import-map=${path}/src/npm_import_map.json`, `${path}/main.ts`];
    const child = new Deno.Command(Deno.execPath(), {
      // Without lazy imports, each command would first read the modules of all the others.
      args: ["run", "-A", "--unstable-lazy-dynamic-imports", ...program, ...args],
      ...{ cwd: directory, env: { NO_COLOR: "1", PAXOS_CONFIG: "paxos.json" } },
      ...{ stdin, stdout: args[0] === "serve" ? "null" : "piped", stderr: "null" },
    }).spawn();
    const timer = setTimeout(() => kill(child, "SIGKILL"), LIMIT_MS);
    child.status.then(() => clearTimeout(timer));
    return child;
  }

  async run(...args: readonly string[]): Promise<{ code: number; printed: string }> {
    const { code, stdout } = await this.spawn(args).output();
    return { code, printed: new TextDecoder().decode(stdout) };
  }

  /** Retries a command while the cluster is starting. */
  async succeed(...args: readonly string[]): Promise<void> {
    await until(`paxos ${args.join(" ")} succeeds`, () => this.run(...args), { holds: ({ code }) => code === 0 });
  }

  /** Starts nodes. Disposal sends `signal` to the first one and kills the others, so that both kinds of file remain. */
  serve(names: readonly string[], stateDir: string, signal: Deno.Signal = "SIGTERM"): AsyncDisposable {
    const servers = names.map((name) => {
      const http = name === "A" ? ["--http", new URL(this.url).port] : [];
      return this.spawn(["serve", name, "--quiet", "--state-dir", stateDir, ...http]);
    });
    return {
      [Symbol.asyncDispose]: async () => {
        for (const [index, server] of servers.entries()) kill(server, index === 0 ? signal : "SIGKILL");
        await Promise.all(servers.map(({ status }) => status));
        for (const { name } of Deno.readDirSync(`${this.directory}/${stateDir}/${CLUSTER}`)) {
          if (/\.(lock|reserve)$/.test(name)) Deno.removeSync(`${this.directory}/${stateDir}/${CLUSTER}/${name}`);
        }
      },
    };
  }

  /** Waits until every node votes, and the cluster takes writes. */
  async awaitStore(): Promise<void> {
    await this.succeed("quota", "256MB");
    await this.succeed("kv", "put", "ready", "yes");
    await this.succeed("kv", "del", "ready");
    await this.succeed("status");
  }
}

/** Signals a child, unless it has ended. */
export function kill(child: Deno.ChildProcess, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
}
