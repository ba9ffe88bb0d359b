import type { GetOutcome, ProposeOutcome } from "../../client/client.ts";
import { type Contender, ELECT_EXIT, MIN_LOOK_MS, type Say, type Step } from "./contender.ts";
import { Election, type Lease, RELEASE_MS } from "../../client/leases/election.ts";

export interface ServiceOptions {
  readonly ttlMs: number;
  /** The text that the holder writes. */
  readonly value: string;
  /** The command must start within this time. */
  readonly waitMs: number;
  /** Says which nodes were asked. */
  readonly asked: string;
  readonly say: Say;
}

/** A command that runs until somebody stops it, on one machine at a time. */
export class Service implements Contender {
  readonly #election: Election;
  #phase: "contends" | "runs" | "releases" | "over" = "contends";
  /** The last write of this machine, which it deletes in the end. */
  #instance: number | null = null;
  #code = 0;
  #isInterrupted = false;
  #hasLooked = false;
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
        return { kind: "leave", code: this.#code };
      case "releases":
        if (this.#instance === null) return { kind: "leave", code: this.#code };
        return {
          ...{ kind: "write", value: null, condition: { expectInstance: this.#instance } },
          timeoutMs: Math.min(RELEASE_MS, this.options.ttlMs),
        };
      case "runs":
        if (lease === null) return { kind: "stop" };
        break;
      case "contends":
        if (lease !== null && this.#election.isFresh(nowMs)) {
          this.#phase = "runs";
          this.options.say(`elected: runs the command, fence ${lease.fence}`, false);
          return { kind: "start", lease, run: null };
        }
        if (lease === null && step.kind !== "try" && this.#hasLooked && nowMs >= this.options.waitMs) {
          this.options.say(`the command was not started in time: ${this.#reason}`, true);
          return { kind: "leave", code: ELECT_EXIT.notStarted };
        }
    }
    if (step.kind === "look") {
      const { ttlMs, waitMs } = this.options;
      return { kind: "look", timeoutMs: Math.min(Math.max(waitMs - nowMs, MIN_LOOK_MS), ttlMs) };
    }
    if (step.kind === "wait") return step;
    return { kind: "write", value: this.options.value, condition: step.condition, timeoutMs: step.timeoutMs };
  }

  looked(found: GetOutcome, nowMs: number): void {
    this.#hasLooked = true;
    if (found.outcome !== "value") {
      this.#reason = `cannot read the value: ${found.reason}; ${this.options.asked}`;
      this.options.say(this.#reason, false);
      return this.#election.notObserved(nowMs);
    }
    const { value, instanceNumber } = found;
    this.#reason = value === null ? "nobody holds the lease" : `${value} holds the lease`;
    this.options.say(`contends: ${this.#reason}`, false);
    this.#election.observed(instanceNumber, nowMs, value === null);
  }

  written(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    if (this.#phase === "releases") {
      this.#phase = "over";
      return;
    }
    if (outcome.outcome === "chosen") {
      const advice = this.#election.adviceOn(nowMs - sentAtMs);
      if (advice !== null) this.options.say(advice, true);
      this.#instance = outcome.instanceNumber;
    } else this.options.say(`cannot write the value: ${outcome.reason}`, false);
    this.#election.tried(outcome, sentAtMs, nowMs);
  }

  ended(code: number | null, _nowMs: number): void {
    if (code === null && !this.#isInterrupted) {
      this.options.say("the command was stopped: the lease is over", true);
      this.#phase = "contends";
      this.#instance = null;
      return this.#election.lose();
    }
    this.#phase = "releases";
    this.#code = this.#isInterrupted ? 0 : code!;
  }

  interrupted(_signal: number): void {
    this.#isInterrupted = true;
    if (this.#phase === "contends") this.#phase = "releases";
    else if (this.#phase === "releases") this.#phase = "over";
  }
}
