import { integerInRange } from "../shared/arguments.ts";
import { startCommand } from "../shared/child.ts";
import { type Command, command } from "../shared/command.ts";
import { linesOf } from "../shared/lines.ts";
import { signalGroup } from "../shared/process_group.ts";
import type { Terminal } from "../shared/terminal.ts";
import { Deadline } from "../../client/leases/clock.ts";
import { leaseMs } from "../../client/leases/election.ts";
import { onStopSignal } from "../shared/signals.ts";

/** Maximum interval between deadline checks. A short TTL shortens it. */
const MAX_TICK_MS = 250;

/**
 * `paxos elect-guard`: runs the command of `paxos elect` in its own process group, and kills the group (itself
 * included) if the parent dies or fails to renew the lease. Otherwise it exits with the command's code. The guard
 * connects to the parent's port, sends the token and its clock reading, and receives deadlines on that clock, one per
 * line.
 */
export const electGuard: Command = command({
  name: "elect-guard",
  summary: "run the command of `paxos elect`, which starts this by itself",
  parameters: ["TTL_MS", "PORT", "TOKEN", "-- COMMAND..."],
}, async ({ TTL_MS, PORT, TOKEN, COMMAND }, terminal) => {
  const guard = new Guard(integerInRange("TTL_MS", TTL_MS, 1, 2 ** 52), terminal);
  return await guard.run(COMMAND, deadlinesFrom(integerInRange("PORT", PORT, 1, 65_535), TOKEN));
});

/** Yields the parent's deadlines until it exits or releases the lease. */
async function* deadlinesFrom(port: number, token: string): AsyncGenerator<number, void, void> {
  try {
    const parent = await Deno.connect({ hostname: "127.0.0.1", port });
    await parent.write(new TextEncoder().encode(`${token} ${performance.now()}\n`));
    for await (const line of linesOf(parent.readable)) yield Number(line);
  } catch {
    // The parent was killed, or has given up.
  }
}

class Guard {
  readonly #graceMs: number;
  readonly #deadline: Deadline;
  #stopping = false;

  constructor(ttlMs: number, readonly terminal: Terminal) {
    const { stopMs, killMs } = leaseMs(ttlMs);
    this.#deadline = new Deadline(stopMs);
    this.#graceMs = killMs - stopMs;
    // The guard must outlive the rest of its process group, so it ignores signals sent to the group.
    onStopSignal(() => {}, true);
  }

  async run(command: readonly string[], deadlines: AsyncGenerator<number, void, void>): Promise<number> {
    const first = await deadlines.next();
    if (!first.done) this.#deadline.extend(first.value);
    if (this.#deadline.leftMs() <= 0) return this.#killGroup();
    const child = startCommand(command, { stdin: "inherit", stdout: "inherit", stderr: "inherit" }, this.terminal);
    if (typeof child === "number") return child;
    this.#follow(deadlines);
    this.#watch();
    const { code } = await child.status;
    return this.#stopping ? this.#killGroup() : code;
  }

  async #follow(deadlines: AsyncGenerator<number, void, void>): Promise<void> {
    for await (const atMs of deadlines) this.#deadline.extend(atMs);
    this.#stop();
  }

  #watch(): void {
    const leftMs = this.#deadline.leftMs();
    if (leftMs <= 0) this.#stop();
    if (leftMs <= -this.#graceMs) this.#killGroup();
    setTimeout(() => this.#watch(), Math.min(this.#graceMs / 10, MAX_TICK_MS));
  }

  #stop(): void {
    if (this.#stopping) return;
    this.#stopping = true;
    signalGroup(Deno.pid, "SIGTERM");
  }

  #killGroup(): never {
    signalGroup(Deno.pid, "SIGKILL");
    throw new Error("unreachable: the guard belongs to the process group it killed");
  }
}
