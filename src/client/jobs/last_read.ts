// What a job has found under its key.
import { type Claim, type ClaimRead, fingerprintOf } from "../leases/claim.ts";
import type { JobOptions } from "./job_options.ts";
import { type JobRecord, parseRecord } from "./record.ts";
import type { RunStatus } from "./run_classifier.ts";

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
