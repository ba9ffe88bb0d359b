// Runs third-party programs in a temporary directory, with update checks, cloud detection and proxies off.
import { freePorts } from "../../../src/cli/shared/local_cluster.ts";
import { assert } from "../../assert.ts";
import { blocksOf, read, sectionOf } from "../../support/documents.ts";
import { HANG_MS, sleep, until as poll } from "../../support/until.ts";

const ENVIRONMENT = {
  NO_COLOR: "1",
  CHECKPOINT_DISABLE: "1",
  // Vault links Snowflake's driver, which otherwise asks the metadata services of three clouds where it runs.
  SNOWFLAKE_DISABLE_PLATFORM_DETECTION: "true",
  AWS_EC2_METADATA_DISABLED: "true",
};

/** Polls a program that may not be listening yet, so an exception counts as false. */
export async function until(what: string, holds: () => unknown, timeoutMs = HANG_MS): Promise<void> {
  await poll(what, holds, { timeoutMs, intervalMs: 100, retryErrors: true });
}

/** Like `Promise.all`, but lets every task clean up before it rejects. */
export async function all<T>(tasks: readonly Promise<T>[]): Promise<T[]> {
  await Promise.allSettled(tasks);
  return await Promise.all(tasks);
}

/** Formats the range and the median of some times. */
export function range(seconds: number[]): string {
  const at = (index: number) => seconds.toSorted((a, b) => a - b)[index]!;
  const middle = (seconds.length - 1) / 2;
  const median = (at(Math.floor(middle)) + at(Math.ceil(middle))) / 2;
  return `${at(0).toFixed(1)} to ${at(seconds.length - 1).toFixed(1)} s, median ${median.toFixed(1)} s`;
}

/** Returns the HCL of a section of the Consul guide, with each key of `replacements` replaced by its value. */
export function guideConfiguration(section: string, replacements: Readonly<Record<string, string>>): string {
  const guide = read("src/docs/guides/consul.md");
  const [block] = blocksOf({ ...guide, text: sectionOf(guide, section) }, "hcl");
  return Object.entries(replacements).reduce((text, [from, to]) => {
    // Otherwise the program would use an address that the test does not own.
    assert(text.includes(from), `the guide's configuration for ${section} no longer contains ${from}`);
    return text.replaceAll(from, to);
  }, block!);
}

/** Disposal kills the programs and removes the directory. */
export class Programs implements AsyncDisposable {
  readonly directory: string = Deno.makeTempDirSync({ prefix: "paxos-consul-" });
  readonly #running = new Set<Deno.ChildProcess>();

  /** Resolves when the program exits. It is killed after `timeoutMs`. */
  async start(line: readonly string[], timeoutMs = 120_000): Promise<{ code: number; output: string }> {
    const [command, ...args] = line;
    const env = { ...ENVIRONMENT, PATH: Deno.env.get("PATH")!, HOME: this.directory };
    const options = { args, env, clearEnv: true, cwd: this.directory };
    const child = new Deno.Command(command!, { ...options, stdin: "null", stdout: "piped", stderr: "piped" }).spawn();
    this.#running.add(child);
    const timer = setTimeout(() => child.kill("SIGKILL"), timeoutMs);
    const texts = Promise.all([child.stdout.text(), child.stderr.text()]);
    const { code } = await child.status;
    clearTimeout(timer);
    this.#running.delete(child);
    return { code, output: (await texts).join("").trim() };
  }

  /** Returns the output of a program that must succeed. */
  async run(...line: string[]): Promise<string> {
    const { code, output } = await this.start(line);
    assert(code === 0, `${line.join(" ")} exited with code ${code}:\n${output}`);
    return output;
  }

  write(name: string, content: string | Uint8Array): void {
    Deno.writeFileSync(
      `${this.directory}/${name}`,
      typeof content === "string" ? new TextEncoder().encode(content) : content,
    );
  }

  read(name: string): string {
    return Deno.readTextFileSync(`${this.directory}/${name}`);
  }

  async kill(): Promise<void> {
    for (const child of this.#running) child.kill("SIGKILL");
    await Promise.all(Array.from(this.#running, ({ status }) => status));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    Deno.removeSync(this.directory, { recursive: true });
  }
}

/** Starts `consul agent -dev` on loopback, as the reference. */
export async function startConsul(settings: object = {}): Promise<AsyncDisposable & { readonly url: string }> {
  await using stack = new AsyncDisposableStack();
  const [http, server, gossip] = freePorts(3);
  const programs = stack.use(new Programs());
  programs.write(
    "consul.json",
    JSON.stringify({
      node_name: "A",
      bind_addr: "127.0.0.1",
      client_addr: "127.0.0.1",
      disable_update_check: true,
      log_level: "error",
      connect: { enabled: false },
      ports: { http, server, serf_lan: gossip, serf_wan: -1, dns: -1, grpc: -1 },
      ...settings,
    }),
  );
  programs.start(["consul", "agent", "-dev", "-config-file", "consul.json"], 3_600_000);
  const url = `http://127.0.0.1:${http}`;
  // Sessions need the node's health check.
  await until(
    "Consul is ready",
    async () =>
      (await (await fetch(`${url}/v1/health/node/A?token=${"acl" in settings ? "root" : ""}`)).json()).length > 0,
  );
  const owned = stack.move();
  return { url, [Symbol.asyncDispose]: () => owned.disposeAsync() };
}

export interface Answer {
  readonly status: number;
  readonly index: number;
  readonly text: string;
  // deno-lint-ignore no-explicit-any
  readonly json: any;
}

/** Sends a request to the Consul API. A body other than text or bytes is sent as JSON. */
export async function ask(url: string, method: string, path: string, body?: unknown): Promise<Answer> {
  const isRaw = body === undefined || typeof body === "string" || body instanceof Uint8Array;
  const response = await fetch(`${url}/v1/${path}`, { method, body: isRaw ? body as BodyInit : JSON.stringify(body) });
  const { status, headers } = response;
  const text = await response.text();
  // On a loaded host, a node can refuse a write as possibly stale. It has had no effect then.
  if (text.startsWith("this node was paused")) return await sleep(100).then(() => ask(url, method, path, body));
  const json = headers.get("content-type") === "application/json" ? JSON.parse(text) : undefined;
  return { status, index: Number(headers.get("x-consul-index")), text, json };
}
