// Recognizes the keys of jobs and services.
import { type Claim, claimOf } from "../leases/claim.ts";
import { formatTime, type JobRecord, parseRecord } from "./record.ts";
import type { JobSummary } from "./summary.ts";

type Key = Readonly<{ key: string; value: string; flags?: string; lease?: string }>;

/** The key of a job or service. */
export interface Elected<Item extends Key = Key> {
  readonly item: Item;
  /** `null` for a service. */
  readonly record: JobRecord | null;
  readonly claim: Claim | undefined;
  readonly state: JobSummary["state"];
}

/**
 * Returns the job or service that a key represents; `null` if it holds ordinary data. `held` is the state to report if
 * it names a holder.
 */
export function decode<Item extends Key>(item: Item, held: Elected["state"]): Elected<Item> | null {
  const record = parseRecord(item.value);
  const claim = claimOf(item.value, item);
  if (record === null && (claim === undefined || claim.fingerprint !== undefined)) return null;
  return { item, record, claim, state: record === null || record.state === "running" ? held : "idle" };
}

export function electedToJson(elected: Elected): JobSummary {
  const { item: { key, value }, record, claim, state } = elected;
  return {
    key,
    kind: record === null ? "service" : "job",
    holder: record?.name ?? value,
    state,
    ttl_ms: state === "idle" || claim === undefined || claim.isAssumed ? null : claim.ttlMs,
    run: record && formatTime(record.run.dueMs),
    result: resultOf(elected),
    exit_code: claim?.exitCode ?? null,
  };
}

/** With --no-retry, the record of a failed run says `over` too, so only an exit code proves success. */
function resultOf({ record, claim }: Elected): JobSummary["result"] {
  if (record === null || record.state === "running") return null;
  if (claim?.exitCode !== undefined) return claim.exitCode === 0 ? "succeeded" : "failed";
  return record.state === "failed" ? "failed" : "finished";
}
