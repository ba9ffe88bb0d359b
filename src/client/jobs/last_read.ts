// What a job has found under its key.
import { type Claim, fingerprintOf } from "../leases/claim.ts";
import type { JobOptions } from "./job_options.ts";
import type { JobRecord } from "./record.ts";
import type { RunStatus } from "./run_classifier.ts";

export interface LastRead {
  readonly instanceNumber: number | null;
  readonly record: JobRecord | null;
  readonly status: RunStatus;
  /** Whether the record is known to belong to a different job. */
  readonly isOtherJob: boolean;
  /** Whether a service or a lock of the library holds the key. */
  readonly isService: boolean;
  readonly atMs: number;
}

export function belongsToOtherJob(record: JobRecord | null, claim: Claim | undefined, options: JobOptions): boolean {
  if (!record?.run || claim?.fingerprint === undefined) return false;
  const { token } = record.run;
  const { identity, unlabelled = identity } = options;
  return [identity, unlabelled].every((own) => fingerprintOf(own, token) !== claim.fingerprint);
}
