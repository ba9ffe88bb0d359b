import { entryToJson } from "../../http/store_json.ts";
import { UsageError } from "../../platform/errors.ts";
import { timeoutMs, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { explainWait } from "../shared/explain_wait.ts";
import { hintPrefix } from "../shared/hints.ts";
import { reportFailedRead } from "../shared/requests.ts";
import { checkKey, COMMON, entryLine, isNamed } from "./shared.ts";

const LOCAL = { local: "read a node's local copy, which may be stale; needs no quorum" } as const;

export const get: Command = command({
  name: "kv get",
  summary: "print the value of a key",
  parameters: ["KEY"],
  options: { raw: "print no newline after text; a binary value never gets one", ...LOCAL, ...COMMON },
  examples: { "paxos kv get flags/dark --json": "with its revision" },
}, (given, terminal) => {
  const key = checkKey(given.KEY);
  const options = { local: given.local, timeoutMs: timeoutMs(given.timeout) };
  return withClient(terminal, given.config, async (client, configuration) => {
    const found = await explainWait(client, configuration, terminal, client.kv.get(key, options));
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
      : terminal.print(entry.text ?? entry.bytes, given.raw ? "" : "\n");
    return isPrinted ? EXIT.done : EXIT.unknown;
  });
});

export const list: Command = command({
  name: "kv list",
  summary: "print all keys, or those with a prefix, sorted",
  parameters: ["PREFIX?"],
  options: { keys: "print no values", ...LOCAL, ...COMMON },
  examples: { "paxos kv list flags/": "one line per key: KEY VALUE; exit code 1 if there are none" },
}, (given, terminal) => {
  const { PREFIX: prefix = "" } = given;
  if (given.keys && given.json) throw new UsageError("use only one of --keys and --json");
  const options = { local: given.local, keysOnly: given.keys, timeoutMs: timeoutMs(given.timeout) };
  return withClient(terminal, given.config, async (client, configuration) => {
    const found = await explainWait(client, configuration, terminal, client.kv.list(prefix, options));
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const entries = found.entries.filter(isNamed);
    if (entries.length === 0) {
      terminal.note(escapeForTerminal(prefix === "" ? "there are no keys" : `no key begins with ${prefix}`));
      if (prefix.endsWith("*")) terminal.note("PREFIX is no pattern: leave out the *");
    }
    const lines = given.json
      ? [JSON.stringify({ revision: found.revision, entries: entries.map(entryToJson) })]
      : entries.map((entry) => given.keys ? escapeForTerminal(entry.key) : entryLine(entry));
    if (!lines.every((line) => terminal.print(line))) return EXIT.unknown;
    return entries.length === 0 ? EXIT.no : EXIT.done;
  });
});
