import { ReadError } from "../../backup/store_contents.ts";
import { type Elected, electedToJson } from "../../client/jobs/elected.ts";
import { resultText, STATES } from "../../client/jobs/summary.ts";
import { TaskProgress } from "../shared/progress.ts";
import { COMMON } from "../kv/shared.ts";
import { duration } from "../shared/arguments.ts";
import { callOf, reportFailedRead, TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { formatTable, keyField } from "../shared/listing.ts";
import { awaitRenewals, findElected } from "./survey.ts";
import { EVEN_IF_CLOSED } from "../../protocol/requests.ts";

const MAX_WAIT_SECONDS = 86_400;

export const jobs: Command = command({
  name: "jobs",
  summary: "list jobs and services with their holder, state and last result",
  parameters: ["PREFIX?"],
  options: {
    "wait TIME": "how long to wait for each holder to renew its lease; 0 skips the check (default: 5s)",
    ...NODE,
    ...COMMON,
    ...TASK_TIMEOUT,
  },
  help: [
    "Lists the jobs and services of `paxos elect`. Locks from the client's `acquire` appear as services. It reads " +
    "all keys that begin with PREFIX, " +
    "so give one if the store is large.",
    "A holder is shown as running only once it has renewed its lease, which takes up to 4 seconds. A holder that " +
    "is shown as silent has died or is cut off. " +
    "A lock of `acquire` is renewed three times per TTL, and is shown as claimed if --wait is too short to see a renewal.",
    "Exit code 1 means that there are no jobs or services.",
  ],
  examples: { "paxos jobs cron/ --json": "the jobs whose key begins with cron/" },
}, (given, terminal) => {
  const { PREFIX: prefix = "", json } = given;
  const waitMs = duration("--wait", given.wait ?? "5", 0, MAX_WAIT_SECONDS);
  const options = callOf(given);
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    // Only this short read may be explained as an outage: the scan takes long in a healthy cluster too.
    const reached = await explainIfSlow(client.get({ ...options, ...EVEN_IF_CLOSED, key: client.probeKey }));
    if (reached.outcome === "unknown") return reportFailedRead(reached, terminal);
    using progress = new TaskProgress();
    try {
      const found = await findElected(client, { ...options, prefix }, progress.report);
      const all = await awaitRenewals(client, found, waitMs, options, progress.report);
      progress.clear();
      if (all.length === 0) {
        const scope = prefix && ` whose key begins with ${escapeForTerminal(prefix)}; to list all, run: paxos jobs`;
        terminal.note(`there are no jobs or services${scope}`);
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

function tableOf(all: readonly Elected[], isTerminal: boolean): string {
  const rows = [
    ["KEY", "KIND", "HOLDER", "STATE", "LAST RUN", "RESULT"],
    ...all.map(electedToJson).map((job) => [
      job.key === "" ? "(no --key)" : keyField(job.key, isTerminal),
      job.kind,
      keyField(job.holder, isTerminal),
      STATES[job.state],
      job.run ?? "-",
      resultText(job),
    ]),
  ];
  return formatTable(rows);
}
