import { linesOf } from "../shared/lines.ts";
import { selfCommand } from "../shared/self.ts";
import type { Lease } from "../../client/leases/election.ts";

/** What the command finds in its environment, besides that of `paxos elect`. */
export type CommandEnvironment = Readonly<Record<`PAXOS_${string}`, string>>;

/**
 * The command and its guard, as seen by `paxos elect`. Both know the deadline. If one of them is killed, stopped or hangs, the other ends
 * the command.
 */
export class GuardedCommand {
  /** Resolves when both have ended: with the exit code if the command ended by itself or by `signal`, and otherwise with `null`. */
  readonly ended: Promise<number | null>;
  readonly #guard: Deno.ChildProcess;
  /** The guard asks here for deadlines. Its standard input is that of the command. */
  readonly #listener: Deno.TcpListener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #token: string = crypto.randomUUID();
  #deadlines: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>> | null = null;
  #lease: Lease;
  /** How much later this process began than the guard, on their clocks and in milliseconds. */
  #offsetMs = 0;
  #killTimer: ReturnType<typeof setTimeout> | undefined;
  #wasSignalled = false;

  constructor(command: readonly string[], ttlMs: number, lease: Lease, environment: CommandEnvironment) {
    const { port } = this.#listener.addr as Deno.NetAddr;
    const args = ["elect-guard", String(ttlMs), String(port), this.#token, "--", ...command];
    const self = selfCommand(args, ["--allow-run", "--allow-sys=osUptime"]);
    // As the leader of a process group, so that a signal reaches the command and its children.
    this.#guard = new Deno.Command(self.command, {
      ...{ args: [...self.args], env: environment, detached: true },
      ...{ stdin: "inherit", stdout: "inherit", stderr: "inherit" },
    }).spawn();
    this.#lease = lease;
    this.#answerGuard().catch(() => {});
    this.ended = this.#end();
    this.extend(lease);
  }

  /** Passes on that the lease was renewed. */
  extend(lease: Lease): void {
    this.#lease = lease;
    this.#tellDeadline();
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(() => this.#send("SIGKILL"), Math.max(lease.killAtMs - performance.now(), 0));
  }

  /** Ends the command with SIGTERM, and at the deadline with SIGKILL. */
  stop(): void {
    // If the guard is gone, `ended` reports it.
    this.#deadlines?.close().catch(() => {});
    this.#closeListener();
  }

  /** Sends a signal to the command and everything that it has started. */
  signal(signal: Deno.Signal): void {
    this.#wasSignalled = true;
    this.#send(signal);
  }

  /** Waits for the guard, and sends it deadlines on its own clock. */
  async #answerGuard(): Promise<void> {
    for await (const connection of this.#listener) {
      const lines = linesOf(connection.readable)[Symbol.asyncIterator]();
      const [token, guardMs] = ((await lines.next()).value ?? "").split(" ");
      if (token !== this.#token) {
        connection.close();
        continue;
      }
      // The message took some time, so the deadlines come a little too early, never too late.
      this.#offsetMs = performance.now() - Number(guardMs);
      this.#deadlines = connection.writable.getWriter();
      this.#deadlines.closed.catch(() => {});
      this.#closeListener();
      return this.#tellDeadline();
    }
  }

  #tellDeadline(): void {
    const line = `${this.#lease.stopAtMs - this.#offsetMs}\n`;
    this.#deadlines?.write(new TextEncoder().encode(line)).catch(() => {});
  }

  async #end(): Promise<number | null> {
    const { code, signal } = await this.#guard.status;
    clearTimeout(this.#killTimer);
    this.stop();
    // Kill everything that the command has left behind, or the command itself if somebody has killed the guard.
    this.#send("SIGKILL");
    return signal === null || this.#wasSignalled ? code : null;
  }

  #send(signal: Deno.Signal): void {
    try {
      Deno.kill(-this.#guard.pid, signal);
    } catch (error) {
      if (!(error instanceof Deno.errors.NotFound)) throw error;
    }
  }

  #closeListener(): void {
    try {
      this.#listener.close();
    } catch {
      // It is closed.
    }
  }
}
