import { UsageError } from "../system/platform/errors.ts";
import { didYouMean } from "../system/platform/spelling.ts";
import {
  type Command,
  command,
  type CommandRegistry,
  EXIT,
  type ListedCommand,
  loadSubcommands,
  select,
  VERBS,
} from "./shared/command.ts";
import { KV_SYNONYMS, suggestSynonym } from "./shared/hints.ts";
import { ENVIRONMENT_VARIABLES, withProgramName } from "./shared/self.ts";
import { optionsOf } from "./shared/arguments.ts";

const COLUMNS = 88;
const MAX_NAME_COLUMNS = 38;

const INTRODUCTION = "usage: paxos <COMMAND> [ARGUMENTS]\n\n" + wrap(
  "Replicates a small key-value store or your own state machine across several hosts with Multi-Paxos, and stays " +
    "available while a majority of them is up. It can also elect a host to run a job or a service, with failover.",
);

/** These need no configuration, and work in this order. */
const FIRST_STEPS: Readonly<Record<string, string>> = {
  "paxos serve A": "run a node, which prints its messages",
  "paxos serve B": "in a second terminal",
  "paxos serve C": "in a third",
  "paxos propose A hello": "in a fourth, have the nodes choose a value",
  "paxos get": "read it",
  "paxos status": "see which nodes are up",
  "paxos lab": "learn Paxos in the browser",
  "paxos exercise": "write Multi-Paxos yourself",
};

const CLUSTER_VARIABLES: Readonly<Record<string, string>> = {
  PAXOS_NODES:
    "without a file, the cluster, as in A=host1,B=host2; with PAXOS_CLUSTER, PAXOS_SECRET and other settings",
  PAXOS_URLS:
    "without a file, HTTPS addresses for an application; with PAXOS_TOKEN or PAXOS_TOKEN_FILE, and PAXOS_CA_FILE",
};

export function helpFor(commands: CommandRegistry): Command {
  return command({
    name: "help",
    summary: "show help for a command",
    parameters: ["COMMAND?", "SUBCOMMAND?"],
    help: ["Without COMMAND, lists all commands."],
    examples: { "paxos help propose": "how to set a value, and what the outcomes mean" },
  }, async ({ COMMAND: name, SUBCOMMAND: word = "" }, terminal) => {
    if (name === undefined) terminal.print(generalHelp(await commands.loadAll()));
    else {
      const [selected] = await select(await commands.load(name) ?? refuseCommand(name, commands.names), [word]);
      terminal.print(await commandHelp(selected));
    }
    return EXIT.done;
  });
}

/** `typed` replaces `paxos` with the command that starts this installation. */
export async function commandHelp(
  command: Command,
  typed: (text: string) => string = withProgramName,
): Promise<string> {
  const { usage, summary, help = [], tables = {}, examples = {} } = command;
  const others = (word: string): string => word in VERBS ? ` (also: ${VERBS[word]!.join(", ")})` : "";
  return [
    typed(`usage: paxos ${usage}`),
    `${summary[0]!.toUpperCase()}${summary.slice(1)}.`,
    ...help.map((paragraph) => wrap(typed(paragraph))),
    ...section("Options:", Object.entries(optionsOf(command)).map(([option, text]) => [`--${option}`, typed(text)])),
    ...section(
      "Commands:",
      (await loadSubcommands(command)).map(([word, { summary }]) => [word, summary + others(word)]),
    ),
    ...Object.entries(tables).flatMap(([title, rows]) => section(title, Object.entries(rows))),
    ...exampleSection("Examples:", examples, typed),
  ].join("\n\n");
}

/** What `paxos` prints without arguments: only what a newcomer needs. */
export function shortHelp(): string {
  const rest = withProgramName("`paxos help` lists all commands, and `paxos help COMMAND` explains one.");
  return [withProgramName(INTRODUCTION), ...exampleSection("Try it:", FIRST_STEPS, withProgramName), rest].join("\n\n");
}

export function generalHelp(
  commands: readonly ListedCommand[],
  typed: (text: string) => string = withProgramName,
): string {
  const width = Math.max(...commands.map(({ name }) => name.length));
  return [
    typed(INTRODUCTION),
    ...[...Map.groupBy(commands, ({ group }) => group)].flatMap(([group, members]) =>
      section(`${group}:`, members.map(({ name, summary }) => [name.padEnd(width), summary]))
    ),
    ...exampleSection("Try it:", {
      ...FIRST_STEPS,
      "paxos demo": "or run three nodes in this terminal",
      "paxos serve --dev": "or run a one-node cluster to develop against",
      "paxos kv put color red": "set a key",
      "paxos kv get color": "read it",
    }, typed),
    ...section("Environment:", Object.entries({ ...CLUSTER_VARIABLES, ...ENVIRONMENT_VARIABLES })),
    wrap(typed(
      "`paxos help COMMAND` explains a command, with examples. Options may come before or after its arguments. " +
        "A TIME is in seconds, or has one of the units ms, s, m, h and d.\n" +
        "The manual starts at src/docs/README.md, in the repository and in the npm package.\n" +
        "Exit codes: 0 success, 1 definite failure, 2 invalid usage or configuration, 3 unknown outcome.",
    )),
  ].join("\n\n");
}

function exampleSection(
  title: string,
  examples: Readonly<Record<string, string>>,
  typed: typeof withProgramName,
): string[] {
  return section(title, Object.entries(examples).map(([line, text]) => [typed(line), typed(text)]));
}

/** Formats a two-column table. A long name gets a line of its own. */
function section(title: string, rows: readonly (readonly [string, string])[]): string[] {
  if (rows.length === 0) return [];
  const fitting = rows.map(([name]) => name.length).filter((length) => length <= MAX_NAME_COLUMNS);
  const indent = " ".repeat(Math.max(...fitting, 4) + 4);
  const lines = rows.map(([name, text]) => {
    const wrapped = wrap(text, indent);
    const head = `  ${name}`;
    return name.length <= MAX_NAME_COLUMNS ? head + wrapped.slice(head.length) : `${head}\n${wrapped}`;
  });
  return [[title, ...lines].join("\n")];
}

/** Wraps at word boundaries outside backticks. Keeps existing line breaks and indented lines. */
export function wrap(text: string, indent: string = ""): string {
  const lines = text.split("\n").flatMap((line) => {
    if (line.startsWith(" ")) return [line];
    const [first = "", ...words] = line.match(/(?:`[^`]*`|\S)+/g) ?? [];
    const broken = [first];
    for (const word of words) {
      const longer = `${broken.at(-1)} ${word}`;
      if (indent.length + longer.length <= COLUMNS) broken[broken.length - 1] = longer;
      else broken.push(word);
    }
    return broken;
  });
  return lines.map((line) => indent + line).join("\n");
}

/** Throws a `UsageError` for an unknown command, suggesting the closest name. */
export function refuseCommand(name: string, names: readonly string[]): never {
  const known = name.startsWith("-") ? ["--help", "--version"] : names;
  const hint = suggestSynonym(name, "kv", KV_SYNONYMS) ?? didYouMean(name, known);
  if (hint === undefined && /^--\w/.test(name)) {
    throw new UsageError(`the command must come first: write ${JSON.stringify(name)} after it`);
  }
  throw new UsageError(`there is no command ${JSON.stringify(name)}: ${hint ?? "`paxos help` lists all commands"}`);
}
