import { ReadError } from "../../backup/store_contents.ts";
import { electedToJson } from "../../jobs/elected.ts";
import { TaskProgress } from "../backup/task_progress.ts";
import { COMMON } from "../kv/shared.ts";
import { duration } from "../shared/arguments.ts";
import { TASK_TIMEOUT, timeoutMs, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { explainWait } from "../shared/explain_wait.ts";
import { reportFailedRead } from "../shared/requests.ts";
import { tableOf } from "./format.ts";
import { awaitRenewals, findElected } from "./survey.ts";

const MAX_WAIT_SECONDS = 86_400;

export const jobs: Command = command({
  name: "jobs",
  summary: "list jobs and services with their holder, state and last result",
  parameters: ["PREFIX?"],
  options: {
    "wait TIME": "how long to wait for each holder to renew its lease; 0 skips the check (default: 5s)",
    ...COMMON,
    ...TASK_TIMEOUT,
  },
  help: [
    "Lists the keys of `paxos elect`, and as services those of the client's `acquire`. It reads all keys that begin with PREFIX, " +
    "so give one if the store is large.",
    "A holder is shown as running only once it has renewed its lease, which takes up to 4 seconds. A silent one is dead or cut off, " +
    "or has a long --ttl on release 0.4 or older. Those releases record no exit code. Jobs are listed from release 0.2 on, and services from 0.4 and protocol version 3 on. " +
    "A lock of `acquire` is renewed three times per TTL, and is shown as claimed if --wait is too short for that.",
    "Exit code 1 means that there are none.",
  ],
  examples: { "paxos jobs cron/ --json": "the jobs whose key begins with cron/" },
}, (given, terminal) => {
  const { PREFIX: prefix = "", json } = given;
  const waitMs = duration("--wait", given.wait ?? "5", 0, MAX_WAIT_SECONDS);
  const options = { timeoutMs: timeoutMs(given.timeout) };
  return withClient(terminal, given, async (client, configuration) => {
    // Only this short read may be explained as an outage: the scan takes long in a healthy cluster too.
    const reached = await explainWait(
      client,
      configuration,
      terminal,
      client.get({ ...options, key: client.probeKey }),
    );
    if (reached.outcome === "unknown") return reportFailedRead(reached, terminal);
    using progress = new TaskProgress();
    try {
      const found = await findElected(client, { ...options, prefix }, progress.report);
      const all = await awaitRenewals(client, found, waitMs, options, progress.report);
      progress.clear();
      if (all.length === 0) {
        terminal.note(
          `there are no jobs or services${prefix && ` whose key begins with ${escapeForTerminal(prefix)}`}`,
        );
        if (!json) return EXIT.no;
      }
      const text = json ? JSON.stringify({ jobs: all.map(electedToJson) }) : tableOf(all, terminal.isInteractive);
      if (!await terminal.write(`${text}\n`)) return EXIT.unknown;
      return all.length === 0 ? EXIT.no : EXIT.done;
    } catch (error) {
      if (!(error instanceof ReadError)) throw error;
      progress.clear();
      return reportFailedRead(error.failure, terminal);
    }
  }, { taskTimeoutMs: options.timeoutMs });
});
