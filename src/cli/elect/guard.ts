import { setTimeout as sleep } from "node:timers/promises";
import { integerInRange } from "../shared/arguments.ts";
import { linesOf, startCommand } from "../shared/child.ts";
import { type Command, command } from "../shared/command.ts";
import {
  Descendants,
  describeProcesses,
  GRACE_MS,
  markerFor,
  type Origin,
} from "../../system/processes/descendants.ts";
import type { KnownProcesses } from "../../system/processes/lineage.ts";
import { OrphanKiller } from "../shared/orphan_killer.ts";
import { signalGroup } from "../../system/processes/process_group.ts";
import { Subreaper } from "../../system/processes/subreaper.ts";
import { type CommandLimits, EXPIRED, TERMINATE } from "./guarded.ts";
import { flushNotes, type Terminal } from "../shared/terminal.ts";
import { Deadline, SleepClock } from "../../client/leases/clock.ts";
import { leaseMs } from "../../client/leases/election.ts";
import { onStopSignal } from "../shared/signals.ts";

/** Maximum interval between deadline checks. A short TTL shortens it. */
const MAX_TICK_MS = 250;
/** How long a command that has reached its time limit may take to end. */
const TIMEOUT_GRACE_MS = 10_000;
/** The exit code of timeout(1). */
const TIMED_OUT = 124;
/**
 * The last word of the guard's first line. The executable can be replaced while `paxos elect` waits, and a parent that
 * is already running may send the limits only after this word.
 */
const TAKES_ORDERS = "orders";

/**
 * `paxos elect-guard`: runs the command of `paxos elect` in its own session, and kills all its descendants and then
 * itself if the parent dies or fails to renew the lease. Otherwise it exits with the command's code, once the
 * descendants have ended. The guard connects to the parent's port, sends the token and its clock reading, and receives
 * the limits as JSON and then deadlines on that clock, one per line.
 * It sends back the PIDs and start times of the daemons that it adopts, as JSON, and `EXPIRED` when the lease ends.
 */
export const electGuard: Command = command({
  name: "elect-guard",
  summary: "run the command of `paxos elect`, which starts this by itself",
  parameters: ["TTL_MS", "PORT", "TOKEN", "-- COMMAND..."],
}, async ({ TTL_MS, PORT, TOKEN, COMMAND }, terminal) => {
  const ttlMs = integerInRange("TTL_MS", TTL_MS, 1, 2 ** 52);
  const guard = new Guard(ttlMs, new Parent(integerInRange("PORT", PORT, 1, 65_535), TOKEN), terminal);
  // The command may have filled the pipe of standard error.
  terminal.unblockNotes?.();
  // The guard must outlive the rest of its process group, so it ignores signals sent to the group.
  onStopSignal(() => {}, true);
  const code = await guard.run(COMMAND, markerFor(TOKEN));
  await flushNotes();
  if (code !== null) return code;
  signalGroup(Deno.pid, "SIGKILL");
  throw new Error("unreachable: the guard belongs to the process group it killed");
});

/** The connection to `paxos elect`. */
class Parent {
  #writer: WritableStreamDefaultWriter<Uint8Array<ArrayBuffer>> | null = null;

  constructor(readonly port: number, readonly token: string) {}

  /** Connects, and yields the parent's lines until it exits or releases the lease. */
  async *orders(): AsyncGenerator<string, void, void> {
    try {
      const connection = await Deno.connect({ hostname: "127.0.0.1", port: this.port });
      this.#writer = connection.writable.getWriter();
      this.#writer.closed.catch(() => {});
      this.send(`${this.token} ${performance.now()} ${TAKES_ORDERS}`);
      yield* linesOf(connection.readable);
    } catch {
      // The parent was killed, or has given up.
    }
  }

  send(line: string): void {
    this.#writer?.write(new TextEncoder().encode(`${line}\n`)).catch(() => {});
  }
}

class Guard {
  readonly #graceMs: number;
  readonly #deadline: Deadline;
  /** Why the command was told to stop. */
  readonly #causes: Set<"lease" | "signal" | "timeout"> = new Set();
  #killed: Promise<void> | null = null;

  constructor(ttlMs: number, readonly parent: Parent, readonly terminal: Terminal) {
    const { stopMs, killMs } = leaseMs(ttlMs);
    this.#deadline = new Deadline(stopMs, new SleepClock(undefined, () => Deno.osUptime()));
    this.#graceMs = killMs - stopMs;
  }

