import { ReportedError, UsageError } from "../../system/platform/errors.ts";
import { quoted } from "../../system/platform/shell.ts";
import { newSecret } from "../../system/security/secret.ts";
import type { Token } from "../../system/security/token.ts";
import { MACHINE_PREFIX } from "../../machine/machine_keys.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import type { Draft } from "../../common/draft.ts";
import { type Given, integerInRange, parseQuota, refuseGarbled } from "../shared/arguments.ts";
import { counted } from "../../system/platform/counted.ts";
import { type Command, command, EXIT } from "../shared/command.ts";
import { escapeForTerminal } from "../../system/platform/escape.ts";
import { group } from "../shared/group.ts";
import { withProgramName } from "../shared/self.ts";
import type { Terminal } from "../shared/terminal.ts";
import { applicationWriter, editTokens } from "./files.ts";
import { ALL_TIMERS } from "../../machine/timers/timer_rows.ts";
import {
  hashOf,
  NAME_ADVICE,
  parseTokens,
  readTokensText,
  TOKEN_NAME,
  type TokenEntry,
} from "../../server/credentials/token_file.ts";

const DEFAULT_FILE = "paxos.tokens";
const FILE = { "file FILE": `the token file (default: ${DEFAULT_FILE})` } as const;
const NAMED = { parameters: ["NAME"], options: FILE } as const;
const WITH_RIGHTS = {
  parameters: ["NAME"],
  options: {
    "read PREFIX": "allow reading the keys that begin with PREFIX; can be repeated",
    "write PREFIX": "allow reading and writing them; can be repeated",
    "read-all": "allow reading every key",
    "write-all": "allow reading and writing every key",
    "max-bytes SIZE":
      "refuse its writes once the keys that it may write take SIZE, such as 10MB; `none` lifts the limit",
    "max-leases N": "refuse it more than N leases, sessions and keys with a TTL; `none` lifts the limit",
    ...FILE,
  },
  repeatable: ["read", "write"],
} as const;

const add: Command = command({
  name: "token add",
  summary: "create a token, and print it once",
  ...WITH_RIGHTS,
  options: {
    ...WITH_RIGHTS.options,
    "output DIR": "instead of printing the token, create this directory with it and the application's paxos.json",
    "url URLS": "with --output: the HTTPS addresses of the nodes, separated by commas",
    "ca-file FILE": "with --output: the certificates that the application is to trust, which are copied",
  },
  examples: { "paxos token add shop --write shop/ --read shared/ > shop.token": "a token for one application" },
}, (given, terminal) => {
  const { NAME: name, file = DEFAULT_FILE, output, url, "ca-file": caFile } = given;
  if ((output ?? url ?? caFile) !== undefined && !(output && url)) {
    throw new UsageError("an application's files need both --output DIR and --url URLS");
  }
  if (!TOKEN_NAME.test(name)) throw new UsageError(`NAME is ${JSON.stringify(name)}: ${NAME_ADVICE}`);
  const secret = newToken();
  const entry = withLimits({ name, ...rightsOf(given, terminal), sha256: [hashOf(secret)] }, given, terminal);
  let isFirst = false;
  const deliver = output ? applicationWriter(output, secret, url!, caFile) : () => printToken(secret, terminal);
  editTokens(file, (entries) => {
    isFirst = entries.length === 0;
    if (entries.every((other) => other.name !== name)) return [...entries, entry];
    throw new ReportedError(
      `${file} already has ${name}. Use \`token rotate\` for a new token, or \`token set\` for other rights.`,
    );
  }, deliver);
  const next = output ? `Give the directory ${output} to the application` : "The token cannot be shown again";
  terminal.note(`wrote ${file}: ${describe(entry)}. ${next}.`);
  if (isFirst) {
    terminal.note("it is the only token in this file; if your nodes have others, add it to their file instead");
  }
  return EXIT.done;
});

