import type { KvEntry, KvListOptions, PaxosClient } from "../../client/client.ts";
import { entryToJson } from "../../server/http/store_json.ts";
import { UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { tryParse } from "../../node/state/json.ts";
import { integerInRange } from "../shared/arguments.ts";
import { callOf, TASK_TIMEOUT, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { entryLine, textField } from "../shared/listing.ts";
import { Progress } from "../shared/progress.ts";
import { failureText, reportFailedRead } from "../shared/requests.ts";
import { COMMON, LOCAL } from "./shared.ts";

/** A quicker list shows no progress, which would mix with the output of `| head`. */
const PROGRESS_AFTER_MS = 500;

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
    "A list of more than 500 kB is read in pages, each with its own timeout. Keys may change between two pages. " +
    "Exit code 3 means that the list is incomplete.",
  ],
  examples: { "paxos kv list flags/": "one line per key: KEY VALUE; exit code 1 if there are none" },
}, (given, terminal) => {
  // The unnamed value, whose key is empty, is not a key of the `kv` commands.
  const { PREFIX: prefix = "", json } = given;
  const after = afterOf(given.after, given["after-json"]);
  const limit = given.limit === undefined ? Infinity : integerInRange("--limit", given.limit, 1, 2 ** 52);
  const options = { ...callOf(given), local: given.local, keysOnly: given.keys, limit, after };
  const { isInteractive } = terminal;
  const toJson = (entry: KvEntry) => ({
    ...entryToJson(entry),
    ...(given.keys && { value: undefined, base64: undefined }),
  });
  const lineOf = (entry: KvEntry) =>
    `${given.keys ? textField(entry.key, isInteractive) : entryLine(entry, isInteractive)}\n`;
  return withClient(terminal, given, async (client, { explained }) => {
    using progress = new Progress();
    const startedMs = performance.now();
    const pages = client.kv.pages(prefix, options);
    let page = (await explained(pages.next())).value!;
    if (page.outcome !== "value") return reportFailedRead(page, terminal);
    const isOnePage = !page.more || page.entries.length === limit;
    const total = progress.isShown && !isOnePage ? await totalOf(client, page.node, prefix, options) : undefined;
    const { resumeRevision } = page;
    // With several pages, report the resume revision: any change to a key that is already listed gets a higher one.
    const revision = isOnePage ? page.revision : resumeRevision;
    const start = `{"revision":${revision},"resume_revision":${resumeRevision},"entries":[`;
    let count = 0;
    while (true) {
      const { entries, more } = page;
      const text = json
        ? (count === 0 ? start : entries.length > 0 ? "," : "") +
          JSON.stringify(entries.map(toJson)).slice(1, -1)
        : entries.map(lineOf).join("");
      count += entries.length;
      const isLast = !more || count === limit;
      const end = json && isLast ? `],"more":${more}}\n` : "";
      if (isInteractive || isLast) progress.clear();
      if (text + end !== "" && !await terminal.write(text + end)) return EXIT.unknown;
      if (count === 0) {
        terminal.note(escapeForTerminal(nothingFound(prefix, after)));
        if (prefix.endsWith("*")) terminal.note("PREFIX is no pattern: leave out the *");
        return EXIT.no;
      }
      if (!more) return EXIT.done;
      const advice = `continue with ${afterOption(entries.at(-1)!.key)}`;
      if (isLast) {
        if (!json) terminal.note(`there are more keys: ${advice}`);
        return EXIT.done;
      }
      // On the same terminal, the bar would overwrite the unfinished line of JSON.
      if (performance.now() - startedMs > PROGRESS_AFTER_MS && !(json && isInteractive)) {
        progress.bar(count, total, counted(count, "key"));
      }
      page = (await pages.next()).value!;
      if (page.outcome === "value") continue;
      progress.clear();
      // The JSON stays unfinished, so that no program takes it for the whole list.
      terminal.note(`${failureText(page)}\nthe list is incomplete after ${counted(count, "key")}: ${advice}`);
      return EXIT.unknown;
    }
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

/** Returns at most how many keys will be listed, if that is known. Nodes do not count the keys of a prefix. */
async function totalOf(
  client: PaxosClient,
  node: string,
  prefix: string,
  { after, limit = Infinity }: KvListOptions,
): Promise<number | undefined> {
  const status = prefix === "" && after === "" ? await client.status(node, { timeoutMs: PROGRESS_AFTER_MS }) : null;
  const total = Math.min(status?.usage?.keys ?? Infinity, limit);
  return total < Infinity ? total : undefined;
}

function nothingFound(prefix: string, after: string): string {
  if (after === "") return prefix === "" ? "there are no keys" : `no key begins with ${prefix}`;
  return prefix === "" ? `there are no keys after ${after}` : `no key after ${after} begins with ${prefix}`;
}
