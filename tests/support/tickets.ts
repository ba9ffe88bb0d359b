// Runs the ticket shop of guides/node-js.md in projects outside the checkout.
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { linesOf } from "../../src/cli/shared/child.ts";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { quoted, selfCommand } from "../../src/cli/shared/self.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { buildPackages, PACKAGES } from "../../src/release/packages.ts";
import { assert, assertEquals } from "../assert.ts";
import { GIT_CHECKOUT } from "../permissions.ts";
import { read } from "./documents.ts";
import { findNodeJs, NODE_JS } from "./node_js.ts";
import { ROOT } from "./source.ts";
import { HANG_MS, until } from "./until.ts";

export const needs = [GIT_CHECKOUT, NODE_JS, "npm", "curl", "flock"];
const EXAMPLE = "src/docs/examples/tickets";
/** JSON responses end without a newline, which `linesOf` needs. */
const CURL = "curl --silent --noproxy '*' --write-out '\\n' ";
const PORTS = /\b[28]00[123]\b/g;

let scratch: string | undefined;

/** Call this after the last test of a file. */
export function removeProjects(): void {
  if (scratch !== undefined) Deno.removeSync(scratch, { recursive: true });
  scratch = undefined;
}

/** Returns the parent of all projects. The first call puts a `paxos` there that runs the checkout. */
function folder(): string {
  if (scratch !== undefined) return scratch;
  scratch = Deno.makeTempDirSync({ prefix: "paxos-node-js-" });
  Deno.mkdirSync(`${scratch}/paxos`);
  const { command, args } = selfCommand([]);
  const script = `#!/bin/sh\nexec ${[command, ...args].map(quoted).join(" ")} "$@"\n`;
  Deno.writeTextFileSync(`${scratch}/paxos/paxos`, script, { mode: 0o755 });
  return scratch;
}

/** A reader's project, with free ports in place of the guide's. */
export class Project implements AsyncDisposable {
  readonly directory = Deno.makeTempDirSync({ dir: folder(), prefix: "theatre-" });
  readonly #free = freePorts(6);
  readonly #ports = new Map<string, number>();
  readonly running = new Map<string, { child: Deno.ChildProcess; output: string[]; ended: Promise<number> }>();

  /** Returns a project with the example's files and packages, in which nothing runs yet. */
  static async create(): Promise<Project> {
    if (!existsSync(`${folder()}/${PACKAGES.client}`)) buildPackages(folder());
    const project = new Project();
    for (const { name, isFile } of Deno.readDirSync(new URL(EXAMPLE, ROOT))) if (isFile) project.copy(name);
    await project.run(
      "cp ../paxos-client-*.tgz paxos-client.tgz && npm install --prefer-offline --no-audit",
    );
    return project;
  }

  /** Copies a file of the example. */
  copy(name: string): void {
    this.write(name, read(`${EXAMPLE}/${name}`).text);
  }

  origin(name: string): string {
    return this.#localize(`http://127.0.0.1:800${"ABC".indexOf(name) + 1}`);
  }

  /** Tries to hold a seat through a process, and returns the status. */
  async hold(name: string, seat: string): Promise<number> {
    const body = JSON.stringify({ seat, token: crypto.randomUUID() });
    const response = await fetch(`${this.origin(name)}/hold`, { method: "POST", body });
    await response.body?.cancel();
    return response.status;
  }

  write(name: string, text: string): void {
    Deno.writeTextFileSync(`${this.directory}/${name}`, this.#localize(text));
  }

  edit(name: string, from: string | RegExp, to: string): void {
    const text = Deno.readTextFileSync(`${this.directory}/${name}`);
    assert(text.replace(from, to) !== text, `${name} lacks ${from}`);
    Deno.writeTextFileSync(`${this.directory}/${name}`, text.replace(from, to));
  }

  /** Runs a command line, which must exit with this code, and returns its output. */
  async run(line: string, code = 0): Promise<string> {
    const { output, ended } = this.#spawn(line);
    assertEquals(await ended, code, `${line}: ${output.join("\n")}`);
    return output.join("\n");
  }

  /** Starts a node, by default as the guide does, and waits until it listens. */
  async start(name: string, line = `node main.ts ${name} 800${"ABC".indexOf(name) + 1}`): Promise<void> {
    const process = this.#spawn(`exec ${line}`, "piped");
    this.running.set(name, process);
    const listens = until(`${line} listens`, () => process.output.some((text) => /listen/.test(text)), {
      timeoutMs: 2 * HANG_MS,
    });
    await Promise.race([listens, process.ended.then(() => Promise.reject(new Error(process.output.join("\n"))))]);
  }

  async startAll(): Promise<void> {
    await Promise.all(["A", "B", "C"].map((name) => this.start(name)));
    await this.settle();
  }

  /** Waits for as long as a person would take to type the next command. */
  async settle(): Promise<void> {
    using client = await this.client();
    for (const name of this.running.keys()) {
      await until(`node ${name} votes`, async () => {
        const status = await client.status(name);
        return status?.votes && status.members.every(({ memory }) => memory !== null);
      });
    }
  }

  client(): Promise<PaxosClient> {
    return PaxosClient.fromConfig(`${this.directory}/paxos.json`);
  }

  async kill(name: string, signal: Deno.Signal = "SIGKILL"): Promise<number> {
    const { child, ended } = this.running.get(name)!;
    this.running.delete(name);
    await Promise.try(() => child.kill(signal)).catch(() => {});
    await child.stdin.close().catch(() => {});
    return await ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of [...this.running.keys()]) await this.kill(name);
  }

  #spawn(line: string, stdin: "null" | "piped" = "null") {
    const PATH = `${dirname(findNodeJs()!)}:${folder()}/paxos:${Deno.env.get("PATH")}`;
    const child = new Deno.Command("bash", {
      args: ["-c", `exec 2>&1; ${this.#localize(line).replace(/^curl /, CURL)}`],
      ...{ cwd: this.directory, env: { PATH, NO_COLOR: "1" }, signal: AbortSignal.timeout(4 * HANG_MS) },
      ...{ stdin, stdout: "piped" },
    }).spawn();
    const output: string[] = [];
    const ended = (async () => {
      for await (const text of linesOf(child.stdout)) output.push(text);
      return (await child.status).code;
    })();
    return { child, output, ended };
  }

  #localize(text: string): string {
    return text.replace(PORTS, (port) => `${this.#ports.getOrInsertComputed(port, () => this.#free.pop()!)}`);
  }
}