  /** Returns the exit code, or `null` if the lease ended first. */
  async run(command: readonly string[], marker: string): Promise<number | null> {
    const { terminal } = this;
    const orders = this.parent.orders();
    const greeting = await orders.next();
    // The parent has died or given up.
    if (greeting.done) return null;
    const limits: CommandLimits = JSON.parse(greeting.value);
    const first = await orders.next();
    const keepsDaemons = limits.keepsDaemons === "always";
    const subreaper = keepsDaemons ? null : Subreaper.start();
    await using killer = new OrphanKiller();
    await killer.follow({ known: [[Deno.pid, null]], marker, keepsDaemons });
    if (!first.done) this.#deadline.extend(Number(first.value));
    if (this.#deadline.leftMs() <= 0) {
      this.parent.send(EXPIRED);
      return null;
    }
    const streams = { stdin: "inherit", stdout: "inherit", stderr: "inherit" } as const;
    const child = startCommand(command, { env: { [marker]: "1" }, ...streams }, terminal);
    if (typeof child === "number") return child;
    const origin: Origin = { known: [[Deno.pid, null], [child.pid, null]], marker, keepsDaemons };
    killer.follow(origin);
    await using all = new Descendants({ ...origin, killer, terminal, hasLostLease: () => this.#causes.has("lease") });
    const awaited = new Set([child.pid]);
    const startMs = performance.now();
    let timeoutMs = limits.timeoutMs ?? Infinity;
    this.#followOrders(orders, all);
    setInterval(() => {
      this.#enforceDeadlines(all, performance.now() - startMs, timeoutMs);
      this.#reportDaemons(subreaper?.newDaemons().filter(([pid]) => pid !== killer.pid) ?? [], all);
      subreaper?.reap(awaited);
    }, Math.min(this.#graceMs / 10, MAX_TICK_MS));
    const { code } = await child.status;
    awaited.clear();
    const hasTimedOut = this.#causes.has("timeout");
    if (!hasTimedOut) timeoutMs = Infinity;
    const result = this.#causes.has("lease") ? null : hasTimedOut ? TIMED_OUT : code;
    const sparesDaemons = code === 0 && limits.keepsDaemons === "on-success" && this.#causes.size === 0;
    if (this.#causes.size === 0 && keepsDaemons) await this.#warnOfBackgroundProcesses(all);
    if (this.#causes.size > 0 || keepsDaemons) await all.stop(hasTimedOut ? TIMEOUT_GRACE_MS : GRACE_MS);
    else await this.#cleanUp(all, origin, sparesDaemons);
    if (keepsDaemons || sparesDaemons) return result;
    // The process scanner and the orphan killer have child processes of their own, which must end before the check for
    // remaining children.
    await Promise.all([this.#killed, all[Symbol.asyncDispose](), killer[Symbol.asyncDispose]()]);
    await this.#awaitUnlisted(all, () => subreaper?.reap(awaited) ?? false);
    return result;
  }

  /**
   * Reports adopted daemons to the orphan killer and the parent. If the guard dies, nothing else may link those daemons
   * to the command.
   */
  #reportDaemons(daemons: KnownProcesses, all: Descendants): void {
    if (daemons.length === 0) return;
    all.include(daemons);
    this.parent.send(JSON.stringify(daemons));
  }

  /**
   * Waits until the kernel reports no more children. A scan can miss some, because /proc hides them or they keep
   * forking.
   */
  async #awaitUnlisted(all: Descendants, hasChildren: () => boolean): Promise<void> {
    for (let round = 0; hasChildren(); round++) {
      if (round === 2) {
        this.terminal.note(
          `warning: waiting for processes of the command that still run, but cannot be listed. As root, kill the children of PID ${Deno.pid}`,
        );
      }
      await all.kill();
      await sleep(MAX_TICK_MS);
    }
  }

  async #followOrders(orders: AsyncGenerator<string, void, void>, all: Descendants): Promise<void> {
    for await (const order of orders) {
      if (order === TERMINATE) this.#terminate(all, "signal");
      else this.#deadline.extend(Number(order));
    }
    this.#terminate(all, "lease");
  }

  #enforceDeadlines(all: Descendants, ranMs: number, timeoutMs: number): void {
    const leftMs = this.#deadline.leftMs();
    const overMs = ranMs - timeoutMs;
    if (overMs >= 0 && this.#causes.size === 0) {
      this.terminal.note(`the command has reached its --timeout of ${timeoutMs / 1000} s: stopping it`);
      this.#terminate(all, "timeout");
    }
    if (leftMs <= 0) this.#terminate(all, "lease");
    if (leftMs <= -this.#graceMs || overMs >= TIMEOUT_GRACE_MS) this.#killed ??= all.kill();
  }

  #terminate(all: Descendants, cause: "lease" | "signal" | "timeout"): void {
    if (cause === "lease" && !this.#causes.has(cause)) this.parent.send(EXPIRED);
    this.#causes.add(cause);
    all.terminate();
  }

  /**
   * Warns of background processes that will be stopped. A user who keeps daemons may expect `nohup server &` to be kept
   * too.
   */
  async #warnOfBackgroundProcesses(background: Descendants): Promise<void> {
    const names = describeProcesses(await background.list());
    if (names === "") return;
    this.terminal.note(
      `warning: stopping the command's background processes: ${names}. To keep one as a daemon, start it with setsid`,
    );
  }

  /**
   * Stops what a command that exited by itself has left running. Its daemons may be intended, so their fate is
   * reported.
   */
  async #cleanUp(all: Descendants, origin: Origin, sparesDaemons: boolean): Promise<void> {
    const { terminal } = this;
    if ((await all.list()).length === 0) return;
    const background = new Descendants({ ...origin, keepsDaemons: true, terminal });
    await background.stop().finally(() => background[Symbol.asyncDispose]());
    const daemons = describeProcesses(await all.list());
    if (daemons === "") return;
    const isSpared = sparesDaemons && this.#causes.size === 0;
    const fate = isSpared ? "they keep running without the lease" : "stopping them, since another host may start next";
    terminal.note(
      `warning: the command has exited and left daemons: ${daemons}; ${fate}. ` +
        "Run them in the foreground, or add --keep-daemons if they are meant to stay",
    );
    if (!isSpared) await all.stop();
  }
}
