import { fromFileUrl } from "@std/path";
import { linesOf } from "../../src/cli/shared/child.ts";
import { quoted, selfCommand, V8_FLAGS } from "../../src/cli/shared/self.ts";

/** Number of output lines kept for error messages. */
const TAIL_LINES = 20;

/**
 * For a Deno child that loads much of the source. Deno caches a module's compiled code for only one set of V8 flags, so
 * without those of `paxos` the child would compile every module again, and so would the next `paxos`.
 */
export const SHARED_CODE_CACHE = { DENO_V8_FLAGS: V8_FLAGS.replace("--v8-flags=", "") };

interface Command {
  readonly command: string;
  readonly args: readonly string[];
}

/**
 * The URL of a program that uses the checkout's import map, the arguments that make Deno run any other, or any command.
 */
export type Program = string | readonly string[] | Command;

/** A running `paxos` command, or a test program that takes the same arguments. */
export class PaxosProcess {
  readonly pid: number;
  /** Resolves with the exit code once the process has exited and all its output has been read. */
  readonly exited: Promise<number>;
  readonly #args: readonly string[];
  readonly #child: Deno.ChildProcess;
  readonly #listeners: Set<(line: string) => void>;
  readonly #tail: string[] = [];
  #input: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>> | null = null;

  /** Starts `paxos`, or the given program. `printed` receives each line of stdout and stderr. */
  constructor(
    paxosArgs: readonly string[],
    printed: (line: string) => void = () => {},
    env: Readonly<Record<string, string>> = {},
    program?: Program,
  ) {
    const { command, args } = program === undefined ? selfCommand(paxosArgs) : programCommand(program, paxosArgs);
    const pipes = { stdin: program === undefined ? "null" : "piped", stdout: "piped", stderr: "piped" } as const;
    this.#child = new Deno.Command(command, { args: [...args], env, ...pipes }).spawn();
    this.#args = paxosArgs;
    this.#listeners = new Set([printed]);
    this.pid = this.#child.pid;
    this.exited = this.#listen();
  }

  /** Waits for a line that matches; rejects if the process ends without one. */
  line(pattern: RegExp): Promise<string> {
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const onLine = (line: string) => {
      if (pattern.test(line)) resolve(line);
    };
    this.#listeners.add(onLine);
    this.exited.then((code) => {
      reject(new Error(`paxos ${this.#args.join(" ")} ended with exit code ${code}:\n${this.tail}`));
    });
    return promise.finally(() => this.#listeners.delete(onLine));
  }

  /** Writes a line to a test program's stdin. Does nothing if the program has exited. */
  async tell(line: string): Promise<void> {
    this.#input ??= this.#child.stdin.getWriter();
    await this.#input.write(new TextEncoder().encode(`${line}\n`)).catch(() => {});
  }

  /** Signals the process and resolves with its exit code. */
  kill(signal: Deno.Signal = "SIGKILL"): Promise<number> {
    try {
      this.#child.kill(signal);
    } catch (error) {
      // The process has already exited.
      if (!(error instanceof TypeError)) throw error;
    }
    return this.exited;
  }

  /** The most recent output lines. */
  get tail(): string {
    return this.#tail.join("\n");
  }

  async #listen(): Promise<number> {
    const { stdout, stderr, status } = this.#child;
    const [{ code }] = await Promise.all([status, this.#read(stdout), this.#read(stderr)]);
    return code;
  }

  async #read(stream: ReadableStream<Uint8Array>): Promise<void> {
    for await (const line of linesOf(stream)) {
      if (this.#tail.push(line) > TAIL_LINES) this.#tail.shift();
      for (const listener of this.#listeners) listener(line);
    }
  }
}

function programCommand(program: Program, args: readonly string[]): Command {
  if (typeof program === "object" && "command" in program) return { ...program, args: [...program.args, ...args] };
  if (typeof program !== "string") return { command: Deno.execPath(), args: [...program, ...args] };
  const map = import.meta.resolve("../../src/npm_import_map.json");
  const flags = ["run", "-A", "--quiet", "--no-check", "--unstable-net"];
  if (program.endsWith("main.ts")) flags.push("--unstable-lazy-dynamic-imports");
  return { command: Deno.execPath(), args: [...flags, `--import-map=${map}`, program, ...args] };
}

/** Runs a `paxos` command to completion. */
export async function runPaxos(
  args: readonly string[],
  options: { readonly input?: Uint8Array; readonly cwd?: string; readonly env?: Record<string, string> } = {},
): Promise<{ code: number; stdout: string; stderr: string }> {
  const { command, args: all } = selfCommand(args);
  const { input, ...where } = options;
  const stdin = input === undefined ? "null" : "piped";
  const child = new Deno.Command(command, { args: [...all], stdin, stdout: "piped", stderr: "piped", ...where })
    .spawn();
  if (input !== undefined) {
    const writer = child.stdin.getWriter();
    await writer.write(input as Uint8Array<ArrayBuffer>);
    await writer.close();
  }
  const { code, stdout, stderr } = await child.output();
  return { code, stdout: new TextDecoder().decode(stdout), stderr: new TextDecoder().decode(stderr) };
}

/** Returns the shell command that starts the checkout as the npm launcher does: with the flags of the shebang line. */
export function launcherCommand(): string {
  const [main, map] = ["main.ts", "src/npm_import_map.json"].map((path) =>
    fromFileUrl(import.meta.resolve(`../../${path}`))
  );
  const flags = /^#!.* deno (run .*)$/m.exec(Deno.readTextFileSync(main!))![1]!.split(" ");
  return [Deno.execPath(), ...flags, "--no-config", `--import-map=${map}`, main!].map(quoted).join(" ");
}
