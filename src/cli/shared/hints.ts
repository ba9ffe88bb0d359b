// Points users who bring habits from other key-value stores to the right command.
import { ConfigurationError } from "../../platform/errors.ts";
import { escapeForTerminal } from "./escape.ts";
import { asTyped, quoted } from "./self.ts";
import type { Terminal } from "./terminal.ts";

/** The words that other tools use for each `paxos kv` command. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  "put KEY VALUE": ["put", "set", "write"],
  "get KEY": ["read", "cat"],
  "del KEY": ["del", "delete", "rm", "unset"],
  "list [PREFIX]": ["list", "ls", "keys"],
  txn: ["txn", "transaction"],
};

/** Returns the `paxos kv` command that does what this word does elsewhere. */
export function kvCommandFor(word: string): string | undefined {
  const usage = Object.keys(SYNONYMS).find((usage) => SYNONYMS[usage]!.includes(word));
  return usage && `paxos kv ${usage}`;
}

/** Returns an error handler for a command whose NODE may really be a key. */
export function hintKey(verb: string, node: string | undefined): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof ConfigurationError) || !error.message.startsWith("There is no node")) throw error;
    const line = `paxos kv ${verb} ${quoted(node ?? "")}${verb === "put" ? " VALUE" : ""}`;
    throw new ConfigurationError(`${error.message.replace(/ To use a key.*/, "")} If it is a key: ${line}`);
  };
}

/** Says that a key such as `flags/` or `flags/*` matches only itself. */
export function hintPrefix(verb: string, key: string | undefined, terminal: Terminal): void {
  const prefix = /^(.*\/)\*?$|^(.+)\*$/s.exec(key ?? "")?.slice(1).join("");
  if (prefix === undefined) return;
  const line = `paxos kv ${verb} ${quoted(prefix)}${verb === "list" ? "" : " --prefix"}`;
  terminal.note(escapeForTerminal(asTyped(`${key} names one key. For all keys that begin with ${prefix}: ${line}`)));
}
