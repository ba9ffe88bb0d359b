import { entryToJson } from "../../http/store_json.ts";
import { UsageError } from "../../platform/errors.ts";
import { timeoutMs, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { explainWait } from "../shared/explain_wait.ts";
import { hintPrefix } from "../shared/hints.ts";
import { reportFailedRead } from "../shared/requests.ts";
import { checkSmallStore } from "../shared/small_store.ts";
import { checkKey, COMMON, LOCAL } from "./shared.ts";
import { checkRevision, readVersion } from "./versions.ts";

export const get: Command = command({
  name: "kv get",
  summary: "print the value of a key",
  parameters: ["KEY"],
  options: {
    raw: "print the exact value, even on a terminal, and no newline; a binary value never gets one",
    "revision N": "print the value that this revision wrote, from `paxos kv history`",
    ...LOCAL,
    ...COMMON,
  },
  examples: { "paxos kv get flags/dark --json": "with its revision" },
}, (given, terminal) => {
  const key = checkKey(given.KEY);
  const revision = given.revision === undefined ? null : checkRevision("--revision", given.revision);
  if (revision !== null && given.local) throw new UsageError("use only one of --revision and --local");
  const options = { local: given.local, timeoutMs: timeoutMs(given.timeout) };
  return withClient(terminal, given, async (client, configuration) => {
    await checkSmallStore(client, { key }, options.timeoutMs);
    const read = revision === null
      ? client.kv.get(key, options)
      : readVersion(client, key, revision, options.timeoutMs);
    const found = await explainWait<Awaited<typeof read>>(client, configuration, terminal, read);
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const { entry } = found;
    if (entry === null) {
      terminal.note(escapeForTerminal(`there is no key ${key}`));
      hintPrefix("list", key, terminal);
      if (given.json) terminal.print(JSON.stringify({ key, value: null, revision: 0 }));
      return EXIT.no;
    }
    if (entry.text === null && terminal.isInteractive && !given.json && !given.raw) {
      throw new UsageError("the value is binary: redirect it to a file, or add --json or --raw");
    }
    const isPrinted = given.json
      ? terminal.print(JSON.stringify(entryToJson(entry)))
      : terminal.print(entry.text ?? entry.bytes, given.raw ? "" : "\n", given.raw);
    return isPrinted ? EXIT.done : EXIT.unknown;
  });
});
