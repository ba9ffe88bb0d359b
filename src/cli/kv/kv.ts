import { UsageError } from "../../platform/errors.ts";
import type { Command } from "../shared/command.ts";
import { kvCommandFor } from "../shared/hints.ts";
import { list } from "./list.ts";
import { get } from "./reads.ts";
import { watch } from "./watch.ts";
import { del, put, txn } from "./writes.ts";

const subcommands = { put, get, del, list, watch, txn };

export const kv: Command = {
  name: "kv",
  summary: "store keys, with prefixes, transactions and expiry",
  usage: "kv <COMMAND> [ARGUMENTS]",
  examples: { "paxos kv put flags/dark on": "set a key" },
  help: ["Any node may answer. All members must support protocol version 3. `paxos help kv put` explains a command."],
  tables: {
    "Commands:": Object.fromEntries(Object.entries(subcommands).map(([name, { summary }]) => [name, summary])),
  },
  subcommands,
  run([word]) {
    const meant = kvCommandFor(word ?? "");
    if (meant !== undefined) throw new UsageError(`there is no command "kv ${word}": did you mean ${meant}?`);
    throw new UsageError(`kv must be followed by one of: ${Object.keys(subcommands).join(", ")}`);
  },
};