const list: Command = command({
  name: "token list",
  summary: "list the names and their rights",
  options: { json: "print one JSON object per name", ...FILE },
  examples: { "paxos token list": "also shows unfinished rotations" },
}, ({ json, file = DEFAULT_FILE }, terminal) => {
  const entries = parseTokens(readTokensText(file), file);
  for (const entry of entries) terminal.print(json ? escapeForTerminal(JSON.stringify(entry)) : describe(entry));
  if (entries.length === 0) terminal.note(`${file} has no tokens, so it admits nobody`);
  return EXIT.done;
});

const set: Command = command({
  name: "token set",
  summary: "replace the rights or the limits of a name, and keep its tokens",
  ...WITH_RIGHTS,
  examples: {
    "paxos token set shop --read shop/": "make it read-only",
    "paxos token set shop --max-bytes 10MB": "limit it, and keep its rights",
  },
}, (given, terminal) => {
  const hasRights = given.read.length + given.write.length > 0 || given["read-all"] || given["write-all"];
  const rights = hasRights || (given["max-bytes"] ?? given["max-leases"]) === undefined
    ? rightsOf(given, terminal)
    : {};
  return update(given, terminal, (entry) => withLimits({ ...entry, ...rights }, given, terminal));
});

const rotate: Command = command({
  name: "token rotate",
  summary: "print a new token for a name; the old one works until it is retired",
  ...NAMED,
  examples: { "paxos token rotate shop > shop.token.new": "the new token has the same rights and leases" },
}, (given, terminal) => {
  const secret = newToken();
  update(given, terminal, (entry) => ({ ...entry, sha256: [...entry.sha256, hashOf(secret)] }), secret);
  const next = `paxos token retire ${given.NAME}${given.file === undefined ? "" : ` --file ${quoted(given.file)}`}`;
  terminal.note(`copy it to all nodes, give the application its new token, then: ${withProgramName(next)}`);
  return EXIT.done;
});

const retire: Command = command({
  name: "token retire",
  summary: "remove the older tokens of a name, and keep the newest",
  ...NAMED,
  examples: { "paxos token retire shop": "finish a rotation" },
}, (given, terminal) =>
  update(given, terminal, (entry) => {
    if (entry.sha256.length > 1) return { ...entry, sha256: entry.sha256.slice(-1) };
    throw new ReportedError(
      `${entry.name} has no older token to retire. To revoke its only one, use \`token remove\`.`,
    );
  }));

const remove: Command = command({
  name: "token remove",
  summary: "remove a name and all its tokens",
  ...NAMED,
  examples: { "paxos token remove shop": "end its access and its watches, but keep its keys and leases" },
}, (given, terminal) => update(given, terminal, () => null));

const SUBCOMMANDS = { add, list, set, rotate, retire, remove };

export const token: Command = group({
  name: "token",
  summary: "manage tokens that limit applications to their own keys",
  help: [
    "These commands edit a local file of names, prefixes and hashes. Copy it to every node, and name it in " +
    "`paxos serve --http-tokens`. Nodes reload it automatically, and keep their tokens if it is invalid.",
  ],
  examples: add.examples!,
  subcommands: Object.fromEntries(Object.entries(SUBCOMMANDS).map(([word, it]) => [word, () => Promise.resolve(it)])),
});

/** Returns a new token. The prefix `paxos_` distinguishes it from its hash and from the cluster's secret. */
function newToken(): string {
  return `paxos_${newSecret().trim()}`;
}

function printToken(secret: string, terminal: Terminal): void {
  terminal.protectOutput?.();
  if (terminal.print(secret)) return;
  throw new ReportedError("Cannot print the new token, so it was not added. Redirect the output to a writable file.");
}

