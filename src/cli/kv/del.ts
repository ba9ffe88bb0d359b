import type { KvClient, KvWriteOutcome } from "../../client/client.ts";
import { deleteInBatches } from "../../client/kv/prefix_deletion.ts";
import { UsageError } from "../../system/platform/errors.ts";
import type { Call } from "../shared/cluster.ts";
import { type Command, command, NODE, QUIET } from "../shared/command.ts";
import { counted } from "../../system/platform/counted.ts";
import { hintPrefix } from "../shared/hints.ts";
import { Progress } from "../shared/progress.ts";
import type { Terminal } from "../shared/terminal.ts";
import { checkKey, COMMON } from "./shared.ts";
import { type Chosen, CONDITIONS, conditionsOf, deletedText, type Send, write } from "./writes.ts";

export const del: Command = command({
  name: "kv del",
  summary: "delete a key, or all keys with a prefix",
  parameters: ["KEY?"],
  options: {
    prefix: "delete all keys that begin with KEY",
    all: "instead of KEY: delete every key, and the unnamed value",
    repair: "delete an item of a state machine, under _machine/; its indexes follow",
    ...CONDITIONS,
    "dry-run": "list the keys that it would delete, and delete nothing",
    ...NODE,
    ...QUIET,
    ...COMMON,
    "timeout TIME": "how long to wait (default: 5s); with --prefix, later requests may take 2 to 12 times as long",
  },
  help: [
    "With --prefix or --all, the number of deleted keys goes to standard error; --json has it as `deleted_count`.",
    "Exits with code 1 if there is nothing to delete. A prefix is deleted atomically, unless it has too many keys " +
    "for one update. In that case they are deleted in batches, each with its own timeout.",
  ],
  examples: { "paxos kv del flags/ --prefix": "delete all flags" },
}, async (given, terminal) => {
  if (given.all && given.KEY !== undefined) throw new UsageError("use only one of KEY and --all");
  if (!given.all && given.KEY === undefined) throw new UsageError("KEY is missing");
  const key = given.KEY === undefined ? "" : checkKey(given.KEY);
  if (given.repair) {
    const { repairOf } = await import("./repair.ts");
    return await write(given, terminal, repairOf(key, given, terminal)(null));
  }
  const conditions = conditionsOf(given);
  const isPrefix = given.prefix || given.all;
  if (isPrefix && Object.keys(conditions).length > 0) {
    throw new UsageError(`${given.all ? "--all" : "--prefix"} allows no condition`);
  }
  if (given["dry-run"]) {
    const { previewDeletion } = await import("./del_preview.ts");
    return await previewDeletion({ key, isPrefix, conditions }, given, terminal);
  }
  const send: Send = async (client, call) => {
    const { kv } = client;
    if (isPrefix) return await deletePrefix(kv, key, call, terminal);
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
  terminal: Terminal,
): Promise<KvWriteOutcome> {
  const found = await kv.list(prefix, { keysOnly: true, limit: 1, ...call });
  if (found.outcome !== "value") {
    return { outcome: found.outcome === "refused" ? "not_chosen" : "unknown", reason: found.reason, node: null };
  }
  if (found.entries.length === 0) {
    const reason = prefix === "" ? "there are no keys" : `no key begins with ${prefix}`;
    return { outcome: "not_chosen", reason, node: found.node };
  }
  using progress = new Progress();
  let isBatched = false;
  return await deleteInBatches(kv, prefix, call, (deleted) => {
    if (!isBatched) terminal.note("too many keys for one update: deleting them in batches, which is not atomic");
    isBatched = true;
    progress.show(`deleted ${counted(deleted, "key")}`);
  });
}
