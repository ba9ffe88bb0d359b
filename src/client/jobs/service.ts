import type { ProposeOutcome } from "../client.ts";
import { type ClaimRead, foreignContent } from "../leases/claim.ts";
import { type Contender, type ContenderOptions, ELECT_EXIT, type Step, withinWait } from "./contender.ts";
import {
  DISPLACED,
  Election,
  keyLeaseNotice,
  type Lease,
  RELEASE_MS,
  renewalMs,
  TOO_SLOW,
} from "../leases/election.ts";
import { clearingNotice, silenceNotice, wrongKeyNotice } from "./notices.ts";

export interface ServiceOptions extends ContenderOptions {
  /** The value stored while this host holds the lease. */
  readonly value: string;
}

/** Election logic for a long-running command that runs on the host that holds the lease. */
export class Service implements Contender {
  readonly #election: Election;
  #phase: "candidate" | "running" | "releasing" | "over" = "candidate";
  /** The instance of this host's last write, or of a dead holder's. Releasing the lease is conditional on it. */
  #instance: number | null = null;
  #code = 0;
  #isInterrupted = false;
  #hasRead = false;
  #isLate = false;
  /** `null` if the key is free or could not be read. */
  #holder: string | null = null;
  #reason = "";

  constructor(readonly options: ServiceOptions) {
    this.#election = new Election(options.ttlMs, renewalMs(options.ttlMs));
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
        if (nowMs >= this.options.waitMs && this.#election.isTooSlow && this.#instance !== null) {
          this.options.log(TOO_SLOW, true);
          [this.#phase, this.#code] = ["releasing", ELECT_EXIT.notStarted];
          return this.next(nowMs);
        }
        this.#isLate ||= lease === null && step.kind !== "try" && this.#hasRead && nowMs >= this.options.waitMs;
        if (!this.#isLate) break;
        if (this.#holder === null || !this.#election.mustOutstay(this.options.waitMs, nowMs)) {
          this.options.log(`the command was not started in time: ${this.#reason}`, true);
          return { kind: "exit", code: ELECT_EXIT.notStarted };
        }
        if (step.kind !== "try") break;
        this.options.log(clearingNotice(this.#holder), true);
        this.#instance = step.condition.expectInstance ?? null;
        this.#code = ELECT_EXIT.notStarted;
        this.#phase = "releasing";
        return this.next(nowMs);
    }
    const { value, ttlMs, waitMs } = this.options;
    if (step.kind === "look") return { kind: "read", timeoutMs: withinWait(ttlMs, waitMs - nowMs) };
    if (step.kind === "wait") return step;
    const timeoutMs = lease === null ? withinWait(step.timeoutMs, waitMs - nowMs) : step.timeoutMs;
    return { kind: "write", value, condition: step.condition, timeoutMs, claim: { ttlMs } };
  }

  onRead(found: ClaimRead, nowMs: number): void {
    const foreign = foreignContent(found, "service");
    if (foreign !== null) {
      this.#phase = "over";
      this.#code = ELECT_EXIT.wrongKey;
      return this.options.log(wrongKeyNotice(foreign, found, this.options), true);
    }
    this.#hasRead = true;
    this.#holder = found.outcome === "value" ? found.value : null;
    if (found.outcome !== "value") {
      const where = found.outcome === "refused" ? "" : `; ${this.options.configHint}`;
      this.#reason = `cannot read the value: ${found.reason}${where}`;
      this.options.log(this.#reason, false);
      return this.#election.notObserved(nowMs);
    }
    const { value, instanceNumber } = found;
    this.#election.observed(instanceNumber, nowMs, value === null, found.claim);
    this.#reason = this.#election.isOverdue
      ? silenceNotice(this.#holder!, instanceNumber, this.#election, this.options)
      : `${this.#holder === "" ? "an empty value" : this.#holder ?? "nobody"} holds the lease`;
    if (found.claim?.keyLease !== undefined) this.#reason = keyLeaseNotice(found.claim.keyLease);
    this.options.log(`candidate: ${this.#reason}`, false);
  }

  onWrite(outcome: ProposeOutcome, sentAtMs: number, nowMs: number): void {
    if (this.#phase === "releasing") {
      this.#phase = "over";
      return;
    }
    const { lease } = this.#election;
    if (outcome.outcome === "chosen") {
      const advice = this.#election.adviceOn(nowMs - sentAtMs);
      if (advice !== null) this.options.log(advice, true);
      this.#instance = outcome.instanceNumber;
    } else {
      this.#reason = `cannot write the value: ${outcome.reason}`;
      this.options.log(this.#reason, false);
    }
    const isDisplaced = outcome.outcome === "not_chosen" && outcome.cause === "condition";
    if (isDisplaced && lease !== null && nowMs < lease.stopAtMs) this.options.log(DISPLACED, false);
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
