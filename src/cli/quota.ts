import type { QuotaOutcome } from "../client/client.ts";
import { formatBytes } from "../common/byte_sizes.ts";
import { parseQuota } from "./shared/arguments.ts";
import {
  awaitWrite,
  callOf,
  failureText,
  reportFailedRead,
  TIMEOUT,
  withClient,
  WRITE_EXIT,
} from "./shared/cluster.ts";
import { type Command, command, CONNECTION, EXIT, JSON_OUTPUT, NODE, QUIET } from "./shared/command.ts";
import { counted } from "../system/platform/counted.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { answersOf, askNodes } from "../client/diagnosis/reports.ts";
import { withProgramName } from "./shared/self.ts";
import { shortages } from "../client/diagnosis/usage.ts";

const STATUS_MS = 600;

type Usage = Extract<QuotaOutcome, { outcome: "value" }>;

export const quota: Command = command({
  name: "quota",
  summary: "show or set the limit on the size of the store",
  parameters: ["SIZE?"],
  options: { ...NODE, ...QUIET, ...TIMEOUT, ...JSON_OUTPUT, ...CONNECTION },
  help: [
    "SIZE is from 1kB to 1GB, such as 500MB or 64MiB, and applies to all nodes. A full store refuses writes that add data. " +
    "Reads, deletions and renewals still work, and keys with a lease may exceed the quota by 20 kB. A quota below " +
    "the present use deletes nothing.",
    "Exit codes: 0 shown or set, 1 refused, 3 no answer in time.",
  ],
  examples: { "paxos quota": "how full the store is", "paxos quota 1GB": "raise the limit" },
}, (given, terminal) => {
  const bytes = given.SIZE === undefined ? null : parseQuota(given.SIZE);
  const options = callOf(given);
  const display = (text: string) => escapeForTerminal(withProgramName(text));
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    if (bytes === null) {
      const found = await explainIfSlow(client.quota(options));
      if (found.outcome !== "value") return reportFailedRead(found, terminal);
      if (given.json) terminal.print(JSON.stringify({ ...usageToJson(found), node: found.node, reason: null }));
      else terminal.print(describe(found));
      return EXIT.done;
    }
    const outcome = await awaitWrite(explainIfSlow(client.setQuota(bytes, options)));
    const found = outcome.outcome === "chosen" ? await client.quota(options) : null;
    const usage = found?.outcome === "value" ? found : null;
    if (given.json) {
      const [instance_number, reason] = outcome.outcome === "chosen"
        ? [outcome.instanceNumber, null]
        : [null, outcome.reason];
      const fields = { outcome: outcome.outcome, instance_number, ...usageToJson(usage), node: outcome.node, reason };
      terminal.print(JSON.stringify(fields));
    } else if (outcome.outcome !== "chosen") terminal.print(withProgramName(failureText(outcome)));
    else terminal.print(usage?.maxBytes === bytes ? describe(usage) : `quota: ${formatBytes(bytes)}`);
    if (usage !== null && usage.bytes > usage.maxBytes) {
      terminal.note(
        `warning: the store exceeds the quota by ${formatBytes(usage.bytes - usage.maxBytes)}. Nothing is lost, ` +
          "but writes that add data are refused until you delete keys or raise the quota",
      );
    }
    const reports = usage === null ? [] : await askNodes(client, { timeoutMs: STATUS_MS, reach: true });
    for (const { source, text, next } of shortages(answersOf(reports))) {
      if (source === "host") terminal.note(display(`warning: ${text}; ${next}`));
    }
    return WRITE_EXIT[outcome.outcome];
  });
});

function describe({ bytes, maxBytes, keys }: Usage): string {
  const used = `${formatBytes(bytes)} (${Math.floor(100 * bytes / maxBytes)} %) used` +
    (keys === 0 ? "" : ` by ${counted(keys, "key")}`);
  return `quota: ${formatBytes(maxBytes)}, ${used}`;
}

function usageToJson(usage: Usage | null): Record<string, number | null> {
  const { quota = null, bytes = null, maxBytes = null, keys = null } = usage ?? {};
  return { quota, bytes, max_bytes: maxBytes, keys };
}
