// Decides what the record under a job's key means for this invocation of the job.
import { type Claim, type ClaimRead, fingerprintOf } from "../leases/claim.ts";
import type { ContenderOptions } from "./contender.ts";
import { dueTime, type JobRecord, parseRecord } from "./record.ts";

export interface JobOptions extends ContenderOptions, ClassifierOptions {
  /**
   * Whether `waitMs` is only the default. If so, the command may still start after it, once a dead holder's longer ttl
   * has passed.
   */
  readonly stretchesWait?: boolean;
  readonly name: string;
  /** The same on all hosts of a job, and different for other jobs. Only its fingerprint is stored. */
  readonly identity: string;
  /**
   * The identity that this job would have without `--job`. A host that was started without that option publishes this
   * one.
   */
  readonly unlabelled?: string;
  /** Random ID by which this process recognizes its own writes. */
  readonly token: string;
}

const CLOCK_SKEW_MS = 60_000;
/** A new run is rounded up to a second, after the time that its first read took. */
const ROUNDING_MS = 2000;

interface ClassifierOptions {
  /** Invocations within this interval share one run. */
  readonly onceMs: number;
  /** Whether another host retries the command if it fails or its host dies. */
  readonly retries: boolean;
  /** Wall-clock time at startup. It is read only once, so later clock changes have no effect. */
  readonly wallMs: number;
}

/** What the stored job record means for this invocation. */
type RunStatus =
  /** Another host holds the job, though it may be dead. `isOurs`: it is the run this invocation was started for. */
  | { readonly kind: "busy"; readonly isOurs: boolean }
  /** The job may be claimed, to retry the run due at `dueMs` or, if that is `null`, for a new run. */
  | { readonly kind: "free"; readonly dueMs: number | null }
  /** Another host has finished this run or, with --no-retry, started it. */
  | { readonly kind: "done" }
  /** The last run is dated in the future, so a clock is wrong. */
  | { readonly kind: "ahead"; readonly dueMs: number };

/** Whether the record is that of the run for which this invocation was started. */
export function isSameRun(status: RunStatus): boolean {
  if (status.kind === "busy") return status.isOurs;
  return status.kind === "done" || (status.kind === "free" && status.dueMs !== null);
}

/** Decides whether a stored job record refers to the same run as this invocation. */
export class RunClassifier {
  /** Due time of this invocation's run. */
  readonly dueMs: number;

  constructor(readonly options: ClassifierOptions) {
    this.dueMs = dueTime(options.wallMs);
  }

  classify(value: string | null, nowMs: number): RunStatus {
    if (value === null) return { kind: "free", dueMs: null };
    const record = parseRecord(value);
    if (record === null) return { kind: "busy", isOurs: false };
    const { onceMs, retries, wallMs } = this.options;
    const { state, run: { dueMs } } = record;
    const isAhead = dueMs > wallMs + nowMs + onceMs;
    const isOurs = !isAhead && this.dueMs < dueMs + onceMs;
    if (state === "running" && (retries || !isOurs)) return { kind: "busy", isOurs };
    if (isAhead) return { kind: "ahead", dueMs };
    if (!isOurs) return { kind: "free", dueMs: null };
    return state === "failed" && retries ? { kind: "free", dueMs } : { kind: "done" };
  }

  /** Returns the due time for a new run. A late run uses the current time, so it covers all waiting invocations. */
  newRun(nowMs: number): number {
    const wallMs = this.options.wallMs + nowMs;
    return wallMs > this.dueMs + this.options.onceMs ? Math.ceil(wallMs / 1000) * 1000 : this.dueMs;
  }

  /**
   * Whether a run due at `runMs` is the one that this invocation was started for. Rounding alone can put it outside a
   * window of seconds.
   */
  isOnTime(runMs: number): boolean {
    return runMs < this.dueMs + this.options.onceMs || runMs < this.options.wallMs + ROUNDING_MS;
  }

  /**
   * Whether the record was written over `ms` ago, if clocks are right. Its host started within `onceMs` of the due
   * time.
   */
  isOlderThan({ run, ageMs }: JobRecord, ms: number, nowMs: number): boolean {
    return this.options.wallMs + nowMs > run.dueMs + this.options.onceMs + ageMs + ms + CLOCK_SKEW_MS;
  }
}

export interface LastRead {
  readonly instanceNumber: number | null;
  readonly record: JobRecord | null;
  readonly status: RunStatus;
  /** Whether the record is known to belong to a different job. */
  readonly isOtherJob: boolean;
  readonly claim: Claim | undefined;
  readonly atMs: number;
}

/** A session that locks the key may keep the last record as its value, which then says nothing about the holder. */
export function recordOf({ value, claim }: ClaimRead & { outcome: "value" }): JobRecord | null {
  return value === null || claim?.keyLease !== undefined ? null : parseRecord(value);
}

export function belongsToOtherJob(record: JobRecord | null, claim: Claim | undefined, options: JobOptions): boolean {
  if (record === null || claim?.fingerprint === undefined) return false;
  const { token } = record.run;
  const { identity, unlabelled = identity } = options;
  return [identity, unlabelled].every((own) => fingerprintOf(own, token) !== claim.fingerprint);
}
