import type { PaxosClient, ProposeOutcome } from "../client/client.ts";
import { MAX_STATE_BYTES } from "../state/limits.ts";
import { storedBytes } from "../state/sizes.ts";
import { itemsOf, parseBackup } from "./backup_file.ts";
import { advancePastBackup } from "./shared/advance.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { escapeForTerminal } from "./shared/escape.ts";
import { readFileOrInput, WRITE_EXIT } from "./shared/requests.ts";
import { type Contents, type Item, readContents } from "./store_contents.ts";

const CONFLICT = "the cluster has another value: to replace it, add --overwrite";

/** How often to start again because another client has just created one of the keys. */
const MAX_ATTEMPTS = 5;

export const restore: Command = command({
  name: "restore",
  summary: "load values from a backup",
  parameters: ["FILE"],
  options: { overwrite: "also replace values that are different in the cluster", ...TIMEOUT, ...CONFIG },
  help: [
    "Sets all values that `paxos backup` has saved in FILE (`-` for standard input), or those of a flat JSON object, in one " +
    "transaction. It keeps existing values, unless you add --overwrite. You can repeat it after an interruption.",
    "Exit codes: 0 all values were restored, 1 some keys have different values or the store is too full, 3 some outcomes are unknown.",
  ],
  examples: { "paxos restore values.json": "into a new cluster" },
}, async ({ FILE: file, overwrite, config, timeout }, terminal) => {
  const options = { timeoutMs: timeoutMs(timeout) };
  const [text, source] = await readFileOrInput(terminal, file, "the backup", "Name a file that `paxos backup` wrote");
  const backup = parseBackup(text, source, (warning) => terminal.note(escapeForTerminal(warning)));
  const items = itemsOf(backup);
  let code: number = EXIT.done;
  const fail = (key: string | null, reason: string, exitCode: number = EXIT.no): number => {
    const subject = key === null ? "the backup" : key === "" ? "the unnamed value" : key;
    const verb = key === null && exitCode === EXIT.unknown ? "may not have been" : "was not";
    terminal.note(escapeForTerminal(`${subject} ${verb} restored: ${reason}`));
    return code = Math.max(code, exitCode);
  };
  return await withClient(terminal, config, async (client) => {
    for (let attempt = 1;; attempt++) {
      const found = await readContents(client, options);
      if ("outcome" in found && found.outcome === "unknown") return fail(null, found.reason, EXIT.unknown);
      if ("outcome" in found && found.cause !== "refused") return fail(null, found.reason);
      // A custom state machine may accept writes although it cannot list its keys.
      const current = "outcome" in found ? { items: [], hasTransactions: false } : found;
      const { writes, conflicts, problem } = plan(items, current, overwrite);
      if (problem !== null) return fail(null, problem);
      if (attempt === 1) {
        await advancePastBackup(
          client,
          { instance: backup.instance, clusterId: backup.cluster_id },
          terminal,
          options.timeoutMs,
        );
      }
      if (current.hasTransactions && writes.length > 0) {
        const steps = writes.map((item) => ({ op: "set", ...item, ...(!overwrite && { ifExists: false }) } as const));
        const outcome = await client.kv.txn(steps, options);
        if (outcome.outcome === "not_chosen" && outcome.cause === "condition" && attempt < MAX_ATTEMPTS) continue;
        if (outcome.outcome !== "chosen") return fail(null, outcome.reason, WRITE_EXIT[outcome.outcome]);
      }
      for (const { key } of conflicts) fail(key, CONFLICT);
      for (const { key, value } of current.hasTransactions ? [] : writes) {
        const outcome = await client.propose(value, { key, ...options, ...(!overwrite && { expect: null }) });
        const reason = await failureReason(client, outcome, key, value);
        if (reason !== null && fail(key, reason, WRITE_EXIT[outcome.outcome]) === EXIT.unknown) break;
      }
      if (code === EXIT.done) {
        terminal.print(
          escapeForTerminal(
            `the cluster has ${items.length === 1 ? "the value" : `all ${items.length} values`} of ${source}`,
          ),
        );
      }
      return code;
    }
  });
});

/** Decides which items to write, and whether the cluster can take them. */
function plan(
  items: readonly Item[],
  current: Pick<Contents, "items" | "hasTransactions">,
  overwrite: boolean,
): { readonly writes: readonly Item[]; readonly conflicts: readonly Item[]; readonly problem: string | null } {
  const existing = new Map(current.items.map((item) => [item.key, item]));
  const writes = items.filter(({ key }) => overwrite || !existing.has(key));
  const conflicts = overwrite ? [] : items.filter(({ key, value, binary, flags }) => {
    const old = existing.get(key);
    return old !== undefined && (old.value !== value || old.binary !== binary || old.flags !== flags);
  });
  const size = (all: Iterable<Item>) =>
    [...all].reduce((sum, item) => sum + storedBytes(item.key, item.value, item), 0);
  const before = size(existing.values());
  for (const item of writes) existing.set(item.key, item);
  const after = size(existing.values());
  const problem = after > Math.max(MAX_STATE_BYTES, before)
    ? `the store would hold ${after} bytes, and ${MAX_STATE_BYTES} is the limit: remove keys from the file or the cluster`
    : !current.hasTransactions && writes.some(({ binary, flags }) => binary || flags)
    ? "it has binary values or flags, which need protocol version 3: see paxos status"
    : null;
  return { writes, conflicts, problem };
}

/** Returns why a single write did not restore the key, or `null` if it has the value from the backup. */
async function failureReason(
  client: PaxosClient,
  outcome: ProposeOutcome,
  key: string,
  value: string,
): Promise<string | null> {
  if (outcome.outcome === "chosen") return null;
  if (outcome.outcome !== "not_chosen" || outcome.cause !== "condition") return outcome.reason;
  const found = await client.get({ key });
  return found.outcome === "value" && found.value === value ? null : CONFLICT;
}
