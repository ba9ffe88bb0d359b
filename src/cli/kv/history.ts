import type { ReadFailure } from "../../client/api/outcomes.ts";
import type { KvEntry, PaxosClient } from "../../client/client.ts";
import { DEFAULT_VERSIONS, readHistory, type Version } from "../../client/kv/history.ts";
import { historyToJson } from "../../server/http/store_json.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { integerInRange, timeoutMs } from "../shared/arguments.ts";
import { reportFailedRead, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { hintPrefix } from "../shared/hints.ts";
import { valueField } from "../shared/listing.ts";
import { checkKey, checkRevision, COMMON } from "./shared.ts";

export const history: Command = command({
  name: "kv history",
  summary: "list the earlier values of a key",
  parameters: ["KEY"],
  options: {
    "limit N": `print at most this many versions (default: ${DEFAULT_VERSIONS}), and at most 5 MB`,
    "before REVISION": "print only versions older than this",
    "from ARCHIVE": "read a file of `paxos backup --follow` instead of the cluster, and add the time after REVISION",
    ...COMMON,
  },
  help: [
    "Prints `REVISION put VALUE` or `REVISION del`, newest first, and says how far back the history reaches. Exits with code 1 if it finds no version.",
    "`paxos kv get --revision` prints one value exactly, and `paxos kv rollback` puts it back.",
  ],
  examples: { "paxos kv history flags/dark --limit 2": "the current value and the one before" },
}, async (given, terminal) => {
  const key = checkKey(given.KEY);
  const options = {
    limit: given.limit === undefined ? DEFAULT_VERSIONS : integerInRange("--limit", given.limit, 1, 2 ** 52),
    before: given.before === undefined ? Infinity : checkRevision("--before", given.before),
    timeoutMs: timeoutMs(given.timeout),
  };
  if (given.from !== undefined) {
    const { printArchivedHistory } = await import("./archived_history.ts");
    return printArchivedHistory(given.from, key, { ...options, json: given.json }, terminal);
  }
  const lineOf = (version: Version): string =>
    `${version.revision} ${"deleted" in version ? "del" : `put ${valueField(version, terminal.isInteractive)}`}`;
  return await withClient(terminal, given, async (client, { explainIfSlow }) => {
    const found = await explainIfSlow(readHistory(client, key, options));
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const { versions, current, since, more } = found;
    const lines = given.json ? [JSON.stringify(historyToJson(found))] : versions.map(lineOf);
    if (!lines.every((line) => terminal.print(line))) return EXIT.unknown;
    if (!given.json) {
      if (current === null) terminal.note(escapeForTerminal(`there is no key ${key} now`));
      if (versions.length === 0) hintPrefix("list", key, terminal);
      if (more) terminal.note(`there are older versions: continue with --before ${versions.at(-1)!.revision}`);
      const end = given.before !== undefined && since < options.before ? ` and before ${options.before}` : "";
      terminal.note(`the history has every change after revision ${since}${end}; earlier ones may be missing`);
    }
    return versions.length > 0 ? EXIT.done : EXIT.no;
  });
});

/** Reads the value that a revision wrote, and the current one. */
export async function readVersion(
  client: PaxosClient,
  key: string,
  revision: number,
  timeoutMs: number,
): Promise<{ readonly outcome: "value"; readonly entry: KvEntry; readonly current: KvEntry | null } | ReadFailure> {
  const found = await readHistory(client, key, { limit: 1, after: revision - 1, before: revision + 1, timeoutMs });
  if (found.outcome !== "value") return found;
  const { versions: [entry], current, since } = found;
  if (entry !== undefined && !("deleted" in entry)) return { outcome: "value", entry, current };
  const why = entry !== undefined
    ? "deleted the key, so it has no value"
    : since < revision
    ? "did not write this key"
    : `is not in the history, which can be read after revision ${since}`;
  return { outcome: "refused", reason: `revision ${revision} ${why}: choose one from paxos kv history` };
}
