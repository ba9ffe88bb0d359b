import type { KvEntry } from "../../client/client.ts";
import { entryWith } from "../../client/kv/encoding.ts";
import { DECODE, type Decoding } from "../../client/kv/lists.ts";
import { entryToJson } from "../../server/http/store_json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { tryParse } from "../../common/json.ts";
import { integerInRange } from "../shared/arguments.ts";
import { callOf, reportFailedRead, TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { entryLine, textField } from "../shared/listing.ts";
import { Progress } from "../shared/progress.ts";
import { COMMON, LOCAL } from "./shared.ts";

/** A quicker list shows no progress. */
const PROGRESS_AFTER_MS = 500;
/** The number of keys in one write to standard output. */
const SLICE_KEYS = 1000;
/** The whole list is held in memory, and text is printed without its bytes. */
const NO_BYTES = new Uint8Array();

export const list: Command = command({
  name: "kv list",
  summary: "print all keys, or those with a prefix, sorted",
  parameters: ["PREFIX?"],
  options: {
    keys: "print only the keys, without their values",
    "limit N": "print at most this many keys",
    "after KEY": "print only the keys after this one",
    "after-json KEY": "the same, with the key as a JSON string",
    ...LOCAL,
    ...NODE,
    ...COMMON,
    ...TASK_TIMEOUT,
  },
  spellings: { key: "PREFIX" },
  help: [
    "Control characters are escaped. On a terminal, a key or value that would make its line ambiguous is printed " +
    "as a JSON string. Scripts should use --json.",
    "The list shows the keys at one moment, so it is printed only once all of it is in memory.",
  ],
  examples: { "paxos kv list flags/": "one line per key: KEY VALUE; exit code 1 if there are none" },
}, (given, terminal) => {
  // The unnamed value, whose key is empty, is not a key of the `kv` commands.
  const { PREFIX: prefix = "", json } = given;
  const after = afterOf(given.after, given["after-json"]);
  if (after !== "" && !after.startsWith(prefix)) {
    throw new UsageError(`--after must start with the prefix: give a whole key, as in ${afterOption(prefix + after)}`);
  }
  const limit = given.limit === undefined ? Infinity : integerInRange("--limit", given.limit, 1, 2 ** 52);
  const options = { ...callOf(given), local: given.local, keysOnly: given.keys, limit, after, timesEachRequest: true };
  const { isInteractive } = terminal;
  const toJson = (entry: KvEntry) => ({
    ...entryToJson(entry),
    ...(given.keys && { value: undefined, base64: undefined }),
  });
  const lineOf = (entry: KvEntry) =>
    `${given.keys ? textField(entry.key, isInteractive) : entryLine(entry, isInteractive)}\n`;
  return withClient(terminal, given, async (client, { explainIfSlow }) => {
    using progress = new Progress();
    const startedMs = performance.now();
    let count = 0;
    const decoding: Decoding = {
      [DECODE](rows) {
        count += rows.length;
        if (performance.now() - startedMs > PROGRESS_AFTER_MS) progress.show(`read ${counted(count, "key")}`);
        return Promise.resolve(rows.map((row) => entryWith(row, () => NO_BYTES)));
      },
    };
    const found = await explainIfSlow(client.kv.list(prefix, { ...options, ...decoding }));
    progress.clear();
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const { entries, revision, resumeRevision, more } = found;
    for (let at = 0; at === 0 || at < entries.length; at += SLICE_KEYS) {
      const slice = entries.slice(at, at + SLICE_KEYS);
      const start = at === 0 ? `{"revision":${revision},"resume_revision":${resumeRevision},"entries":[` : ",";
      const end = at + SLICE_KEYS >= entries.length ? `],"more":${more}}\n` : "";
      const text = json ? start + JSON.stringify(slice.map(toJson)).slice(1, -1) + end : slice.map(lineOf).join("");
      if (text !== "" && !await terminal.write(text)) return EXIT.unknown;
    }
    if (entries.length === 0) {
      terminal.note(escapeForTerminal(nothingFound(prefix, after)));
      if (prefix.endsWith("*")) terminal.note("PREFIX is no pattern: leave out the *");
      return EXIT.no;
    }
    if (more && !json) terminal.note(`there are more keys: continue with ${afterOption(entries.at(-1)!.key)}`);
    return EXIT.done;
  }, { taskTimeoutMs: options.timeoutMs });
});

/**
 * Returns the option that continues after this key. It uses JSON if the key cannot be printed and pasted as it is, as
 * with a NUL.
 */
function afterOption(key: string): string {
  if (escapeForTerminal(key) === key) return `--after=${quoted(key)}`;
  return `--after-json=${quoted(escapeForTerminal(JSON.stringify(key)))}`;
}

function afterOf(key: string | undefined, json: string | undefined): string {
  if (json === undefined) return key ?? "";
  if (key !== undefined) throw new UsageError("use only one of --after and --after-json");
  const parsed = tryParse(json);
  if (typeof parsed === "string") return parsed;
  throw new UsageError(`--after-json takes a JSON string, such as '"a\\tb"'`);
}

function nothingFound(prefix: string, after: string): string {
  if (after === "") return prefix === "" ? "there are no keys" : `no key begins with ${prefix}`;
  return prefix === "" ? `there are no keys after ${after}` : `no key after ${after} begins with ${prefix}`;
}
