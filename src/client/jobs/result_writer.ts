import type { ProposeOutcome } from "../client.ts";
import type { Claim, ClaimRead } from "../leases/claim.ts";
import { renewalMs } from "../leases/election.ts";
import type { Step } from "./contender.ts";
import type { JobOptions } from "./job_options.ts";
import { recordOf } from "./last_read.ts";
import { formatRecord, type JobRecord, type RunId } from "./record.ts";

/** Delay before retrying a read or write that timed out. */
const RETRY_MS = 1000;
/**
 * Release 0.1 only sees that a job is done from a write made after it starts. After a short run, the holder keeps
 * writing until this long after its own start, for hosts that start late.
 */
const LATE_STARTS_MS = 10_000;

export interface FinishedRun extends Pick<JobOptions, "name" | "retries" | "onceMs" | "ttlMs" | "log"> {
  readonly run: RunId;
  readonly claim: Claim;
  /** Whether another host should retry the run. */
  readonly isFailed: boolean;
  /** The instance of this host's last write. */
  readonly instanceNumber: number;
  /** Deadline for recording the result. */
  readonly untilMs: number;
}

/** Records a run's result in the cluster, retrying until a deadline. */
export class ResultWriter {
  #state: JobRecord["state"];
  #instance: number;
  /** Whether a read is needed to learn the outcome of the last write. */
  #needsRead = false;
  #retryAtMs = -Infinity;
  #recordedAtMs: number | null = null;
  #isOver = false;
  #reason = "no node has answered";
  readonly #lingerUntilMs: number;

  constructor(readonly ended: FinishedRun, nowMs: number) {
    this.#lingerUntilMs = Math.min(ended.onceMs, LATE_STARTS_MS);
    this.#state = ended.isFailed ? "failed" : nowMs < this.#lingerUntilMs ? "done" : "over";
    this.#instance = ended.instanceNumber;
  }

  /** Returns the next step, or `null` when the process may exit. */
  next(nowMs: number): Step | null {
    const { untilMs, run, name, ttlMs, claim } = this.ended;
    if (this.#isOver) return null;
    const timeoutMs = untilMs - nowMs;
    if (timeoutMs <= 0) {
      this.warnIfUnrecorded();
      return null;
    }
    if (this.#needsRead) {
      return nowMs < this.#retryAtMs ? { kind: "wait", untilMs: this.#retryAtMs } : { kind: "read", timeoutMs };
    }
    if (this.#recordedAtMs !== null) {
      const nextAtMs = Math.min(this.#recordedAtMs + renewalMs(ttlMs), this.#lingerUntilMs);
      if (nowMs < nextAtMs) return { kind: "wait", untilMs: nextAtMs };
    }
    if (this.#state === "done" && nowMs >= this.#lingerUntilMs) this.#state = "over";
    const value = formatRecord({ state: this.#state, ageMs: nowMs, name, run });
    return { kind: "write", value, condition: { expectInstance: this.#instance }, timeoutMs, claim };
  }

  onRead(found: ClaimRead, nowMs: number): void {
    if (found.outcome !== "value") {
      this.#reason = found.reason;
      this.#retryAtMs = nowMs + RETRY_MS;
      return;
    }
    const record = recordOf(found);
    if (record?.run?.token !== this.ended.run.token) {
      this.#reason = `${record?.name ?? "another host"} has taken over`;
      this.warnIfUnrecorded();
      this.#isOver = true;
      return;
    }
    this.#needsRead = false;
    this.#instance = found.instanceNumber!;
    if (record.state === this.#state) this.#markRecorded(nowMs);
  }

  onWrite(outcome: ProposeOutcome, nowMs: number): void {
    if (outcome.outcome === "chosen") {
      this.#instance = outcome.instanceNumber;
      return this.#markRecorded(nowMs);
    }
    this.#reason = outcome.reason;
    this.#needsRead = true;
    if (outcome.outcome === "unknown") this.#retryAtMs = nowMs + RETRY_MS;
  }

  /** Call before exiting early. Warns if the result has not been recorded. */
  warnIfUnrecorded(): void {
    const { isFailed, retries, log } = this.ended;
    if (this.#recordedAtMs !== null || isFailed) return;
    const next = retries ? ". Another host may run it again" : "";
    log(`the command finished, but its result could not be recorded: ${this.#reason}${next}`, true);
  }

  #markRecorded(nowMs: number): void {
    if (this.#recordedAtMs === null && this.#state === "done") {
      const seconds = Math.ceil((this.#lingerUntilMs - nowMs) / 1000);
      this.ended.log(`done; waiting ${seconds} s so that hosts with an older version see the result`, false);
    }
    this.#recordedAtMs = nowMs;
    this.#isOver = this.#state !== "done";
  }
}
