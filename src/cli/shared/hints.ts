// Points users who bring habits from other key-value stores to the right command.
import type { PaxosClient } from "../../client/client.ts";
import { ConfigurationError, detailOf, ignoreErrors } from "../../system/platform/errors.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { quoted, withProgramName } from "./self.ts";
import type { Terminal } from "./terminal.ts";
import { BRIEF_STATUS } from "../../protocol/requests.ts";

/** The words that other tools use for each command of a group, by its usage. */
export type Synonyms = Readonly<Record<string, readonly string[]>>;

export const KV_SYNONYMS: Synonyms = {
  "put KEY VALUE": ["put", "set", "write"],
  "get KEY": ["read", "cat"],
  "del KEY": ["del", "delete", "rm", "unset"],
  "list [PREFIX]": ["list", "ls", "keys"],
  txn: ["txn", "transaction"],
  "import FILE": ["import", "load"],
  "export [PREFIX]": ["export", "dump"],
  "history KEY": ["history", "versions"],
  "rollback KEY REVISION": ["rollback", "revert", "undo", "undelete"],
};

/** Suggests the command of a group that does what this word does elsewhere. */
export function suggestSynonym(word: string, group: string, synonyms: Synonyms): string | undefined {
  const usage = Object.keys(synonyms).find((usage) => synonyms[usage]!.includes(word));
  return usage && `did you mean \`paxos ${group} ${usage}\`?`;
}

/** Returns an error handler for a command whose NODE may really be a key, unless `key` was given too. */
export function hintKey(verb: string, node: string | undefined, key: string | undefined): (error: unknown) => never {
  return (error) => {
    const detail = detailOf(error);
    if (detail?.code !== "unknown_node" || detail.isMiscased || key !== undefined) throw error;
    const line = `paxos kv ${verb} ${asArgument(node ?? "")}${verb === "put" ? " VALUE" : ""}`;
    throw new ConfigurationError(`${detail.statement} If it is a key: ${line}`);
  };
}

/** Says that a key such as `flags/` or `flags/*` matches only itself. */
export function hintPrefix(verb: string, key: string | undefined, terminal: Terminal): void {
  const prefix = /^(.*\/)\*?$|^(.+)\*$/s.exec(key ?? "")?.slice(1).join("");
  if (prefix === undefined) return;
  const words = [asArgument(prefix), ...verb === "list" ? [] : ["--prefix"]];
  const line = `paxos kv ${verb} ${(prefix.startsWith("-") ? words.reverse() : words).join(" ")}`;
  terminal.note(
    escapeForTerminal(withProgramName(`${key} names one key. For all keys that begin with ${prefix}: ${line}`)),
  );
}

/** Notes the text if the node runs a state machine, whose users may take an ordinary key for one of its calls. */
export async function hintIfMachine(
  client: PaxosClient,
  node: string,
  text: string | (() => Promise<string | null>),
  terminal: Terminal,
): Promise<void> {
  const status = await client.status(node, { ...BRIEF_STATUS, timeoutMs: 1000 }).catch(() => null);
  if (!status?.machine) return;
  const note = typeof text === "string" ? text : await text().catch(() => null);
  if (note !== null) terminal.note(escapeForTerminal(withProgramName(note)));
}

/** Says that `@FILE` is stored as text, because Consul and curl read the file. */
export function hintFile(value: string, terminal: Terminal): void {
  const path = value.slice(1);
  if (!value.startsWith("@") || !isFile(path)) return;
  const advice = `For its contents, replace VALUE with: - < ${quoted(path)}`;
  terminal.note(escapeForTerminal(`the value is the text ${value}, not the file ${path}. ${advice}`));
}

export function isFile(path: string): boolean {
  // A hint is not worth a permission prompt.
  const mayRead = () => Deno.permissions.querySync({ name: "read", path }).state === "granted";
  return ignoreErrors(() => mayRead() && Deno.statSync(path).isFile) ?? false;
}

/** Formats a parameter for a suggested command. Options must come before it. */
function asArgument(text: string): string {
  return `${text.startsWith("-") ? "-- " : ""}${quoted(text)}`;
}
