// Three node processes with a secret and a token, for Consul's clients.
import { freePorts, LocalCluster } from "../../../src/cli/shared/local_cluster.ts";
import { assert, assertEquals } from "../../assert.ts";
import { PaxosProcess, runPaxos } from "../../support/paxos_process.ts";
import { writeTokenFile } from "../../support/tokens.ts";
import { all, until } from "./programs.ts";

const NAMES = ["A", "B", "C"];
const READY_MS = 180_000;

/** `LocalCluster` would serve HTTP on each node's own port, which leaves the node without TCP for large messages. */
export class Nodes implements AsyncDisposable {
  readonly #files = new LocalCluster({ count: NAMES.length, secret: true });
  readonly #httpPorts = freePorts(NAMES.length);
  readonly #running = new Map<string, PaxosProcess>();

  /** `TOKEN` may write the keys under `prefix`. */
  constructor(private readonly prefix: string, private readonly flags: readonly string[]) {}

  async startAll(): Promise<void> {
    await all(NAMES.map((name) => this.start(name)));
  }

  url(name: string): string {
    return `http://127.0.0.1:${this.#httpPorts[NAMES.indexOf(name)]}`;
  }

  /** Resolves when the node has the store and votes. */
  async start(name: string): Promise<void> {
    const http = [
      "--http",
      new URL(this.url(name)).host,
      "--http-tokens",
      writeTokenFile(this.#files.directory, this.prefix),
    ];
    const args = ["serve", name, "--config", this.#files.configFile, "--quiet", ...http, ...this.flags];
    this.#running.set(name, new PaxosProcess(args));
    const isReady = async () => (await fetch(`${this.url(name)}/readyz`, { method: "HEAD" })).ok;
    await until(`${name} is ready`, isReady, READY_MS);
  }

  async kill(name: string): Promise<void> {
    await this.#running.get(name)?.kill();
  }

  /** Kills the node, and deletes its state file and segments. */
  async wipe(name: string): Promise<void> {
    await this.kill(name);
    const directory = `${this.#files.directory}/${this.#files.cluster}`;
    const own = [...Deno.readDirSync(directory)].filter((entry) => entry.name.startsWith(`${name}.`));
    assert(own.length > 0, `${name} has no files in ${directory}`);
    for (const entry of own) Deno.removeSync(`${directory}/${entry.name}`, { recursive: true });
  }

  async setQuota(size: string): Promise<void> {
    const { code, stderr } = await runPaxos(["quota", size, "--config", this.#files.configFile, "--timeout", "30s"]);
    assertEquals(code, 0, stderr);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await all(NAMES.map((name) => this.kill(name)));
    await this.#files[Symbol.asyncDispose]();
  }
}
