import type { ProposeOutcome } from "../client.ts";
import type { Claim, ClaimRead } from "../leases/claim.ts";
import type { Step } from "./contender.ts";
import { type JobOptions, recordOf } from "./run_classifier.ts";
import { formatRecord, type JobRecord, type RunId } from "./record.ts";

/** Delay before retrying a read or write that timed out. */
const RETRY_MS = 1000;

interface FinishedRun extends Pick<JobOptions, "name" | "retries" | "log"> {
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
  readonly #state: JobRecord["state"];
  #instance: number;
  /** Whether a read is needed to learn the outcome of the last write. */
  #needsRead = false;
  #retryAtMs = -Infinity;
  #isOver = false;
  #reason = "no node has answered";

  constructor(readonly ended: FinishedRun) {
    this.#state = ended.isFailed ? "failed" : "over";
    this.#instance = ended.instanceNumber;
  }

  /** Returns the next step, or `null` when the process may exit. */
  next(nowMs: number): Step | null {
    const { untilMs, run, name, claim } = this.ended;
    if (this.#isOver) return null;
    const timeoutMs = untilMs - nowMs;
    if (timeoutMs <= 0) {
      this.warnIfUnrecorded();
      return null;
    }
    if (this.#needsRead) {
      return nowMs < this.#retryAtMs ? { kind: "wait", untilMs: this.#retryAtMs } : { kind: "read", timeoutMs };
    }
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
    if (record?.run.token !== this.ended.run.token) {
      this.#reason = `${record?.name ?? "another host"} has taken over`;
      this.warnIfUnrecorded();
      this.#isOver = true;
      return;
    }
    this.#needsRead = false;
    this.#instance = found.instanceNumber!;
    if (record.state === this.#state) this.#isOver = true;
  }

  onWrite(outcome: ProposeOutcome, nowMs: number): void {
    if (outcome.outcome === "chosen") {
      this.#isOver = true;
      return;
    }
    this.#reason = outcome.reason;
    this.#needsRead = true;
    if (outcome.outcome === "unknown") this.#retryAtMs = nowMs + RETRY_MS;
  }

  /** Call before exiting early. Warns if the result has not been recorded. */
  warnIfUnrecorded(): void {
    const { isFailed, retries, log } = this.ended;
    if (this.#isOver || isFailed) return;
    const next = retries ? ". Another host may run it again" : "";
    log(`the command finished, but its result could not be recorded: ${this.#reason}${next}`, true);
  }
}
