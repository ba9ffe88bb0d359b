// Executes the steps of a document (see doc_steps.ts) in a temporary directory, with its own cluster. Each command
// has a terminal, as it has for a reader.
import { fromFileUrl } from "@std/path";
import { freePorts } from "../../src/cli/shared/local_cluster.ts";
import { PaxosClient } from "../../src/client/client.ts";
import { quoted } from "../../src/cli/shared/self.ts";
import deno from "../../deno.json" with { type: "json" };
import map from "../../src/npm_import_map.json" with { type: "json" };
import { expectedOutput, hasLines, type Step } from "./doc_steps.ts";
import { launcherCommand } from "./paxos_process.ts";
import { TerminalProcess } from "./pseudo_terminal.ts";
import { HANG_MS, until } from "./until.ts";

const ROOT = new URL("../../", import.meta.url);
const COMMAND_TIMEOUT_MS = 120_000;
/** How long to wait for a single node to vote. Without a quorum it never does. */
const SINGLE_NODE_MS = 3000;
/** Addresses in documents, which are replaced with free loopback ports. */
const ADDRESSES = /\b(?:localhost|127\.0\.0\.1|10\.0\.0\.\d+):(\d{4})\b|(?<=--(?:http|port) )(\d{4})\b/g;
const ZOD = "zod@4.7.4";
const NODE_TYPES = "@types/node@26.6.13";
const BACKGROUND_JOB = / &( |$)/;
const INSTANCE = /(?<=explain |--expect-instance |--from |after=)\d+/g;
const CONFIGURED = /("?)host\1: "([\d.]+)", \1port\1: (\d+)/g;

/** The shell environment and running nodes of someone who follows a document. */
export class DocSession implements AsyncDisposable {
  readonly #folder: string = Deno.makeTempDirSync({ prefix: "paxos-doc-" });
  readonly #environment: Record<string, string>;
  readonly #nodes = new Map<string, TerminalProcess>();
  readonly #jobs: TerminalProcess[] = [];
  readonly #ports = new Map<string, number>();
  /** Maps instance numbers in the document to the actual ones, so that `explain 3` refers to the same value. */
  readonly #instances = new Map<string, string>();
  #config: string = `${this.#folder}/cluster.json`;
  #printed: string[] = [];
  #isSettled = true;

  constructor() {
    for (const name of ["bin", "work", "etc", "state"]) Deno.mkdirSync(`${this.#folder}/${name}`);
    const nodes = Object.fromEntries(["A", "B", "C"].map((name, index) => {
      return [name, { host: "127.0.0.1", port: this.#portFor("127.0.0.1", 1234 + index) }];
    }));
    Deno.writeTextFileSync(this.#config, JSON.stringify({ cluster: "local", nodes }));
    this.#script("paxos", `exec ${launcherCommand()} "$@"`);
    // Tasks that wrap the program run in the session's directory, and all others in the checkout.
    this.#script(
      "deno",
      `case "$*" in run*=src/*) cd ${quoted(fromFileUrl(ROOT))} ;; esac
       [ "$1" != test ] || set -- "$@" --no-check --no-config --import-map=${quoted(writeImportMap(this.#folder))}
       [ "$1" = task ] || exec ${quoted(Deno.execPath())} "$@"
       shift; [ "$1" != --quiet ] || shift
       case $1 in paxos) shift ;; serve|demo|lab) ;; *) cd ${quoted(fromFileUrl(ROOT))} && exec ${
        quoted(Deno.execPath())
      } task "$@" ;; esac
       exec paxos "$@"`,
    );
    this.#script("npx", 'shift 2; exec deno "$@"');
    const path = `${this.#folder}/bin:${Deno.env.get("PATH")}`;
    this.#environment = {
      PATH: path,
      PAXOS_CONFIG: this.#config,
      HOME: this.#folder,
      // Keep npm's settings and Deno's cache although HOME changes.
      NPM_CONFIG_USERCONFIG: Deno.env.get("NPM_CONFIG_USERCONFIG") ?? `${Deno.env.get("HOME")}/.npmrc`,
      DENO_DIR: Deno.env.get("DENO_DIR") ??
        `${Deno.env.get("XDG_CACHE_HOME") ?? `${Deno.env.get("HOME")}/.cache`}/deno`,
      NO_COLOR: "1",
    };
  }

  /** The working directory of the commands. */
  get directory(): string {
    return `${this.#folder}/work`;
  }

  /** Executes one step. Throws if the result differs from the document. */
  async run(step: Step): Promise<void> {
    switch (step.kind) {
      case "serve":
        return await this.#start(step.node, `paxos serve ${step.node}`);
      case "kill":
        return await this.#kill(step.node);
      case "wipe":
        await this.#kill(step.node);
        return this.#deleteState(step.node);
      case "file":
        return this.#write(step.name, step.text);
      case "merge": {
        const path = step.name === "paxos.json" ? this.#config : `${this.directory}/${step.name}`;
        const before = JSON.parse(Deno.readTextFileSync(path));
        return this.#write(step.name, JSON.stringify(merged(before, JSON.parse(this.#localize(step.text)))));
      }
      case "output":
        return this.#expect(step.lines);
      case "traffic":
        return await this.#expectTraffic(step.node, step.lines);
      case "program": {
        this.#write("program.ts", step.text);
        const line = `deno run -A --quiet --no-check --no-config --unstable-net --import-map='${
          writeImportMap(this.#folder)
        }' program.ts`;
        await this.#settle();
        this.#printed = [];
        return await this.#line(line, 0, step.interrupt);
      }
      case "commands":
        this.#printed = [];
        for (const [index, line] of step.lines.entries()) {
          const isLast = index === step.lines.length - 1;
          const node = /^(?:paxos|deno task paxos|(?:npx -y )?deno\S* task) serve (\w+)/.exec(line)?.[1];
          if (line.startsWith("paxos serve --dev")) await this.#start("A", `env TMPDIR=.. ${line} --http 8080`);
          else if (node !== undefined && step.exit === 0 && !step.interrupt) await this.#start(node, line);
          else if (BACKGROUND_JOB.test(line)) await this.#startJob(line);
          else {
            await this.#settle();
            const before = this.#printed.length;
            await this.#line(line, isLast ? step.exit : 0, isLast && step.interrupt);
            this.#expect(expectedOutput(line), before);
          }
        }
    }
  }

  /** Kills the nodes and removes the files. */
  async [Symbol.asyncDispose](): Promise<void> {
    await using cleanup = new AsyncDisposableStack();
    cleanup.defer(() => Deno.removeSync(this.#folder, { recursive: true }));
    for (const running of [...this.#nodes.values(), ...this.#jobs]) cleanup.defer(() => running.kill());
  }

  #expect(lines: readonly string[], from = 0): void {
    const printed = this.#printed.slice(from);
    for (const [shown, instance, value] of lines.map((line) => /^chosen (\d+) (.*)$/.exec(line) ?? [])) {
      const real = shown && printed.map((line) => /^chosen (\d+) (.*)$/.exec(line)).find((one) => one?.[2] === value);
      if (real) this.#instances.set(instance!, real[1]!);
    }
    if (hasLines(printed, lines)) return;
    throw new Error(`the document shows:\n${lines.join("\n")}\nbut it printed:\n${printed.join("\n")}`);
  }

  async #expectTraffic(name: string, lines: readonly string[]): Promise<void> {
    await until(`node ${name} prints:\n${lines.join("\n")}`, () => this.#nodes.get(name)!.lines, {
      // The order depends on which peer replies first.
      holds: (printed) => lines.every((line) => hasLines(printed, [line])),
    });
  }

  async #start(name: string, line: string): Promise<void> {
    await this.#kill(name);
    const node = this.#spawn(`exec ${line}`);
    this.#nodes.set(name, node);
    this.#isSettled = false;
    await withTimeout(node, node.shows((lines) => lines.some((text) => /listen/.test(text))));
  }

  /** Keeps the line's terminal open, because closing it would end the job in its background. */
  async #startJob(line: string): Promise<void> {
    await this.#settle();
    const job = this.#spawn(`${line}\necho started; wait`);
    this.#jobs.push(job);
    await withTimeout(job, job.shows((lines) => lines.includes("started")));
  }

  /** Waits until new nodes vote and have caught up, as they would before a person types the next command. */
  async #settle(): Promise<void> {
    if (this.#isSettled) return;
    this.#isSettled = true;
    using client = await PaxosClient.fromConfig(this.#config);
    const names = [...this.#nodes.keys()];
    const statuses = () => Promise.all(names.map((name) => client.status(name, { timeoutMs: 1000 })));
    const settle = (timeoutMs: number) =>
      until("the nodes vote and have caught up", statuses, {
        holds: (all) =>
          all.every((status) =>
            status?.votes && status.nodeInstanceNumber === all[0]?.nodeInstanceNumber &&
            status.members.every(({ name, memory }) => memory !== null || !names.includes(name))
          ),
        timeoutMs,
        intervalMs: 50,
      });
    if (names.length > 1) await settle(HANG_MS);
    else await settle(SINGLE_NODE_MS).catch(() => {});
  }

  async #line(line: string, exit: number, interrupt: boolean): Promise<void> {
    await using command = this.#spawn(interrupt ? `exec ${line}` : line);
    if (interrupt) {
      await withTimeout(command, command.shows((lines) => hasLines(lines, expectedOutput(line))));
      await command.interrupt();
    }
    const code = await withTimeout(command, command.exited);
    this.#printed.push(...command.lines);
    if (code !== exit && !interrupt) {
      throw new Error(`${line}\nexited with code ${code}, expected ${exit}:\n${this.#printed.slice(-20).join("\n")}`);
    }
  }

  async #kill(name: string): Promise<void> {
    const node = this.#nodes.get(name);
    this.#nodes.delete(name);
    await node?.kill();
  }

  #deleteState(name: string): void {
    for (const root of [`${this.#folder}/.local/state/paxos`, `${this.#folder}/state`]) {
      if (!exists(root)) continue;
      for (const { name: cluster } of Deno.readDirSync(root)) {
        const path = `${root}/${cluster}/${name}.json`;
        if (exists(path)) Deno.removeSync(path);
      }
    }
  }

  #write(name: string, text: string): void {
    const path = name.startsWith("/") ? this.#localize(name) : `${this.directory}/${name}`;
    Deno.writeTextFileSync(path, this.#localize(text));
    if (!name.endsWith("paxos.json")) return;
    this.#config = path;
    if (name === "paxos.json") this.#environment.PAXOS_CONFIG = "";
  }

  #spawn(line: string): TerminalProcess {
    // Paths in documents are relative to the repository root.
    const command = this.#localize(line).replaceAll(/(?<= )tests\//g, `${quoted(fromFileUrl(ROOT))}tests/`)
      .replace(/^npm install zod @types\/node$/, `npm install --prefix . --no-audit ${ZOD} ${NODE_TYPES}`)
      .replace(INSTANCE, (number) => this.#instances.get(number) ?? number);
    return new TerminalProcess(command, { cwd: this.directory, env: this.#environment });
  }

  /** Replaces a document's system paths and addresses with those of this session. */
  #localize(text: string): string {
    return text
      .replaceAll("/etc/paxos", `${this.#folder}/etc`)
      .replaceAll("/var/lib/paxos", `${this.#folder}/state`)
      .replace(CONFIGURED, (_, quote, host, port) => {
        return `${quote}host${quote}: "127.0.0.1", ${quote}port${quote}: ${this.#portFor(host, Number(port))}`;
      })
      .replace(ADDRESSES, (found, port, bare) => {
        const [host] = found.split(":");
        return bare ? `${this.#portFor("http", Number(bare))}` : `127.0.0.1:${this.#portFor(host!, Number(port))}`;
      });
  }

  /** Assigns a stable free port to an address. Documents use `localhost` only for HTTP. */
  #portFor(host: string, port: number): number {
    const key = `${host === "localhost" ? "http" : host}:${port}`;
    const known = this.#ports.get(key) ?? freePorts(1)[0]!;
    this.#ports.set(key, known);
    return known;
  }

  #script(name: string, text: string): void {
    Deno.writeTextFileSync(`${this.#folder}/bin/${name}`, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
}

/** Deep merge in which `b` takes precedence. */
function merged(a: Readonly<Record<string, unknown>>, b: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;
  const both = Object.entries(b).map(([key, value]) => {
    const old = a[key];
    return [key, isObject(old) && isObject(value) ? merged(old, value) : value];
  });
  return { ...a, ...Object.fromEntries(both) };
}

/** Writes an import map for programs that use the library and Zod by their names; returns its path. */
export function writeImportMap(folder: string): string {
  const path = `${folder}/imports.json`;
  const own = Object.entries(deno.exports).map(([name, path]) => {
    return [name.replace(".", deno.name), new URL(path, ROOT).href] as const;
  });
  const imports = { ...map.imports, ...Object.fromEntries(own), zod: `npm:${ZOD}` };
  Deno.writeTextFileSync(path, JSON.stringify({ imports }));
  return path;
}

async function withTimeout<T>({ line, lines }: TerminalProcess, promise: Promise<T>): Promise<T> {
  const timeout = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    timeout.reject(
      new Error(`${line}\ntimed out after ${COMMAND_TIMEOUT_MS / 1000} s:\n${lines.slice(-20).join("\n")}`),
    );
  }, COMMAND_TIMEOUT_MS);
  try {
    return await Promise.race([promise, timeout.promise]);
  } finally {
    clearTimeout(timer);
  }
}

function exists(path: string): boolean {
  try {
    return Deno.lstatSync(path) !== null;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
