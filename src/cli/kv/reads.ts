import type { KvChange, KvEntry } from "../../client/client.ts";
import { entryToJson } from "../../http/store_json.ts";
import { UsageError } from "../../platform/errors.ts";
import { runWithInput, warnIfInit } from "../shared/child.ts";
import { timeoutMs, withClient } from "../shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../shared/escape.ts";
import { explainWait } from "../shared/explain_wait.ts";
import { hintPrefix } from "../shared/hints.ts";
import { MAX_OUTAGE, noteOutages, outageLimit } from "../shared/outages.ts";
import { reportFailedRead } from "../shared/requests.ts";
import { onStopSignal } from "../shared/signals.ts";
import { onStdoutClosed } from "../watch/reader.ts";
import { checkKey, COMMON, entryLine } from "./shared.ts";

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

export const watch: Command = command({
  name: "kv watch",
  summary: "follow a key or a prefix, or run a command for it",
  parameters: ["KEY", "-- COMMAND...?"],
  options: {
    prefix: "watch all keys that begin with KEY",
    json: "print one JSON object per change",
    ...MAX_OUTAGE,
    ...CONFIG,
  },
  help: [
    "Prints `put KEY VALUE` or `del KEY`, first for the existing keys and then for each change. It may skip a value, but never the latest.",
    "COMMAND runs now and whenever the values differ, as with `paxos watch`. With --prefix, its input is the output of `paxos kv list --json`.",
  ],
  examples: { "paxos kv watch flags/ --prefix -- ./reload": "reload when any flag changes" },
}, async ({ KEY: key, COMMAND: program, prefix, json, config, "max-outage": maxOutage }, terminal) => {
  if (!prefix) hintPrefix("watch", checkKey(key), terminal);
  if (program.length > 0 && json) throw new UsageError("use only one of --json and COMMAND");
  const end = new AbortController();
  const { signal } = end;
  let lastValues: string | undefined;

  function print({ revision, written, deleted }: KvChange): number {
    const [puts, dels] = [written.filter(isNamed), deleted.filter((key) => key !== "")];
    const lines = json
      ? [JSON.stringify({ revision, written: puts.map(entryToJson), deleted: dels })]
      : [...puts.map((entry) => `put ${entryLine(entry)}`), ...dels.map((key) => escapeForTerminal(`del ${key}`))];
    if (!lines.every((line) => terminal.print(line))) end.abort();
    return EXIT.done;
  }

  async function run(change: KvChange): Promise<number> {
    const entries = change.entries.filter(isNamed).map(entryToJson);
    // Writing the same value again, as a periodic `put --ttl` does, is no reason to reload.
    const values = JSON.stringify(entries, ["key", "value", "base64"]);
    if (values === lastValues) return EXIT.done;
    lastValues = values;
    const input = prefix ? JSON.stringify({ revision: change.revision, entries }) : change.entries[0]?.bytes ?? "";
    const env = { PAXOS_KEY: key, ...(entries.length === 0 && { PAXOS_DELETED: "1" }) };
    return await runWithInput(program, env, input, signal, terminal);
  }

  const limit = outageLimit(maxOutage);
  if (program.length > 0) warnIfInit(terminal);
  using cleanUp = new DisposableStack();
  cleanUp.defer(onStopSignal(() => end.abort()));
  if (program.length === 0) cleanUp.defer(onStdoutClosed(() => end.abort()));
  return await withClient(terminal, config, async (client, configuration) => {
    using _ = noteOutages(client, terminal);
    const changes = client.kv.watch(key, { prefix, signal });
    let next = await explainWait(client, configuration, terminal, changes.next());
    for (; !next.done; next = await changes.next()) {
      const code = await (program.length > 0 ? run : print)(next.value);
      if (code !== EXIT.done && !signal.aborted) return code;
    }
    return EXIT.done;
  }, limit);
});

/** The unnamed value is not a key of the `kv` commands. */
function isNamed({ key }: KvEntry): boolean {
  return key !== "";
}
