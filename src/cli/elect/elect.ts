import { TTL_MS } from "../../client/leases/election.ts";
import { jsonBytes, tooLarge } from "../../node/state/limits.ts";
import { UsageError } from "../../platform/errors.ts";
import { duration } from "../shared/arguments.ts";
import { withClient } from "../shared/cluster.ts";
import { type Command, command, CONFIG } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { commandLine } from "../shared/findings.ts";
import { missingConfiguration } from "../shared/summary.ts";
import { stopSignals } from "../shared/signals.ts";
import { Candidacy } from "./candidacy.ts";
import type { Contender, Say } from "./contender.ts";
import { GuardedCommand } from "./guarded.ts";
import { Job } from "./job.ts";
import { Service } from "./service.ts";

const MAX_SECONDS = 86_400;
/** The longest interval of a crontab is a year. */
const MAX_ONCE_SECONDS = 366 * MAX_SECONDS;
/** A job can wait for another machine, and should survive a cluster that is away for half a minute. */
const JOB_TTL_MS = 60_000;
const JOB_WAIT_MS = 600_000;

/** `paxos elect`: runs a command on exactly one of the machines that ask. */
export const elect: Command = command({
  name: "elect",
  summary: "run a job or a service on exactly one of several machines",
  parameters: ["NAME?", "-- COMMAND..."],
  options: {
    "key NAME": "the name of the job or service, the same on all machines; a value of this name is overwritten",
    "once TIME": "run a job: machines that start within this time of each other share one run",
    "no-retry": "never run a job twice, even if it fails or its machine dies",
    "wait TIME":
      "start COMMAND within this time or not at all; 0 tries once (default for jobs: --once, at most 10m, at least twice --ttl; for services: no limit)",
    "ttl TIME":
      "another machine takes over after this time without a sign of life (default: 60 for jobs, 10 for services); the same on all machines",
    "value TEXT": "what `paxos get` shows while this machine has the job or service (default: NAME)",
    ...CONFIG,
  },
  help: [
    "Start the same line on every machine that may run COMMAND. One of them runs it, and the others stand by. NAME tells the machines " +
    "apart (default: the host name).",
    "A service runs until somebody stops it. If its machine dies or is cut off, another one starts it. With --once, COMMAND is a job " +
    "that cron starts on all machines: one of them runs it, and if it fails, another one tries.",
    "Times are in seconds, or as in 10m, 1h and 1d. `paxos get --all` shows who has which job or service.",
    "COMMAND finds these variables: PAXOS_KEY, PAXOS_NAME, PAXOS_RUN (when a job was due; a retry has the same) and PAXOS_FENCE, a number " +
    "that is higher for each new holder. Your storage should refuse a fence below the highest that it has seen.",
    "Exit codes: that of COMMAND, 128 plus the number of the signal that ended it (143 if its lease was over), 124 COMMAND did not start " +
    "in time, 126 it cannot be executed, 127 it was not found. 0 also means that another machine has done the job, or that the service was asked to stop.",
  ],
  examples: {
    "paxos elect --key web -- ./run-the-primary": "a service; start this on every machine that may run it",
    "0 3 * * * /usr/local/bin/paxos elect --config /etc/paxos/paxos.json --key backup --once 1h -- /usr/local/bin/backup":
      "a job; put this into the crontab of every machine",
  },
}, async (given, terminal) => {
  const { COMMAND: program, key, config } = given;
  if (program.length === 0) throw new UsageError("COMMAND is missing: write it after --");
  const isJob = given.once !== undefined;
  const onceMs = isJob ? duration("--once", given.once!, 0.001, MAX_ONCE_SECONDS) : 0;
  if (given["no-retry"] && !isJob) throw new UsageError("--no-retry is for jobs: add --once");
  const ttlMs = given.ttl === undefined
    ? isJob ? JOB_TTL_MS : TTL_MS.usual
    : duration("--ttl", given.ttl, TTL_MS.least / 1000, TTL_MS.most / 1000);
  const waitMs = given.wait === undefined
    ? isJob ? usualWaitMs(onceMs, ttlMs) : Infinity
    : duration("--wait", given.wait, 0, MAX_SECONDS);
  if (Deno.build.os === "windows") throw new UsageError("elect needs process groups, which Windows does not have");
  const name = given.NAME ?? await hostName();
  const value = given.value ?? name;
  const trouble = tooLarge(jsonBytes({ value: `${"x".repeat(60)} ${value}`, key }));
  if (trouble !== null) throw new UsageError(trouble);

  // Cron sends a mail if a job prints anything.
  const showsNews = !isJob || Deno.stderr.isTerminal();
  let last = "";
  const say: Say = (text, isTrouble) => {
    if (text !== last && (isTrouble || showsNews)) terminal.note(escapeForTerminal(text));
    last = text;
  };
  return await withClient(terminal, config, async (client, configuration) => {
    const asked = missingConfiguration([], configuration) ?? `asked the nodes of ${configuration.source}`;
    const options = { ttlMs, waitMs, say, asked };
    const contender: Contender = isJob
      ? new Job({
        ...options,
        // Machines with an older version take over after 10 s, if nobody has told them another time.
        renewMs: (given.ttl === undefined ? TTL_MS.usual : ttlMs) / 3,
        onceMs,
        retries: !given["no-retry"],
        name: value,
        token: crypto.randomUUID().slice(0, 8),
        wallMs: Date.now(),
        deletion: `${commandLine(`propose ${client.nodes[0]} --delete`, { key, config })}`,
      })
      : new Service({ ...options, value });
    const candidacy = new Candidacy({
      client,
      key,
      contender,
      start: (lease, run) =>
        new GuardedCommand(program, ttlMs, lease, {
          PAXOS_FENCE: String(lease.fence),
          PAXOS_KEY: key ?? "",
          PAXOS_NAME: name,
          ...(run !== null && { PAXOS_RUN: run }),
        }),
    });
    for (const signal of stopSignals(Deno.build.os)) {
      Deno.addSignalListener(signal, () => candidacy.interrupt(signal));
    }
    return await candidacy.run();
  });
});

/** Starts of a frequent job must not pile up. But each has to stay for long enough to take over from a machine that has died. */
export function usualWaitMs(onceMs: number, ttlMs: number): number {
  return Math.max(Math.min(onceMs, JOB_WAIT_MS), 2 * ttlMs);
}

/** The name of this machine. Deno would need a permission of its own to tell. */
async function hostName(): Promise<string> {
  const { stdout } = await new Deno.Command("uname", { args: ["-n"] }).output();
  return new TextDecoder().decode(stdout).trim();
}
