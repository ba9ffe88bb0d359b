// What jobs and services say about other holders.
import type { Election } from "../client/leases/election.ts";
import type { JobOptions } from "./job_options.ts";
import { formatTime, type JobRecord } from "./record.ts";

/** The user may run it much later, so it must not delete the key of a new holder. */
function deletion({ deleteCommand }: Pick<JobOptions, "deleteCommand">, instanceNumber: number | null): string {
  return `${deleteCommand} --expect-instance ${instanceNumber}`;
}

/** Explains why a silent holder has not been replaced. */
export function silenceNotice(
  holder: string,
  instanceNumber: number | null,
  { holderTtlMs }: Election,
  options: Pick<JobOptions, "deleteCommand">,
): string {
  return `${holder} has stopped renewing, but a takeover must wait for a TTL of ${Math.ceil(holderTtlMs / 1000)} s. ` +
    `If you are sure that its command has stopped, free the key with: ${deletion(options, instanceNumber)}`;
}

export function clearingNotice(holder: string): string {
  return `the command was not started in time: ${holder} may have died, and its TTL outlasted --wait. Freeing the key for the next invocation`;
}

export function otherJobNotice(effect: string, holder: string, { keyAdvice }: JobOptions): string {
  return `the command ${effect}, because ${holder} started a different one under the same key. ${keyAdvice}. ` +
    "If both are one job, add the same --job LABEL on all its hosts";
}

export function lostRunNotice({ name, run }: JobRecord, claimedMs: number): string {
  const which = run === null ? "the last run" : `the run of ${formatTime(run.dueMs)}`;
  const next = run?.dueMs === claimedMs ? ". Running it again" : "";
  return `${which} never reported a result: ${name} may have died${next}`;
}

export function futureRunNotice(
  { name, run }: JobRecord,
  instance: number | null,
  nowMs: number,
  options: JobOptions,
): string {
  const command = deletion(options, instance);
  const [there, here] = [run!.dueMs, Math.floor(options.wallMs + nowMs)].map(formatTime);
  return `a clock is wrong: on ${name} it was ${there} when the job ran, and here it is ${here}. Set the clocks. To forget that run: ${command}`;
}
