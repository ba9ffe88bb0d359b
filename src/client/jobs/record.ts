// The value stored under a job's key. It is human-readable because `paxos get --all` shows it.
import { JOB_RECORD } from "../leases/claim.ts";

/** A run of a job, as its holder reports it. */
export interface JobRecord {
  /** `over`: needs no retry. Stored records may say `done` instead. `failed`: another host should retry. */
  readonly state: "running" | "done" | "over" | "failed";
  /** How long `paxos elect` has been running on the holder, in milliseconds. */
  readonly ageMs: number;
  readonly name: string;
  readonly run: RunId;
}

/** Identifies a run and the process that runs it. */
export interface RunId {
  /** When the run was due, on the wall clock in milliseconds. */
  readonly dueMs: number;
  /** Random ID by which a process recognizes its own writes. */
  readonly token: string;
}

/** Formats a record, such as `running 12 web-1 2026-01-31T03:00:00Z 5f3a91c2`. The age is in seconds. */
export function formatRecord({ state, ageMs, name, run }: JobRecord): string {
  return `${state} ${Math.round(ageMs / 1000)} ${name} ${formatTime(run.dueMs)} ${run.token}`;
}

/** Formats a time, such as `2026-01-31T03:00:00Z`. */
export function formatTime(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(".000Z", "Z");
}

/** Parses a record; `null` if the value is something else. */
export function parseRecord(value: string): JobRecord | null {
  const [, state, seconds, name, time, token] = JOB_RECORD.exec(value) ?? [];
  const dueMs = Date.parse(time ?? "");
  if (Number.isNaN(dueMs)) return null;
  const run = { dueMs, token: token! };
  return { state: state as JobRecord["state"], ageMs: Number(seconds) * 1000, name: name!, run };
}

/** Cron starts jobs in the first seconds of a minute. */
const CRON_LATE_MS = 10_000;
const MINUTE_MS = 60_000;

/** Returns a job's due time. Cron starts round down to the minute, so hosts agree despite clock skew. */
export function dueTime(wallMs: number): number {
  const lateMs = wallMs % MINUTE_MS;
  return lateMs < CRON_LATE_MS ? wallMs - lateMs : wallMs - wallMs % 1000;
}
