import { signalChild } from "../shared/child.ts";

/** Each process is paused first, so that it cannot start another unseen. Without `pgrep`, the command and its own group still end. */
const SCRIPT = `
  end() { kill -s STOP "$1"; for child in $(pgrep -P "$1" -g "$group"); do end "$child"; done; kill -s KILL "$1"; }
  read pid || exit; read never
  group=$(($(ps -o pgid= -p "$pid") + 0)); end "$pid"; kill -s KILL -- "-$pid"`;

/** Kills a command and its steps if this process dies. It is a shell in its own session, so it outlives even `killall -9 paxos`. */
export class OrphanKiller implements AsyncDisposable {
  readonly #shell?: Deno.ChildProcess;
  readonly #input?: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;

  /** Create it before the command, which would otherwise be unprotected while the shell starts. */
  constructor() {
    try {
      this.#shell = new Deno.Command("/bin/sh", {
        args: ["-c", SCRIPT],
        ...{ stdin: "piped", stdout: "null", stderr: "null", detached: true },
      }).spawn();
      this.#input = this.#shell.stdin.getWriter();
    } catch {
      // A minimal container has no shell.
    }
  }

  /** Await it right after the start: any other work would delay the write. */
  async follow({ pid }: Deno.ChildProcess): Promise<void> {
    await this.#input?.write(new TextEncoder().encode(`${pid}\n`)).catch(() => {});
  }

  /** Leaves everything running. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#shell === undefined) return;
    signalChild(this.#shell, "SIGKILL");
    await this.#shell.status;
    await this.#input?.close().catch(() => {});
  }
}
