import { UsageError } from "../platform/errors.ts";
import { type Catalogue, type Command, command, EXIT } from "./shared/command.ts";
import { asTyped, ENVIRONMENT_VARIABLES } from "./shared/self.ts";

/** Help fits into a usual terminal. */
const COLUMNS = 88;
const MAX_NAME_COLUMNS = 38;

/** `paxos help`, which explains these commands. */
export function helpFor(commands: Catalogue): Command {
  return command({
    name: "help",
    summary: "explain a command",
    parameters: ["COMMAND?"],
    help: ["Without COMMAND: all commands, one line each."],
    examples: { "paxos help propose": "how to set a value, and what the outcomes mean" },
  }, async ({ COMMAND: name }, terminal) => {
    const text = name === undefined
      ? generalHelp(await commands.loadAll())
      : commandHelp(await commands.load(name) ?? refuseCommand(name, commands.names));
    terminal.print(text);
    return EXIT.done;
  });
}

/** `typed` replaces `paxos` in a text by what a reader has to type. */
export function commandHelp(command: Command, typed: (text: string) => string = asTyped): string {
  const { usage, summary, help = [], options = {}, tables = {}, examples = {} } = command;
  return [
    typed(`usage: paxos ${usage}`),
    `${summary[0]!.toUpperCase()}${summary.slice(1)}.`,
    ...help.map((paragraph) => wrap(typed(paragraph))),
    ...section("Options:", Object.entries(options).map(([option, text]) => [`--${option}`, typed(text)])),
    ...Object.entries(tables).flatMap(([title, rows]) => section(title, Object.entries(rows))),
    ...section("Examples:", Object.entries(examples).map(([line, text]) => [typed(line), typed(text)])),
  ].join("\n\n");
}

export function generalHelp(commands: readonly Command[], typed: (text: string) => string = asTyped): string {
  return [
    typed("usage: paxos <COMMAND> [ARGUMENTS]"),
    wrap(
      "Keeps a few small values on several machines. All of them have the same values, and they keep working when a minority of " +
        "the machines is down. It can also run a job or a service on exactly one of the machines.",
    ),
    ...section("Commands:", commands.map(({ name, summary }) => [name, summary])),
    ...section("Try it:", [
      [typed("paxos demo"), "run three nodes in this terminal"],
      [typed("paxos serve A"), "run one node; start B and C in two more terminals"],
      [typed("paxos propose A hello"), "set the value"],
      [typed("paxos get"), "read it"],
    ]),
    ...section("Environment:", Object.entries(ENVIRONMENT_VARIABLES)),
    wrap(typed(
      "`paxos help COMMAND` explains a command, with examples.\n" +
        "Exit codes: 0 done, 1 a definite no, 2 wrong usage or configuration, 3 the outcome is unknown.",
    )),
  ].join("\n\n");
}

/** A table with two columns. The text of a long name begins on a line of its own. */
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

/** Breaks long lines between words, but not in a command. Keeps existing breaks and indented lines. */
function wrap(text: string, indent: string = ""): string {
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

/** Returns an error for an unknown command, with a suggestion. */
export function refuseCommand(name: string, names: readonly string[]): never {
  const ranked = names.map((known) => ({ known, errors: known.startsWith(name) ? 0 : errorsIn(name, known) }));
  const { known, errors } = ranked.sort((a, b) => a.errors - b.errors)[0]!;
  const hint = errors > 2 ? "`paxos help` lists all commands" : `did you mean ${known}?`;
  throw new UsageError(`there is no command ${JSON.stringify(name)}: ${hint}`);
}

/** Returns how many characters must be inserted, removed or replaced. */
function errorsIn(typed: string, meant: string): number {
  let row = Array.from({ length: meant.length + 1 }, (_, index) => index);
  for (const [i, character] of [...typed].entries()) {
    const next = [i + 1];
    for (let j = 1; j < row.length; j++) {
      next.push(Math.min(row[j - 1]! + Number(character !== meant[j - 1]), row[j]! + 1, next[j - 1]! + 1));
    }
    row = next;
  }
  return row.at(-1)!;
}
