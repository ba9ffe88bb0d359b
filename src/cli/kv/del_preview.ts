// `kv del --dry-run`.
import type { KeyConditions, KvEntry } from "../../client/client.ts";
import type { Given } from "../shared/arguments.ts";
import { callOf, withClient } from "../shared/cluster.ts";
import { EXIT, type NODE } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { textField } from "../shared/listing.ts";
import { reportFailedRead } from "../shared/requests.ts";
import type { Terminal } from "../shared/terminal.ts";
import type { COMMON } from "./shared.ts";

interface Target {
  readonly key: string;
  readonly isPrefix: boolean;
  readonly conditions: KeyConditions;
}

/** Prints the keys that match. Like the deletion, it exits with 1 if there are none. */
export function previewDeletion(
  { key, isPrefix, conditions: { ifValue, ifRevision } }: Target,
  given: Given<{ options: typeof COMMON & typeof NODE }>,
  terminal: Terminal,
): Promise<number> {
  const options = { ...callOf(given), keysOnly: isPrefix, timesEachRequest: true };
  const matches = ({ text, revision }: KvEntry): boolean =>
    text === (ifValue ?? text) && revision === (ifRevision ?? revision);
  return withClient(terminal, given, async ({ kv }) => {
    const found = await (isPrefix ? kv.list(key, options) : kv.get(key, options));
    if (found.outcome !== "value") return reportFailedRead(found, terminal);
    const keys = found.entries.filter(matches).map(({ key }) => key);
    if (keys.length < found.entries.length) terminal.note("the key exists, but does not meet the condition");
    const lines = given.json ? [JSON.stringify({ dry_run: true, deleted: keys, deleted_count: keys.length })] : [
      ...keys.map((key) => `would delete ${textField(key || null, terminal.isInteractive, "the unnamed value")}`),
      `dry run: would delete ${counted(keys.length, "key")}`,
    ];
    if (!lines.every((line) => terminal.print(line))) return EXIT.unknown;
    return keys.length > 0 ? EXIT.done : EXIT.no;
  }, { taskTimeoutMs: options.timeoutMs });
}
