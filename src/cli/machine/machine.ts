import { UsageError } from "../../system/platform/errors.ts";
import type { Command, Loader } from "../shared/command.ts";
import { group } from "../shared/group.ts";

const subcommands: Readonly<Record<string, Loader>> = {
  show: () => import("./show.ts").then(({ show }) => show),
  items: () => import("./items.ts").then(({ items }) => items),
  ask: () => import("./calls.ts").then(({ ask }) => ask),
  do: () => import("./calls.ts").then(({ run }) => run),
  actions: () => import("./timers.ts").then(({ actions }) => actions),
  timers: () => import("./timers.ts").then(({ timers }) => timers),
  retry: () => import("./timers.ts").then(({ retry }) => retry),
  cancel: () => import("./timers.ts").then(({ cancel }) => cancel),
};

const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  "show": ["collections", "status", "list", "ls"],
  "items COLLECTION": ["scan", "keys"],
  "ask QUERY": ["query"],
  "do COMMAND": ["call", "command", "run", "propose"],
  "actions": ["failed", "failures", "jobs"],
};

const commands = group({
  name: "machine",
  summary: "see a state machine's items, call it, and retry its failed actions",
  examples: {
    "paxos machine": "its collections, calls, timers and actions",
    "paxos machine actions": "which actions wait or have failed, and why",
  },
  help: [
    "These commands ask the running cluster, and do not need the machine's code. Without a command, it runs `show`.",
    "Exit codes: 0 done, 1 nothing was found or the call was refused, 3 the outcome is unknown.",
  ],
  subcommands,
}, SYNONYMS);

export const machine: Command = {
  ...commands,
  usage: "machine [COMMAND] [ARGUMENTS]",
  async run(args, terminal) {
    if (args.length > 0 && !args[0]!.startsWith("-")) return await commands.run(args, terminal);
    const word = args.find((arg) => Object.hasOwn(subcommands, arg));
    if (word !== undefined) throw new UsageError(`write the options after \`machine ${word}\``);
    return await (await subcommands.show!()).run(args, terminal);
  },
};
