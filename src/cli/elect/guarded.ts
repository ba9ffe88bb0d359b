import { ignoreErrors } from "../../system/platform/errors.ts";
import { linesOf } from "../shared/child.ts";
import { Descendants, markerFor } from "../../system/processes/descendants.ts";
import { signalGroup } from "../../system/processes/process_group.ts";
import type { Terminal } from "../shared/terminal.ts";
import { selfCommand } from "../shared/self.ts";
import type { Lease } from "../../client/leases/election.ts";

/** Variables added to the command's inherited environment. */
type CommandEnvironment = Readonly<Record<`PAXOS_${string}`, string>>;

export interface CommandLimits {
  /** How long the command may run; `null` for no limit. */
  readonly timeoutMs: number | null;
  /** When the daemons that it has started may outlive the lease. */
  readonly keepsDaemons: "always" | "on-success" | "never";
}

/** The line that tells the guard to stop the command, while the lease is still renewed. */
export const TERMINATE = "terminate";
/**
 * The line that the guard sends when its deadline has passed and it will kill itself. It may notice first, as after a
 * suspend.
 */
export const EXPIRED = "expired";

/** Runs the command under a guard process. Both processes enforce the lease deadline, in case one dies or hangs. */
export class GuardedCommand {
  /**
   * Resolves once the command's descendants have ended too: with the exit code if it exited on its own or through
   * `signal()`, otherwise with `null`.
   */
  readonly ended: Promise<number | null>;
  readonly #guard: Deno.ChildProcess;
  /** Includes the guard. */
  readonly #descendants: Descendants;
  /** Deadlines go over a socket, because the guard's standard input belongs to the command. */
  readonly #listener: Deno.TcpListener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #token: string = crypto.randomUUID();
  #deadlines: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>> | null = null;
  #lease: Lease;
  /** This process's monotonic clock minus the guard's. */
  #offsetMs = 0;
  #killTimer: ReturnType<typeof setTimeout> | undefined;
  #killed: Promise<void> | null = null;
  #wasSignalled = false;
  #isStopping = false;

  constructor(
    command: readonly string[],
    { ttlMs, ...limits }: CommandLimits & { readonly ttlMs: number },
    lease: Lease,
    environment: CommandEnvironment,
    terminal: Terminal,
  ) {
    const { port } = this.#listener.addr as Deno.NetAddr;
    const args = ["elect-guard", String(ttlMs), String(port), this.#token, "--", ...command];
    const self = selfCommand(args, ["--allow-run", "--allow-ffi"]);
    // Detached: the guard leads a session, so a signal to this process's group leaves it able to stop the command.
    try {
      this.#guard = new Deno.Command(self.command, {
        ...{ args: [...self.args], env: environment, detached: true },
        ...{ stdin: "inherit", stdout: "inherit", stderr: "inherit" },
      }).spawn();
    } catch (error) {
      this.#closeListener();
      throw error;
    }
    this.#descendants = new Descendants({
      known: [[this.#guard.pid, null]],
      marker: markerFor(this.#token),
      guardPid: this.#guard.pid,
      keepsDaemons: limits.keepsDaemons === "always",
      hasLostLease: () => performance.now() >= this.#lease.stopAtMs,
      terminal,
    });
    this.#lease = lease;
    this.#acceptGuard(limits).catch(() => {});
    this.ended = this.#end(terminal);
    this.extend(lease);
  }

  /** Forwards a lease renewal to the guard. */
  extend(lease: Lease): void {
    this.#lease = lease;
    this.#sendDeadline();
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(() => this.#kill(), Math.max(lease.killAtMs - performance.now(), 0));
  }

  /** Stops the command with SIGTERM, then with SIGKILL at the deadline. */
  stop(): void {
    this.#isStopping = true;
    // If the guard is gone, `ended` reports it.
    this.#deadlines?.close().catch(() => {});
    this.#closeListener();
  }

  /** Signals the command and its descendants. */
  signal(signal: "SIGTERM" | "SIGKILL"): void {
    this.#wasSignalled = true;
    if (signal === "SIGKILL") this.#kill();
    else if (this.#deadlines !== null) this.#send(TERMINATE);
    else signalGroup(this.#guard.pid, signal);
  }

  /** Accepts the guard's connection, measures the offset between the two clocks, and reads its reports. */
  async #acceptGuard(limits: CommandLimits): Promise<void> {
    for await (const connection of this.#listener) {
      const lines = linesOf(connection.readable);
      const [token, guardMs] = ((await lines.next()).value || "").split(" ");
      // After a signal, close the connection too. The guard then gets no deadline, and so never starts the command.
      if (token !== this.#token || this.#wasSignalled) {
        connection.close();
        continue;
      }
      // Message latency makes the guard's deadlines slightly early, never late.
      this.#offsetMs = performance.now() - Number(guardMs);
      this.#deadlines = connection.writable.getWriter();
      this.#deadlines.closed.catch(() => {});
      this.#closeListener();
      this.#send(JSON.stringify(limits));
      this.#sendDeadline();
      for await (const line of lines) {
        if (line === EXPIRED) this.#isStopping = true;
        else this.#descendants.include(JSON.parse(line));
      }
      return;
    }
  }

  #sendDeadline(): void {
    this.#send(String(this.#lease.stopAtMs - this.#offsetMs));
  }

  #send(line: string): void {
    this.#deadlines?.write(new TextEncoder().encode(`${line}\n`)).catch(() => {});
  }

  async #end(terminal: Terminal): Promise<number | null> {
    await using _ = this.#descendants;
    const { code, signal } = await this.#guard.status;
    const heldLease = performance.now() < this.#lease.stopAtMs;
    // A guard that exits by itself has stopped the command's descendants, unless it cannot list processes.
    if (signal === null) signalGroup(this.#guard.pid, "SIGKILL");
    else await this.#kill();
    // The guard's last reports have been read during the kill.
    if (signal !== null && heldLease && this.#deadlines !== null && !this.#isStopping && !this.#wasSignalled) {
      terminal.note(
        `warning: the guard process (PID ${this.#guard.pid}) was ended by ${signal}, so the command was killed and ` +
          "the lease is left to expire. If nobody sent that signal, check whether this host ran out of memory",
      );
    }
    this.stop();
    clearTimeout(this.#killTimer);
    return signal === null || this.#wasSignalled ? code : null;
  }

  #kill(): Promise<void> {
    return this.#killed ??= this.#descendants.kill();
  }

  #closeListener(): void {
    // It may be closed already.
    ignoreErrors(() => this.#listener.close());
  }
}
