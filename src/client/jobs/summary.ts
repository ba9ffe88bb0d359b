// What `paxos jobs`, `/jobs` and the page at `/ui` say about a job or service.

/** The exit code after `elect --timeout`, and that of timeout(1). */
const TIMED_OUT = 124;

export type JobSummary = {
  readonly key: string;
  readonly kind: "job" | "service";
  readonly holder: string;
  /**
   * A held key is `claimed` at first. It becomes `running` once a renewal is seen, or `silent` if none is seen in time.
   */
  readonly state: "idle" | "claimed" | "running" | "silent";
  readonly ttl_ms: number | null;
  readonly run: string | null;
  readonly result: "succeeded" | "failed" | "finished" | null;
  readonly exit_code: number | null;
};

export const STATES: Readonly<Record<JobSummary["state"], string>> = {
  idle: "idle",
  running: "running",
  claimed: "claimed, may be dead",
  silent: "silent, may be dead",
};

export function resultText({ kind, result, exit_code: exitCode }: JobSummary): string {
  if (result === null) return kind === "service" ? "-" : "none yet";
  if (exitCode === null) return `${result}, exit code unknown`;
  return exitCode === 0
    ? result
    : `${result} with exit code ${exitCode}${exitCode === TIMED_OUT ? " (timed out)" : ""}`;
}
