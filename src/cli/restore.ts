import type { PaxosClient, ProposeOutcome } from "../client/client.ts";
import { ConfigurationError, osReason } from "../platform/errors.ts";
import type { Backup } from "./backup.ts";
import { TIMEOUT, timeoutMs, withClient } from "./shared/cluster.ts";
import { type Command, command, CONFIG, EXIT } from "./shared/command.ts";
import { escapeForTerminal } from "./shared/escape.ts";

export const restore: Command = command({
  name: "restore",
  summary: "set the values of a backup",
  parameters: ["FILE"],
  options: { overwrite: "also replace values that are different in the cluster", ...TIMEOUT, ...CONFIG },
  help: [
    "Sets all values that `paxos backup` has saved in FILE. It keeps existing values, unless you add --overwrite. You can " +
    "repeat it after an interruption.",
    "Exit codes: 0 the cluster has all values of the file, 1 it has other values under some names, 3 some outcomes are unknown.",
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
      const trouble = await troubleOf(client, outcome, key, value);
      if (trouble === null) continue;
      code = Math.max(code, outcome.outcome === "unknown" ? EXIT.unknown : EXIT.no);
      const name = key === "" ? "the value without a name" : key;
      terminal.note(escapeForTerminal(`${name} was not restored: ${trouble}`));
      if (outcome.outcome === "unknown") break;
    }
    if (code === EXIT.done) terminal.print(escapeForTerminal(`the cluster has all ${all.length} values of ${file}`));
    return code;
  });
});

/** Returns why the cluster does not have the value; `null` if it does. */
async function troubleOf(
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

/** Also takes what `paxos get --all --json` has printed: the named values alone. */
function readBackup(file: string): Pick<Backup, "value" | "values"> {
  let json: unknown;
  try {
    json = JSON.parse(Deno.readTextFileSync(file));
  } catch (error) {
    if (error instanceof Deno.errors.NotCapable) throw error;
    const reason = error instanceof SyntaxError ? `it is not JSON: ${error.message}` : osReason(error);
    throw new ConfigurationError(`Cannot read the backup ${file}: ${reason}.`, { cause: error });
  }
  const saved = Object(json) as Record<string, unknown>;
  const { value, values } = isTexts(saved) ? { value: null, values: saved } : saved;
  if (isTexts(values) && (value === null || typeof value === "string")) return { value, values };
  throw new ConfigurationError(`${file} is not a backup: make one with: paxos backup ${file}`);
}

function isTexts(json: unknown): json is Record<string, string> {
  const isObject = typeof json === "object" && json !== null && !Array.isArray(json);
  return isObject && Object.values(json).every((value) => typeof value === "string");
}
