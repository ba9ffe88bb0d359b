import { linesOf } from "../shared/lines.ts";
import { signalGroup } from "../shared/process_group.ts";
import { selfCommand } from "../shared/self.ts";
import type { Lease } from "../../client/leases/election.ts";

/** Variables added to the command's inherited environment. */
export type CommandEnvironment = Readonly<Record<`PAXOS_${string}`, string>>;

/** Runs the command under a guard process. Both processes enforce the lease deadline, in case one dies or hangs. */
export class GuardedCommand {
  /** Resolves with the exit code if the command exited on its own or through `signal()`, otherwise with `null`. */
  readonly ended: Promise<number | null>;
  readonly #guard: Deno.ChildProcess;
  /** Deadlines go over a socket, because the guard's standard input belongs to the command. */
  readonly #listener: Deno.TcpListener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  readonly #token: string = crypto.randomUUID();
  #deadlines: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>> | null = null;
  #lease: Lease;
  /** This process's monotonic clock minus the guard's. */
  #offsetMs = 0;
  #killTimer: ReturnType<typeof setTimeout> | undefined;
  #wasSignalled = false;

  constructor(command: readonly string[], ttlMs: number, lease: Lease, environment: CommandEnvironment) {
    const { port } = this.#listener.addr as Deno.NetAddr;
    const args = ["elect-guard", String(ttlMs), String(port), this.#token, "--", ...command];
    const self = selfCommand(args, ["--allow-run"]);
    // Detached: the guard leads a process group, so a signal reaches the command and its children.
    try {
      this.#guard = new Deno.Command(self.command, {
        ...{ args: [...self.args], env: environment, detached: true },
        ...{ stdin: "inherit", stdout: "inherit", stderr: "inherit" },
      }).spawn();
    } catch (error) {
      this.#closeListener();
      throw error;
    }
    this.#lease = lease;
    this.#acceptGuard().catch(() => {});
    this.ended = this.#end();
    this.extend(lease);
  }

  /** Forwards a lease renewal to the guard. */
  extend(lease: Lease): void {
    this.#lease = lease;
    this.#sendDeadline();
    clearTimeout(this.#killTimer);
    this.#killTimer = setTimeout(() => this.#send("SIGKILL"), Math.max(lease.killAtMs - performance.now(), 0));
  }

  /** Stops the command with SIGTERM, then with SIGKILL at the deadline. */
  stop(): void {
    // If the guard is gone, `ended` reports it.
    this.#deadlines?.close().catch(() => {});
    this.#closeListener();
  }

  /** Signals the command's whole process group. */
  signal(signal: Deno.Signal): void {
    this.#wasSignalled = true;
    this.#send(signal);
  }

  /** Accepts the guard's connection, and measures the offset between the two clocks. */
  async #acceptGuard(): Promise<void> {
    for await (const connection of this.#listener) {
      const lines = linesOf(connection.readable)[Symbol.asyncIterator]();
      const [token, guardMs] = ((await lines.next()).value ?? "").split(" ");
      if (token !== this.#token) {
        connection.close();
        continue;
      }
      // Message latency makes the guard's deadlines slightly early, never late.
      this.#offsetMs = performance.now() - Number(guardMs);
      this.#deadlines = connection.writable.getWriter();
      this.#deadlines.closed.catch(() => {});
      this.#closeListener();
      return this.#sendDeadline();
    }
  }

  #sendDeadline(): void {
    const line = `${this.#lease.stopAtMs - this.#offsetMs}\n`;
    this.#deadlines?.write(new TextEncoder().encode(line)).catch(() => {});
  }

  async #end(): Promise<number | null> {
    const { code, signal } = await this.#guard.status;
    clearTimeout(this.#killTimer);
    this.stop();
    // Kill leftover children, and the command itself if only the guard was killed.
    this.#send("SIGKILL");
    return signal === null || this.#wasSignalled ? code : null;
  }

  #send(signal: Deno.Signal): void {
    signalGroup(this.#guard.pid, signal);
  }

  #closeListener(): void {
    try {
      this.#listener.close();
    } catch {
      // Already closed.
    }
  }
}
