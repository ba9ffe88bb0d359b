// What jobs and services say about other holders.
import type { Election } from "../leases/election.ts";
import type { JobOptions } from "./job_options.ts";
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

function keyName(key: string | undefined): string {
  return key ? `the key ${key}` : "the unnamed key";
}

export function keyOfJobNotice(key: string | undefined, { name }: JobRecord): string {
  const host = JSON.stringify(name);
  return `warning: ${keyName(key)} belongs to a job, last started by the host ${host}. Without --once, this command ` +
    "is a service, and will erase the job's record, so a run may be repeated. Add the job's --once, or use another --key";
}

export function keyOfServiceNotice(key: string | undefined, holder: string): string {
  return `warning: ${keyName(key)} belongs to a service or lock, held by ${JSON.stringify(holder)}, ` +
    "so this job cannot start until that ends. " +
    "If both are one command, use --once on all its hosts or on none. Otherwise, use another --key";
}

export function otherJobNotice(effect: string, holder: string, { key, keyAdvice }: JobOptions): string {
  return `warning: the command ${effect}, because the host ${JSON.stringify(holder)} used ${keyName(key)} ` +
    `with a different command line or --job option. ${keyAdvice}. ` +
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
  const command = deletionCommand(options, instance);
  const [there, here] = [run!.dueMs, Math.floor(options.wallMs + nowMs)].map(formatTime);
  return `a clock is wrong: on ${name} it was ${there} when the job ran, and here it is ${here}. Set the clocks. To forget that run: ${command}`;
}
