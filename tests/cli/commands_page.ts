// Generates src/docs/reference/commands.md from `paxos help`. Run with `deno task generate commands`.
// The help of each command is complete in itself. The page prints what they share once, and leaves out examples,
// aliases, and what another page or the command's own output covers.
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp, generalHelp, wrap } from "../../src/cli/help.ts";
import { optionsOf } from "../../src/cli/shared/arguments.ts";
import { type Command, type ListedCommand, loadSubcommands } from "../../src/cli/shared/command.ts";
import { COVERED } from "./commands_covered.ts";

export const COMMANDS_PAGE: URL = new URL("../../src/docs/reference/commands.md", import.meta.url);

/** An option is common if at least this many commands describe it in the same words. */
const MIN_COMMON_USES = 8;

/** An option with its description, which may continue on further lines. */
const OPTION_ROW = /\n {2}--(\S+(?: \S+)?) {2,}.*(?:\n {4}.*)*/g;

type Option = readonly [syntax: string, description: string];

/** Maps each option or paragraph that has been printed to the words that refer to its section. */
type Printed = Map<string, string>;

export async function commandsPage(): Promise<string> {
  const parents = await COMMANDS.loadAll();
  const commands: Command[] = [];
  for (const parent of parents) commands.push(parent, ...(await loadSubcommands(parent)).map(([, command]) => command));
  const common = commonOptions(commands);
  const commonKeys = new Set(common.map(keyOf));
  const printed: Printed = new Map();
  const sections: string[] = [];
  for (const command of commands) sections.push(await commandSection(command, commonKeys, printed));
  return [
    "# Commands",
    "`deno task generate commands` generates this page from `paxos help`, which also has examples, aliases and details.",
    contents(parents),
    "[Configuration](configuration.md) describes `paxos.json` and the variables `PAXOS_*`.",
    block(generalNotes(generalHelp([], asWritten))),
    "## Common options",
    "Most commands that talk to a cluster take these options. `paxos help COMMAND` lists the ones that apply.\n" +
    "[JSON output](json.md) describes the fields of `--json`. [Large values](client.md#timeouts-and-large-values) and\n" +
    "[commands with many requests](backups.md#timeouts) get more time.",
    block(common.map(([syntax, description]) => `--${syntax}\n${wrap(description, "    ")}`).join("\n")),
    ...sections,
  ].join("\n\n") + "\n";
}

/** Returns the end of the general help. The README and configuration.md have the rest. */
function generalNotes(help: string): string {
  const [environment, notes] = help.slice(help.indexOf("Environment:")).split("\n\n");
  const lines = notes!.replace(/\n(?!Exit codes)/g, " ");
  return [
    environment!.replace(/\n {2}PAXOS_.*(?:\n {4}.*)*/g, ""),
    wrap(without([lines], ["The manual starts"], "paxos")[0]!),
  ].join("\n\n");
}

function contents(commands: readonly ListedCommand[]): string {
  return [...Map.groupBy(commands, ({ group }) => group)]
    .map(([group, members]) => listItem(group, members.map(({ name }) => linkTo(name))))
    .join("\n");
}

/** Of several descriptions of one option, only the most frequent can be common, so that its name is unambiguous. */
function commonOptions(commands: readonly Command[]): Option[] {
  const all = commands.flatMap(({ options = {} }) => Object.entries(options));
  const frequent = [...Map.groupBy(all, keyOf).values()]
    .filter((uses) => uses.length >= MIN_COMMON_USES)
    .sort((a, b) => b.length - a.length)
    .map(([option]) => option!);
  return [...Map.groupBy(frequent, ([syntax]) => nameOf(syntax)).values()].map(([option]) => option!);
}

async function commandSection(command: Command, commonKeys: ReadonlySet<string>, printed: Printed): Promise<string> {
  const here = `As in ${linkTo(command.name)}`;
  const references = new Map<string, string[]>();
  const isRepeated = (key: string, label: string): boolean => {
    const place = printed.getOrInsert(key, here);
    if (place !== here) references.getOrInsert(place, []).push(label);
    return place !== here;
  };

  const help = uncoveredHelp(command).filter((paragraph) => !isRepeated(paragraph, `"${paragraph.split(/[:.]/)[0]}"`));
  const options = optionsOf(command);
  const withAllOptions = await commandHelp({ ...command, help, examples: {} }, asWritten);
  const text = withAllOptions.replace(OPTION_ROW, (row, syntax: string) => {
    const description = options[syntax]!;
    const key = keyOf([syntax, description]);
    if (commonKeys.has(key) || isVariantOfCommon(syntax, description)) return "";
    if (description.startsWith("the same as ")) return "";
    return isRepeated(key, `\`--${nameOf(syntax)}\``) ? "" : row;
  });

  for (const [word, { name }] of await loadSubcommands(command)) {
    references.getOrInsert("Commands", []).push(linkTo(name, word));
  }
  const covered = COVERED[command.name];
  if (covered?.by !== undefined) references.set("See", [...covered.by]);
  const rest = ["Commands:", ...covered?.tables ?? []].reduce(withoutTable, text).replace(/\n\nOptions:(?!\n )/, "");
  const list = [...references].map(([place, labels]) => listItem(place, labels)).join("\n");
  return `## ${command.name}\n\n${block(rest)}\n\n${list}`.trimEnd();
}

/** The section on common options covers these, although their help differs between commands. */
function isVariantOfCommon(syntax: string, description: string): boolean {
  return syntax === "json" || (nameOf(syntax) === "timeout" && description.includes("default: 5s"));
}

function uncoveredHelp({ name, help = [] }: Command): string[] {
  const { paragraphs: starts = [], sentences = [] } = COVERED[name] ?? {};
  const stale = starts.find((start) => !help.some((paragraph) => paragraph.startsWith(start)));
  if (stale !== undefined) throw staleError(name, stale);
  const rest = help.filter((paragraph) => !starts.some((start) => paragraph.startsWith(start)));
  return without(rest, sentences, name);
}

/** Removes the sentences with these first words from the help of the command `name`. */
function without(paragraphs: string[], starts: readonly string[], name: string): string[] {
  for (const start of starts) {
    const sentence = new RegExp(String.raw`(?:^|(?<=\.) )${RegExp.escape(start)}.*?\.(?=\s|$)`);
    if (!paragraphs.some((paragraph) => sentence.test(paragraph))) throw staleError(name, start);
    paragraphs = paragraphs.map((paragraph) => paragraph.replace(sentence, "").trim());
  }
  return paragraphs.filter((paragraph) => paragraph !== "");
}

function staleError(name: string, start: string): Error {
  return new Error(`no help of ${name} begins with "${start}": update commands_covered.ts`);
}

const asWritten = (text: string): string => text;
const keyOf = (option: Option): string => option.join("\n");
const nameOf = (syntax: string): string => syntax.split(" ")[0]!;

function linkTo(command: string, label: string = command): string {
  return `[${label}](#${command.replace(" ", "-")})`;
}

function withoutTable(help: string, title: string): string {
  return help.split("\n\n").filter((part) => !part.startsWith(title)).join("\n\n");
}

/** Wraps the item at 120 columns, as `deno fmt` would. */
function listItem(title: string, entries: readonly string[]): string {
  return `- ${`${title}: ${entries.join(", ")}`.match(/\S.{0,117}(?= |$)/g)!.join("\n  ")}`;
}

function block(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``;
}

if (import.meta.main) Deno.writeTextFileSync(COMMANDS_PAGE, await commandsPage());
