import type { KeyConditions, KvClient, KvEntry, KvWriteOutcome } from "../../client/client.ts";
import { deleteAtomically, deleteInBatches } from "../../client/kv/prefix_deletion.ts";
import { counted } from "../../system/platform/counted.ts";
import { UsageError } from "../../system/platform/errors.ts";
import type { Given } from "../shared/arguments.ts";
import { type Call, callOf, reportFailedRead, withClient } from "../shared/cluster.ts";
import { type Command, command, EXIT, NODE, QUIET } from "../shared/command.ts";
import { hintPrefix } from "../shared/hints.ts";
import { textField } from "../shared/listing.ts";
import { Progress } from "../shared/progress.ts";
import type { Terminal } from "../shared/terminal.ts";
import { checkKey, COMMON } from "./shared.ts";
import { type Chosen, CONDITIONS, conditionsOf, deletedText, failedBeforeWrite, type Send, write } from "./writes.ts";

export const del: Command = command({
  name: "kv del",
  summary: "delete a key, or all keys with a prefix",
  parameters: ["KEY?"],
  options: {
    prefix: "delete all keys that begin with KEY",
    all: "instead of KEY: delete every key, and the unnamed value",
    batches: "if there are too many keys for one update, delete them in several, which is not atomic",
    repair: "delete an item of a state machine, under _machine/; its indexes follow",
    ...CONDITIONS,
    "dry-run": "list the keys that it would delete, and delete nothing",
    ...NODE,
    ...QUIET,
    ...COMMON,
    "timeout TIME": "how long to wait (default: 5s); with --batches, later requests may take 2 to 12 times as long",
  },
  help: [
    "With --prefix or --all, the number of deleted keys goes to standard error; --json has it as `deleted_count`.",
    "A prefix is deleted atomically. Exits with code 1 if there is nothing to delete, or too much for one update.",
  ],
  examples: { "paxos kv del flags/ --prefix": "delete all flags" },
}, async (given, terminal) => {
  if (given.all && given.KEY !== undefined) throw new UsageError("use only one of KEY and --all");
  if (!given.all && given.KEY === undefined) throw new UsageError("KEY is missing");
  const key = given.KEY === undefined ? "" : checkKey(given.KEY);
  const isPrefix = given.prefix || given.all;
  if (given.batches && !isPrefix) throw new UsageError("--batches needs --prefix or --all");
  if (given.repair) {
    const { repairOf } = await import("./repair.ts");
    return await write(given, terminal, repairOf(key, given, terminal)(null));
  }
  const conditions = conditionsOf(given);
  if (isPrefix && Object.keys(conditions).length > 0) {
    throw new UsageError(`${given.all ? "--all" : "--prefix"} allows no condition`);
  }
  if (given["dry-run"]) {
    return await previewDeletion({ key, isPrefix, conditions }, given, terminal);
  }
  const send: Send = async (client, call) => {
    const { kv } = client;
    if (isPrefix) return await deletePrefix(kv, key, call, given.batches);
    const outcome = await kv.delete(key, { ...conditions, ifExists: true, ...call });
    if (outcome.outcome !== "not_chosen" || outcome.failure !== "missing") return outcome;
    hintPrefix("del", key, terminal);
    return { ...outcome, reason: `there is no key ${key}` };
  };
  const report = (outcome: Chosen) => isPrefix && !given.quiet ? terminal.note(deletedText(outcome)) : undefined;
  return write(given, terminal, send, report, isPrefix);
});

async function deletePrefix(
  kv: KvClient,
  prefix: string,
  call: Call,
  mayBatch: boolean,
): Promise<KvWriteOutcome> {
  const found = await kv.list(prefix, { keysOnly: true, limit: 1, ...call });
  if (found.outcome !== "value") return failedBeforeWrite(found);
  if (found.entries.length === 0) {
    const reason = prefix === "" ? "there are no keys" : `no key begins with ${prefix}`;
    return { outcome: "not_chosen", reason, node: found.node };
  }
  using progress = new Progress();
  if (mayBatch) {
    return await deleteInBatches(kv, prefix, call, (count) => progress.show(`deleted ${counted(count, "key")}`));
  }
  const outcome = await deleteAtomically(kv, prefix, call);
  const isTooLarge = outcome.outcome === "not_chosen" && outcome.cause === "too_large";
  return isTooLarge ? { ...outcome, reason: `${outcome.reason}, or add --batches` } : outcome;
}

interface Target {
  readonly key: string;
  readonly isPrefix: boolean;
  readonly conditions: KeyConditions;
}

/** Prints the keys that match. Like the deletion, it exits with 1 if there are none. */
function previewDeletion(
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
