// What jobs and services say about other holders.
import type { Election } from "../client/leases/election.ts";
import type { JobOptions } from "./job_options.ts";
import { formatTime, type JobRecord } from "./record.ts";

export const UNPUBLISHED =
  "the cluster has no transactions or no room, so other hosts cannot see this host's --ttl: give none of them a shorter one";

/** Explains why a silent holder is not replaced after this host's own ttl. */
export function longWaitNotice(holder: string, { holderTtlMs }: Election, deleteCommand: string): string {
  return `${holder} has stopped renewing, but its command may still run: waiting for its TTL of ${
    Math.ceil(holderTtlMs / 1000)
  } s. If you are sure that it has stopped, end the wait with: ${deleteCommand}`;
}

/** Qualifies a takeover from a holder that has not published its ttl. Its failed renewal leaves no trace to check. */
export function blindTakeoverNotice(holder: string, { holderTtlMs }: Election): string {
  return `taking over from ${holder} after ${
    Math.ceil(holderTtlMs / 1000)
  } s without a renewal; if it has a longer --ttl and release 0.4 or older, its command may still run`;
}

export function otherJobNotice(holder: string, { keyAdvice }: JobOptions): string {
  return `the command was skipped, because ${holder} started a different one under the same key. ${keyAdvice}. ` +
    "If both are one job, add the same --job LABEL on all its hosts";
}

export function lostRunNotice({ name, run }: JobRecord, claimedMs: number): string {
  const which = run === null ? "the last run" : `the run of ${formatTime(run.dueMs)}`;
  const next = run?.dueMs === claimedMs ? ". Running it again" : "";
  return `${which} never reported a result: ${name} may have died${next}`;
}

export function futureRunNotice(holder: string, dueMs: number, nowMs: number, options: JobOptions): string {
  const [there, here] = [dueMs, Math.floor(options.wallMs + nowMs)].map(formatTime);
  return `a clock is wrong: on ${holder} it was ${there} when the job ran, and here it is ${here}. Set the clocks. To forget that run: ${options.deleteCommand}`;
}