/** Replaces or removes an existing entry, and prints its new `secret`, if any. */
function update(
  { NAME: name, file = DEFAULT_FILE }: Given<typeof NAMED>,
  terminal: Terminal,
  change: (entry: TokenEntry) => TokenEntry | null,
  secret?: string,
): number {
  let after: TokenEntry | null = null;
  editTokens(file, (entries) => {
    const before = entries.find((entry) => entry.name === name);
    if (before === undefined) {
      throw new ReportedError(`There is no ${JSON.stringify(name)} in ${file}. Check \`token list\` and --file.`);
    }
    after = change(before);
    return entries.flatMap((entry) => entry === before ? after ?? [] : entry);
  }, () => secret && printToken(secret, terminal));
  terminal.note(`wrote ${file}: ${after === null ? `${name} is removed` : describe(after)}`);
  if (secret === undefined) terminal.note("copy it to all nodes: each one admits the old tokens and rights until then");
  return EXIT.done;
}

function rightsOf(given: Given<typeof WITH_RIGHTS>, terminal: Terminal): Omit<Token, "name"> {
  const prefixesOf = (right: "read" | "write"): string[] => {
    for (const prefix of given[right]) {
      if (prefix === "") {
        throw new UsageError(`--${right} is empty: name a prefix, or use --${right}-all for every key`);
      }
      refuseGarbled({ prefix });
      if (prefix.includes("*")) {
        terminal.note(`the * in ${describePrefix(prefix)} is not a wildcard: it matches only itself`);
      } else if (prefix.includes(",")) {
        terminal.note(`${describePrefix(prefix)} is one prefix; for several, repeat --${right}`);
      } else if (/[\p{L}\p{N}]$/u.test(prefix) && prefix !== ALL_TIMERS) {
        terminal.note(
          `${describePrefix(prefix)} also covers ${describePrefix(`${prefix}2/`)}; for one folder, use ${
            describePrefix(`${prefix}/`)
          }`,
        );
      }
    }
    return given[`${right}-all`] ? [""] : [...new Set(given[right])];
  };
  const read = prefixesOf("read");
  const write = prefixesOf("write");
  if (read.length + write.length > 0) return { read, write };
  throw new UsageError("the rights are missing: use --read PREFIX, --write PREFIX, --read-all or --write-all");
}

/** Changes the limits that the options name, and keeps the others. */
function withLimits(entry: TokenEntry, given: Given<typeof WITH_RIGHTS>, terminal: Terminal): TokenEntry {
  const { "max-bytes": size, "max-leases": count } = given;
  const limited: Draft<TokenEntry> = { ...entry };
  if (size === "none") delete limited.maxBytes;
  else if (size !== undefined) limited.maxBytes = parseQuota(size, "--max-bytes");
  if (count === "none") delete limited.maxLeases;
  else if (count !== undefined) limited.maxLeases = integerInRange("--max-leases", count, 0, 1_000_000);
  const commands = `${MACHINE_PREFIX}commands/`;
  const mayRunCommands = limited.write.some((prefix) => prefix.startsWith(commands) || commands.startsWith(prefix));
  if (limited.maxBytes !== undefined && mayRunCommands) {
    terminal.note(
      "--max-bytes does not limit what the commands of a state machine store: " +
        "watch that in /ui, or in the metric paxos_token_command_bytes",
    );
  }
  return limited;
}

/** Example: `shop writes "shop/" and reads "shared/"`. */
function describe({ name, read, write, maxBytes, maxLeases, sha256 }: TokenEntry): string {
  const rights = Object.entries({ writes: write, reads: read }).filter(([, prefixes]) => prefixes.length > 0)
    .map(([verb, prefixes]) => `${verb} ${prefixes.map(describePrefix).join(", ")}`);
  const bytes = maxBytes !== undefined && formatBytes(maxBytes);
  const leases = maxLeases !== undefined && counted(maxLeases, "lease");
  const limits = [bytes, leases].filter(Boolean).join(" and ");
  const count = sha256.length === 1 ? "" : ` (${sha256.length} tokens)`;
  return `${name} ${rights.join(" and ") || "has no keys"}${limits && `, up to ${limits}`}${count}`;
}

function describePrefix(prefix: string): string {
  return prefix === "" ? "every key" : escapeForTerminal(JSON.stringify(prefix));
}
