import { signalChild } from "./child.ts";
import { type Command, command, EXIT } from "./command.ts";
import { quoted, selfCommand } from "./self.ts";
import { Descendants, type Origin } from "../../system/processes/descendants.ts";
import type { KnownProcesses } from "../../system/processes/lineage.ts";

/**
 * Keeps the last complete origin, and the lists of processes that follow it, until its input closes. The group is
 * paused while the program starts, and is killed even if that fails. The program's name is not on the shell's command
 * line, where `pkill -f` would match it.
 */
const SCRIPT = `trap "" HUP INT TERM
  while read -r line; do
    case $line in "["*) origin="$origin\n$line";; *) group=\${line%% *} origin=\${line#* };; esac
  done
  [ "$origin" ] || exit
  kill -s STOP -- "-$group" 2> /dev/null
  printf %s "$origin" | eval "$KILL_COMMAND" || kill -s KILL -- "-$group"`;
const MAX_ORIGIN_BYTES = 100_000_000;

export const killOrphans: Command = command({
  name: "kill-orphans",
  summary: "kill the command of a `paxos watch` or `paxos elect` that has died, which starts this by itself",
}, async (_, terminal) => {
  const input = await terminal.readInput(MAX_ORIGIN_BYTES) ?? undefined;
  const [first, ...lists] = new TextDecoder().decode(input).trim().split("\n");
  const origin: Origin = JSON.parse(first!);
  await using descendants = new Descendants({ since: 0, ...origin, terminal });
  descendants.include(lists.flatMap((list): KnownProcesses => JSON.parse(list)));
  await descendants.kill();
  return EXIT.done;
});

/**
 * Kills a command's descendants if this process dies. It is a shell in its own session, so it outlives even
 * `killall -9 paxos`.
 */
export class OrphanKiller implements AsyncDisposable {
  readonly #shell?: Deno.ChildProcess;
  readonly #input?: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>>;
  #group: number | undefined;
  #lastText = "";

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

  /**
   * Replaces the description of what to kill. The first process of the first call is remembered, because it may lead
   * the command's process group.
   */
  async follow(origin: Origin, included: KnownProcesses = []): Promise<void> {
    this.#group ??= origin.known[0]?.[0];
    const text = `${this.#group ?? "none"} ${JSON.stringify(origin)}\n${JSON.stringify(included)}\n`;
    if (text !== this.#lastText) await this.#write(text);
  }

  /** Adds to the description without repeating it, because the shell reads slowly. */
  include(found: KnownProcesses): Promise<void> {
    return this.#write(`${JSON.stringify(found)}\n`);
  }

  async #write(text: string): Promise<void> {
    this.#lastText = text;
    await this.#input?.write(new TextEncoder().encode(text)).catch(() => {});
  }

  /** Ends the shell without killing the command's processes. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#shell === undefined) return;
    signalChild(this.#shell, "SIGKILL");
    // A subreaper may have reaped it.
    await this.#shell.status.catch(() => {});
    await this.#input?.close().catch(() => {});
  }
}
