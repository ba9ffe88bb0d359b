import { constants } from "node:os";
import type { ValueCalls } from "../../client/calls/update.ts";
import { within } from "../../system/platform/within.ts";
import { type Contender, ELECT_EXIT, type Log } from "../../client/jobs/contender.ts";
import { type Lease, RELEASE_MS } from "../../client/leases/election.ts";
import type { GuardedCommand } from "./guarded.ts";

/** How long to wait for an in-flight write during shutdown. */
const LAST_WRITE_MS = 1000;

interface CandidacyOptions {
  readonly client: ValueCalls;
  readonly key: string;
  readonly contender: Contender;
  readonly log: Log;
  /** Starts the command under the lease. `run` is a job's due time, or `null` for a service. */
  readonly start: (lease: Lease, run: string | null) => Pick<GuardedCommand, "ended" | "extend" | "stop" | "signal">;
}

/** Performs the I/O for a `Contender`: reads, writes, timers and the child process. */
export class Candidacy {
  readonly #startMs: number = performance.now();
  #command: ReturnType<CandidacyOptions["start"]> | null = null;
  /** Signals are queued until the current step completes, so that no write is abandoned. */
  #signals: Deno.Signal[] = [];
  #wasInterrupted = false;
  #ended: { readonly code: number | null } | null = null;
  #lastCommand: Pick<GuardedCommand, "ended"> | null = null;
  #wakeup: PromiseWithResolvers<null> = Promise.withResolvers();

  constructor(readonly options: CandidacyOptions) {}

  /** Executes the contender's steps, and returns its exit code. */
  async run(): Promise<number> {
    const { contender, client, key } = this.options;
    for (let known: Lease | null = null;;) {
      this.#wakeup = Promise.withResolvers();
      for (const signal of this.#signals.splice(0)) {
        contender.onSignal(constants.signals[signal as "SIGTERM"], this.#now());
      }
      if (this.#ended !== null) {
        contender.onExit(this.#ended.code, this.#now());
        this.#ended = this.#command = null;
      }
      const { lease } = contender;
      if (lease !== known && lease !== null) this.#command?.extend(this.#toPerformanceClock(lease));
      known = lease;
      const step = contender.next(this.#now());
      switch (step.kind) {
        case "exit":
          return step.code;
        case "start":
          this.#start(step.lease, step.run);
          break;
        case "stop":
          this.#command?.stop();
          await this.#wakeup.promise;
          break;
        case "wait":
          // A signal or the command's exit ends the wait early.
          await within(step.untilMs - this.#now(), this.#wakeup.promise);
          break;
        case "read": {
          const found = await Promise.race([client.get({ key, timeoutMs: step.timeoutMs }), this.#wakeup.promise]);
          if (found?.outcome === "refused" && found.denied) return await this.#giveUp(found.reason);
          if (found !== null) contender.onRead(found, this.#now());
          break;
        }
        case "write": {
          const sentAtMs = this.#now();
          const wallMs = Date.now();
          const { value, condition, timeoutMs, claim } = step;
          const outcome = await this.#awaitWrite(client.propose(value, { key, ...condition, timeoutMs, claim }));
          if (outcome === null) break;
          if (outcome.outcome === "not_chosen" && outcome.denied) return await this.#giveUp(outcome.reason);
          // The monotonic clock may pause during suspend. Count that time against the lease before starting the
          // command.
          const sleptMs = this.#command === null ? Date.now() - wallMs - (this.#now() - sentAtMs) : 0;
          contender.onWrite(outcome, sentAtMs - Math.max(sleptMs, 0), this.#now());
        }
      }
    }
  }

  /**
   * Stops the command, or withdraws from the election. The first signal is forwarded as SIGTERM, because a script's
   * background processes ignore SIGINT. A second one sends SIGKILL.
   */
  interrupt(signal: Deno.Signal): void {
    this.#command?.signal(this.#wasInterrupted ? "SIGKILL" : "SIGTERM");
    this.#wasInterrupted = true;
    this.#signals.push(signal);
    this.wake();
  }

  /** Cuts the current step short, so that the contender is asked for the next one. */
  wake(): void {
    this.#wakeup.resolve(null);
  }

  /**
   * Stops the command after the token was refused, since the lease can be neither renewed nor released. Returns the
   * exit code.
   */
  async #giveUp(reason: string): Promise<number> {
    const last = this.#lastCommand;
    this.options.log(`giving up: ${reason}${last ? ". Another host may run the command again" : ""}`, true);
    if (this.#ended === null) this.#command?.stop();
    return last ? await last.ended ?? ELECT_EXIT.signal + constants.signals.SIGTERM : ELECT_EXIT.notStarted;
  }

  #now(): number {
    return performance.now() - this.#startMs;
  }

  /** Converts the lease's deadlines to `performance.now()` time. */
  #toPerformanceClock(lease: Lease): Lease {
    return { ...lease, stopAtMs: lease.stopAtMs + this.#startMs, killAtMs: lease.killAtMs + this.#startMs };
  }

  #start(lease: Lease, run: string | null): void {
    try {
      this.#lastCommand = this.#command = this.options.start(this.#toPerformanceClock(lease), run);
    } catch (error) {
      // Handled like a failed command, so the lease is released instead of left to expire.
      const reason = error instanceof Error ? error.message : error;
      this.options.log(`cannot start the command: ${reason}. Releasing the lease; check the paxos installation`, true);
      this.#ended = { code: ELECT_EXIT.spawnFailed };
      return;
    }
    this.#command.ended.then((code) => {
      this.#ended = { code };
      this.#wakeup.resolve(null);
    });
  }

  /** Awaits a write. After a signal with no command running, gives up after a grace period and returns `null`. */
  async #awaitWrite<T>(written: Promise<T>): Promise<T | null> {
    do {
      const outcome = await Promise.race([written, this.#wakeup.promise]);
      if (outcome !== null) return outcome;
      this.#wakeup = Promise.withResolvers();
    } while (this.#command !== null && !(this.#wasInterrupted && this.#ended !== null));
    // Wait longer if the command was running, because releasing the lease needs the instance of its last renewal.
    const graceMs = this.#command === null ? LAST_WRITE_MS : RELEASE_MS;
    return await within(graceMs, written) ?? null;
  }
}
