import { signalChild } from "../shared/child.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { quoted, selfCommand } from "../shared/self.ts";
import { Descendants, type Origin } from "./descendants.ts";

/**
 * Keeps the last complete line until its input closes. The group is paused while the program starts, and is killed even
 * if that fails. The program's name is not on the shell's command line, where `pkill -f` would match it.
 */
const SCRIPT = `trap "" HUP INT TERM
  while read -r line; do group=\${line%% *} origin=\${line#* }; done
  [ "$origin" ] || exit
  kill -s STOP -- "-$group" 2> /dev/null
  printf %s "$origin" | eval "$KILL_COMMAND" || kill -s KILL -- "-$group"`;
const MAX_ORIGIN_BYTES = 100_000_000;

export const killOrphans: Command = command({
  name: "kill-orphans",
  summary: "kill the command of a `paxos watch` or `paxos elect` that has died, which starts this by itself",
}, async (_, terminal) => {
  const input = await terminal.readInput(MAX_ORIGIN_BYTES) ?? undefined;
  const origin: Origin = JSON.parse(new TextDecoder().decode(input));
  await using descendants = new Descendants({ since: 0, ...origin, terminal });
  await descendants.kill();
  return EXIT.done;
});

/** Kills a command's descendants if this process dies. It is a shell in its own session, so it outlives even `killall -9 paxos`. */
export class OrphanKiller implements AsyncDisposable {
  readonly #shell?: Deno.ChildProcess;
  readonly #input?: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;
  #group: number | undefined;
  #lastLine = "";

  /** Create it before the command, which would otherwise be unprotected while the shell starts. */
  constructor() {
    const self = selfCommand(["kill-orphans"], ["--allow-run"]);
    try {
      this.#shell = new Deno.Command("/bin/sh", {
        args: ["-c", SCRIPT],
        env: { KILL_COMMAND: [self.command, ...self.args].map(quoted).join(" ") },
        ...{ cwd: "/", stdin: "piped", stdout: "null", stderr: "inherit", detached: true },
      }).spawn();
      this.#input = this.#shell.stdin.getWriter();
    } catch {
      // A minimal container has no shell.
    }
  }

  get pid(): number | undefined {
    return this.#shell?.pid;
  }

  /** Replaces the description of what to kill. The first process ever named may lead the command's group. */
  async follow(origin: Origin): Promise<void> {
    this.#group ??= origin.known[0]?.[0];
    const line = `${this.#group ?? "none"} ${JSON.stringify(origin)}\n`;
    if (line === this.#lastLine) return;
    this.#lastLine = line;
    await this.#input?.write(new TextEncoder().encode(line)).catch(() => {});
  }

  /** Leaves everything running. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#shell === undefined) return;
    signalChild(this.#shell, "SIGKILL");
    // A subreaper may have reaped it.
    await this.#shell.status.catch(() => {});
    await this.#input?.close().catch(() => {});
  }
}
