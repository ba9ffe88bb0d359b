// Runs a command as a person does: with a terminal for its input and both outputs. Tests that use it need `SCRIPT`.
import { stripVTControlCharacters } from "node:util";

/** The start of Deno's question for a permission, which it asks only on a terminal. */
const PERMISSION_PROMPT = /Deno requests .*/;

/** Prints the process ID, because a signal to `script` would not reach the command as it was sent. */
const START = 'stty cols 120 rows 40; echo $$; exec bash -c "$0"';

interface TerminalOptions {
  readonly cwd?: string | URL;
  readonly env?: Readonly<Record<string, string>>;
}

/** A shell command line on a pseudo-terminal. Nobody types there, so a command that reads its input waits. */
export class TerminalProcess implements AsyncDisposable {
  /** The lines so far, as they remain on the screen. */
  readonly lines: string[] = [];
  /** Resolves with the exit code after the last line. Rejects, and kills the command, if Deno asks for a permission. */
  readonly exited: Promise<number>;
  readonly #child: Deno.ChildProcess;
  readonly #keyboard: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;
  readonly #pid = Promise.withResolvers<number | null>();
  readonly #listeners = new Set<() => void>();
  #hasExited = false;

  constructor(readonly line: string, { cwd, env }: TerminalOptions = {}) {
    this.#child = new Deno.Command("script", {
      args: ["--quiet", "--return", "--command", `exec sh -c '${START}' "$TERMINAL_LINE"`, "/dev/null"],
      ...(cwd !== undefined && { cwd }),
      // An empty DENO_NO_PROMPT keeps a developer's own setting from hiding a prompt.
      env: { TERM: "xterm", DENO_NO_PROMPT: "", ...env, SHELL: "/bin/sh", TERMINAL_LINE: line },
      stdin: "piped",
      stdout: "piped",
    }).spawn();
    this.#keyboard = this.#child.stdin.getWriter();
    this.exited = this.#read();
    // A caller may be waiting for something else at the time of a failure, and finds it when it awaits this.
    this.exited.catch(() => {});
  }

  /** Waits until the lines satisfy a condition. Rejects if the command ends before that. */
  async shows(holds: (lines: readonly string[]) => boolean): Promise<void> {
    const shown = Promise.withResolvers<boolean>();
    const check = () => void (this.lines.length > 0 && holds(this.lines) && shown.resolve(true));
    this.#listeners.add(check);
    check();
    try {
      if (await Promise.race([shown.promise, this.exited]) === true) return;
    } finally {
      this.#listeners.delete(check);
    }
    throw new Error(`${this.line}\nexited:\n${this.lines.slice(-20).join("\n")}`);
  }

  /** Presses Ctrl+C. */
  async interrupt(): Promise<void> {
    await this.#keyboard.write(Uint8Array.of(3));
  }

  /** Kills the command and its children. Throws if it has asked for a permission. */
  async kill(): Promise<void> {
    await this.#signal();
    await this.exited;
  }

  /** Kills the command, without hiding an error that is on its way to the caller. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill().catch(() => {});
  }

  async #signal(): Promise<void> {
    const pid = await this.#pid.promise;
    try {
      if (pid !== null && !this.#hasExited) Deno.kill(-pid, "SIGKILL");
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  async #read(): Promise<number> {
    let rest = "";
    let isFirst = true;
    let prompt: string | undefined;
    for await (const text of this.#child.stdout.pipeThrough(new TextDecoderStream())) {
      const lines = (rest + text).split("\n");
      rest = lines.pop()!;
      if (isFirst && lines.length > 0) {
        this.#pid.resolve(Number(lines.shift()));
        isFirst = false;
      }
      this.#add(lines);
      prompt ??= PERMISSION_PROMPT.exec(lines.join("\n"))?.[0];
      if (prompt !== undefined) await this.#signal();
    }
    // `curl` and `get --raw` print no newline after a value.
    if (rest !== "") this.#add([rest]);
    this.#hasExited = true;
    this.#pid.resolve(null);
    const { code } = await this.#child.status;
    await this.#keyboard.close().catch(() => {});
    if (prompt !== undefined) throw new Error(`${this.line}\nwaits at a prompt: ${prompt}`);
    return code;
  }

  #add(lines: readonly string[]): void {
    // A progress line is erased by a carriage return, after which the next text takes its place.
    for (const line of lines) this.lines.push(stripVTControlCharacters(line.replace(/\r+$/, "").split("\r").at(-1)!));
    for (const listener of this.#listeners) listener();
  }
}
