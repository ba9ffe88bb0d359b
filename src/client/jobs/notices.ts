// What jobs and services say about other holders.
import type { ClaimRead } from "../leases/claim.ts";
import type { Election } from "../leases/election.ts";
import type { JobOptions } from "./run_classifier.ts";
import { formatTime, type JobRecord } from "./record.ts";

/**
 * Returns the command that deletes the key. It is conditional, because the user may run it much later, when the key has
 * a new holder.
 */
function deletionCommand({ deleteCommand }: Pick<JobOptions, "deleteCommand">, instanceNumber: number | null): string {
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
    `If you are sure that its command has stopped, free the key with: ${deletionCommand(options, instanceNumber)}`;
}

export function clearingNotice(holder: string): string {
  return `the command was not started in time: ${holder} may have died, and its TTL outlasted --wait. Freeing the key for the next invocation`;
}

export function wrongKeyNotice(
  content: string,
  found: ClaimRead,
  options: Pick<JobOptions, "deleteCommand">,
): string {
  const command = found.outcome === "value" ? deletionCommand(options, found.instanceNumber) : options.deleteCommand;
  return `the command was not started, because its key holds ${content}. ` +
    `Use another --key. If nothing needs this one any more, delete it with: ${command}`;
}

export function otherJobNotice({ name }: JobRecord, instance: number | null, options: JobOptions): string {
  return `the command was not started, because the host ${JSON.stringify(name)} has used its key for this run ` +
    "with a different command line or --job option. Give each job its own --key. " +
    "If both are one job, add the same --job LABEL on all its hosts between two runs. " +
    `To run it again now, as after a correction, delete the key with: ${deletionCommand(options, instance)}`;
}

export function lostRunNotice({ name, run }: JobRecord, claimedMs: number): string {
  const next = run.dueMs === claimedMs ? ". Running it again" : "";
  return `the run of ${formatTime(run.dueMs)} never reported a result: ${name} may have died${next}`;
}

export function futureRunNotice(
  { name, run }: JobRecord,
  instance: number | null,
  nowMs: number,
  options: JobOptions,
): string {
  const command = deletionCommand(options, instance);
  const [there, here] = [run.dueMs, Math.floor(options.wallMs + nowMs)].map(formatTime);
  return `a clock is wrong: on ${name} it was ${there} when the job ran, and here it is ${here}. Set the clocks. To forget that run: ${command}`;
}
