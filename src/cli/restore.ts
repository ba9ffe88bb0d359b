import type { PaxosClient, ProposeOutcome } from "../client/client.ts";
import { readBackup } from "./backup_file.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { escapeForTerminal } from "./shared/escape.ts";

export const restore: Command = command({
  name: "restore",
  summary: "load values from a backup",
  parameters: ["FILE"],
  options: { overwrite: "also replace values that are different in the cluster", ...TIMEOUT, ...CONFIG },
  help: [
    "Sets all values that `paxos backup` has saved in FILE. It keeps existing values, unless you add --overwrite. You can " +
    "repeat it after an interruption.",
    "Exit codes: 0 all values were restored, 1 some keys have different values, 3 some outcomes are unknown.",
  ],
  examples: { "paxos restore values.json": "into a new cluster" },
}, async ({ FILE: file, overwrite, config, timeout }, terminal) => {
  const { value, values } = readBackup(file);
  const all: [key: string, value: string][] = [
    ...value === null ? [] : [["", value] as [string, string]],
    ...Object.entries(values),
  ];
  const waitMs = timeoutMs(timeout);
  return await withClient(terminal, config, async (client) => {
    let code: number = EXIT.done;
    for (const [key, value] of all) {
      const options = { key, timeoutMs: waitMs, ...(!overwrite && { expect: null }) };
      const outcome = await client.propose(value, options);
      const problem = await failureReason(client, outcome, key, value);
      if (problem === null) continue;
      code = Math.max(code, outcome.outcome === "unknown" ? EXIT.unknown : EXIT.no);
      const name = key === "" ? "the unnamed value" : key;
      terminal.note(escapeForTerminal(`${name} was not restored: ${problem}`));
      if (outcome.outcome === "unknown") break;
    }
    if (code === EXIT.done) terminal.print(escapeForTerminal(`the cluster has all ${all.length} values of ${file}`));
    return code;
  });
});

/** Returns why the key was not restored, or `null` if it has the value from the backup. */
async function failureReason(
  client: PaxosClient,
  outcome: ProposeOutcome,
  key: string,
  value: string,
): Promise<string | null> {
  if (outcome.outcome === "chosen") return null;
  if (outcome.outcome === "not_chosen" && outcome.cause === "condition") {
    const found = await client.get({ key });
    if (found.outcome === "value" && found.value === value) return null;
    return "the cluster has another value: to replace it, add --overwrite";
  }
  return outcome.reason;
}
