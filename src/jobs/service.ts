import type { GetOutcome, ProposeOutcome } from "../client/client.ts";
import { type Contender, ELECT_EXIT, type Log, MIN_READ_TIMEOUT_MS, type Step } from "./contender.ts";
import { Election, type Lease, RELEASE_MS } from "../client/leases/election.ts";

export interface ServiceOptions {
  readonly ttlMs: number;
  /** The value stored while this host holds the lease. */
  readonly value: string;
  /** The command must start within this time. */
  readonly waitMs: number;
  /** Names the configuration in use, for error messages. */
  readonly configHint: string;
  readonly log: Log;
}

/** Election logic for a long-running command that must run on one host at a time. */
export class Service implements Contender {
  readonly #election: Election;
  #phase: "candidate" | "running" | "releasing" | "over" = "candidate";
  /** The instance of this host's last write. Releasing the lease is conditional on it. */
  #instance: number | null = null;
  #code = 0;
  #isInterrupted = false;
  #hasRead = false;
  #reason = "";

  constructor(readonly options: ServiceOptions) {
    this.#election = new Election(options.ttlMs);
  }

  get lease(): Lease | null {
    return this.#election.lease;
  }

  next(nowMs: number): Step {
    const step = this.#election.next(nowMs);
    const { lease } = this.#election;
    switch (this.#phase) {
      case "over":
        return { kind: "exit", code: this.#code };
      case "releasing":
        if (this.#instance === null) return { kind: "exit", code: this.#code };
        return {
          ...{ kind: "write", value: null, condition: { expectInstance: this.#instance } },
          timeoutMs: Math.min(RELEASE_MS, this.options.ttlMs),
        };
      case "running":
        if (lease === null) return { kind: "stop" };
        break;
      case "candidate":
        if (lease !== null && this.#election.isFresh(nowMs)) {
          this.#phase = "running";
          this.options.log(`elected: running the command, fencing token ${lease.fence}`, false);
          return { kind: "start", lease, run: null };
        }
        if (lease === null && step.kind !== "try" && this.#hasRead && nowMs >= this.options.waitMs) {
          this.options.log(`the command was not started in time: ${this.#reason}`, true);
          return { kind: "exit", code: ELECT_EXIT.notStarted };
        }
    }
    if (step.kind === "look") {
      const { ttlMs, waitMs } = this.options;
      return { kind: "read", timeoutMs: Math.min(Math.max(waitMs - nowMs, MIN_READ_TIMEOUT_MS), ttlMs) };
    }
    if (step.kind === "wait") return step;
    return { kind: "write", value: this.options.value, condition: step.condition, timeoutMs: step.timeoutMs };
  }

  onRead(found: GetOutcome, nowMs: number): void {
    this.#hasRead = true;
    if (found.outcome !== "value") {
      this.#reason = `cannot read the value: ${found.reason}; ${this.options.configHint}`;
      this.options.log(this.#reason, false);
      return this.#election.notObserved(nowMs);
    }
    const { value, instanceNumber } = found;
    this.#reason = value === null ? "nobody holds the lease" : `${value} holds the lease`;
    this.options.log(`candidate: ${this.#reason}`, false);
    this.#election.observed(instanceNumber, nowMs, value === null);
  }

  onWrite(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    if (this.#phase === "releasing") {
      this.#phase = "over";
      return;
    }
    if (outcome.outcome === "chosen") {
      const advice = this.#election.adviceOn(nowMs - sentAtMs);
      if (advice !== null) this.options.log(advice, true);
      this.#instance = outcome.instanceNumber;
    } else this.options.log(`cannot write the value: ${outcome.reason}`, false);
    this.#election.tried(outcome, sentAtMs, nowMs);
  }

  onExit(code: number | null, _nowMs: number): void {
    if (code === null && !this.#isInterrupted) {
      this.options.log("the command was stopped: the lease expired", true);
      this.#phase = "candidate";
      this.#instance = null;
      return this.#election.lose();
    }
    this.#phase = "releasing";
    this.#code = this.#isInterrupted ? 0 : code!;
  }

  /** Withdraws from the election, and returns whether it did. A running command is left to its lease. */
  giveUp(reason: string): boolean {
    if (this.#phase !== "candidate") return false;
    this.options.log(`giving up: ${reason}; ${this.options.configHint}`, true);
    this.#phase = "over";
    this.#code = ELECT_EXIT.notStarted;
    return true;
  }

  onSignal(_signal: number): void {
    this.#isInterrupted = true;
    if (this.#phase === "candidate") this.#phase = "releasing";
    else if (this.#phase === "releasing") this.#phase = "over";
  }
}
