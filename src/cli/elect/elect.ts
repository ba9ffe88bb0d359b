import type { PaxosClient } from "../../client/client.ts";
import { TTL_MS } from "../../client/leases/election.ts";
import { HolderWrites } from "../../client/leases/holder_writes.ts";
import { withinOneCluster } from "../../client/calls/update.ts";
import { jsonBytes, keyError, tooLarge } from "../../store/limits.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { serverPlatform } from "../../system/platform/server_platform.ts";
import { duration, refuseGarbled } from "../shared/arguments.ts";
import { type ClientContext, withClient } from "../shared/cluster.ts";
import { type Command, command, CONNECTION, connectionOf, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { commandLine } from "../../client/diagnosis/findings.ts";
import { MAX_OUTAGE, noteOutages, outageLimit, withLongRunningClient } from "../shared/outages.ts";
import { missingConfiguration } from "../../client/diagnosis/summary.ts";
import { abortOnStopSignal, onStopSignal } from "../shared/signals.ts";
import { Candidacy } from "./candidacy.ts";
import type { Contender, Log } from "../../client/jobs/contender.ts";
import { GuardedCommand } from "./guarded.ts";
import { Job } from "../../client/jobs/job.ts";
import { Service } from "../../client/jobs/service.ts";
import { warnIfInit } from "../shared/child.ts";

const MAX_SECONDS = 86_400;
/** The longest interval of a crontab is a year. */
const MAX_ONCE_SECONDS = 366 * MAX_SECONDS;
const JOB_WAIT_MS = 600_000;

export const elect: Command = command({
  name: "elect",
  summary: "run a job or a service on one of several hosts, with failover",
  parameters: ["NAME?", "-- COMMAND..."],
  options: {
    "key KEY": "the key that identifies the job or service on all hosts (required)",
    "once TIME": "run a job: hosts that start within this time of each other share one run",
    "job LABEL": "treat commands with this label as one job, if the command line differs between hosts",
    "no-retry": "never run a job twice, even if it fails or its host dies",
    "timeout TIME": "stop a job that has run this long, with SIGTERM and 10 s later SIGKILL; it counts as failed",
    "keep-daemons": "never stop the daemons that COMMAND starts, although they outlive the lease",
    "wait TIME": "start COMMAND within this time or not at all; 0 tries once (default: see above)",
    "ttl TIME":
      "another host takes over if the lease is not renewed for this long (default: 60 for jobs, 10 for services); a " +
      "host with a longer --ttl waits that long",
    "value TEXT": "what `paxos get` shows while this host holds the lease (default: NAME)",
    ...MAX_OUTAGE,
    ...CONNECTION,
  },
  help: [
    "Run the same command line on every host that may run COMMAND. One of them runs it, and the others stand by. " +
    "NAME identifies this host (default: the host name). The job or service is identified by --key, so each one " +
    "needs its own key, which must be the same on all its hosts. " +
    "elect refuses a key that holds an ordinary value, or that a different job has used for the same run.",
    "A service runs until it is stopped. If its host dies or is cut off, another one starts it. With --once, COMMAND is a job " +
    "that cron starts on all hosts: one of them runs it, and if it fails, another one tries. If the next run falls due while a " +
    "job waits to start, the job runs only once.",
    "A host that resumes after a pause can overlap with the next holder, so check PAXOS_FENCE. Without --no-retry, " +
    "a job may be repeated if its success could not be recorded.",
    "Without --wait, a service waits without limit. A job waits for its --once time or 10m, whichever is shorter, but at least twice its --ttl. " +
    "It waits longer if that is needed to replace a dead holder.",
    "Times are in seconds, or have a unit: 10m, 1h, 1d. `paxos jobs` shows the holder of each job and service.",
    "COMMAND gets these environment variables: PAXOS_KEY, PAXOS_NAME, PAXOS_RUN (when the job was due; unchanged on a retry) and PAXOS_FENCE, " +
    "a fencing token that increases with each new holder. Your storage should reject tokens below the highest it has seen.",
    "Exit codes: that of COMMAND, 128 plus the number of the signal that killed it (143 if its lease expired), 124 COMMAND did not start in time or reached --timeout, 125 " +
    "the key was refused, 126 COMMAND cannot be executed, 127 it was not found. 0 also means that another host ran the job, or that the service was asked to stop.",
  ],
  examples: {
    "paxos elect --key web -- ./run-the-primary": "a service; start this on every host that may run it",
    "0 3 * * * /usr/local/bin/paxos elect --config /etc/paxos/paxos.json --key backup --once 1h -- /usr/local/bin/backup":
      "a job; put this into the crontab of every host",
  },
}, async (given, terminal) => {
  const { COMMAND: program, key } = given;
  if (program.length === 0) throw new UsageError("COMMAND is missing: write it after --");
  refuseGarbled({ value: given.value });
  const isJob = given.once !== undefined;
  const onceMs = isJob ? duration("--once", given.once!, 0.001, MAX_ONCE_SECONDS) : 0;
  if (given["no-retry"] && !isJob) throw new UsageError("--no-retry is for jobs: add --once");
  if (given.job !== undefined && !isJob) throw new UsageError("--job is for jobs: add --once");
  if (given.timeout !== undefined && !isJob) {
    throw new UsageError("--timeout is for jobs: add --once, or use --wait to limit the wait for the lease");
  }
  const timeoutMs = given.timeout === undefined ? null : duration("--timeout", given.timeout, 0.001, MAX_ONCE_SECONDS);
  // A successful job keeps its daemons: no other host repeats it, and restarting a daemon may be its purpose.
  const keepsDaemons = given["keep-daemons"] ? "always" : isJob ? "on-success" : "never";
  const limit = outageLimit(given["max-outage"]);
  if (isJob && "maxOutageMs" in limit) throw new UsageError("--max-outage is for services: for a job, use --wait");
  const ttlMs = given.ttl === undefined
    ? isJob ? TTL_MS.job : TTL_MS.usual
    : duration("--ttl", given.ttl, TTL_MS.least / 1000, TTL_MS.most / 1000);
  const waitMs = given.wait === undefined
    ? isJob ? defaultWaitMs(onceMs, ttlMs) : Infinity
    : duration("--wait", given.wait, 0, MAX_SECONDS);
  if (Deno.build.os === "windows") throw new UsageError("elect needs process groups, which Windows does not have");
  if (key === undefined) throw new UsageError(missingKey(given.NAME));
  const name = given.NAME ?? hostName();
  const value = given.value ?? name;
  const bytes = jsonBytes({ value: `${"x".repeat(60)} ${value}`, key });
  const problem = keyError(key) ?? tooLarge(bytes);
  if (problem !== null) throw new UsageError(problem);
  warnIfInit(terminal);

  // Cron mails any output, so jobs are quiet by default.
  const isVerbose = !isJob || Deno.stderr.isTerminal();
  let last = "";
  const log: Log = (text, isWarning) => {
    if (text !== last && (isWarning || isVerbose)) terminal.note(escapeForTerminal(text));
    last = text;
  };
  // Only a service without --wait waits for DNS, because the other limits count from when the client is open.
  using stop = waitMs === Infinity ? abortOnStopSignal() : null;
  const contend = async (client: PaxosClient, { configuration }: ClientContext): Promise<number> => {
    if (stop?.signal.aborted) return EXIT.done;
    const configHint = missingConfiguration([], configuration) ?? `asked the nodes of ${configuration.source}`;
    const deleteCommand = commandLine(`propose ${client.nodes[0]} --delete`, { key, ...connectionOf(given) });
    const options = { ttlMs, waitMs, log, configHint, deleteCommand };
    const contender: Contender = isJob
      ? new Job({
        ...options,
        stretchesWait: given.wait === undefined,
        identity: JSON.stringify(given.job ?? program),
        unlabelled: JSON.stringify(program),
        onceMs,
        retries: !given["no-retry"],
        name: value,
        token: crypto.randomUUID().slice(0, 8),
        wallMs: Date.now(),
      })
      : new Service({ ...options, value });
    const candidacy = new Candidacy({
      client: withinOneCluster(new HolderWrites(client)),
      key,
      contender,
      log,
      start: (lease, run) =>
        new GuardedCommand(program, { ttlMs, timeoutMs, keepsDaemons }, lease, {
          PAXOS_FENCE: String(lease.fence),
          PAXOS_KEY: key,
          PAXOS_NAME: name,
          ...(run !== null && { PAXOS_RUN: run }),
        }, terminal),
    });
    onStopSignal((signal) => candidacy.interrupt(signal));
    const giveUp = (reason: string) => contender instanceof Service && contender.giveUp(reason) && candidacy.wake();
    // Cron would mail the notes of a job that succeeds, and a job reports an outage itself when --wait ends.
    using _notes = isJob ? null : noteOutages(client, terminal);
    return await candidacy.run().finally(client.outages.limit(undefined, giveUp));
  };
  if (stop === null) return await withClient(terminal, given, contend, limit);
  return await withLongRunningClient(terminal, given, contend, { ...limit, signal: stop.signal });
});

/** Users may take NAME for the lock's name, because that is the first word of `etcdctl lock` and `consul lock`. */
function missingKey(name: string | undefined): string {
  const hint = name === undefined ? "" : ` (${JSON.stringify(name)} names only this host)`;
  return `--key is missing${hint}: give each job or service its own key, and use it on all its hosts`;
}

/** Short enough that invocations of a frequent job do not pile up, long enough to take over from a dead host. */
export function defaultWaitMs(onceMs: number, ttlMs: number): number {
  return Math.max(Math.min(onceMs, JOB_WAIT_MS), 2 * ttlMs);
}

/** Uses `uname` because `Deno.hostname()` needs an extra permission. */
function hostName(): string {
  const name = serverPlatform.outputOf("uname", ["-n"]).trim();
  if (name === "") {
    throw new UsageError("cannot find the host name, because uname is missing or may not run: give NAME");
  }
  return name;
}
