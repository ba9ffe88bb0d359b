// Generates src/docs/reference/commands.md from `paxos help`. Run with `deno task generate commands`.
// The help of each command is complete in itself. The page has the usage and the options of most, and prints what they
// share once. Of the other text, it has only the formats that commands_extras.ts selects.
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp, generalHelp, wrap } from "../../src/cli/help.ts";
import { optionsOf } from "../../src/cli/shared/arguments.ts";
import { type Command, type ListedCommand, loadSubcommands } from "../../src/cli/shared/command.ts";
import { EXTRAS, ONLY_IN_HELP } from "./commands_extras.ts";

export const COMMANDS_PAGE: URL = new URL("../../src/docs/reference/commands.md", import.meta.url);

/** An option is common if at least this many commands describe it in the same words. */
const MIN_COMMON_USES = 8;

/** The title of the section for `ONLY_IN_HELP`. */
const FURTHER_COMMANDS = "Further commands";

/** An option with its description, which may continue on further lines. */
const OPTION_ROW = /\n {2}--(\S+(?: \S+)?) {2,}.*(?:\n {4}.*)*/g;

type Option = readonly [syntax: string, description: string];

/** Maps each option that has been printed to the words that refer to its section. */
type Printed = Map<string, string>;

export async function commandsPage(): Promise<string> {
  const all = await COMMANDS.loadAll();
  const parents = all.filter(({ name }) => !ONLY_IN_HELP.includes(name));
  const commands: Command[] = [];
  for (const parent of parents) commands.push(parent, ...(await loadSubcommands(parent)).map(([, command]) => command));
  const common = commonOptions(commands);
  const commonKeys = new Set(common.map(keyOf));
  const printed: Printed = new Map();
  const sections: string[] = [];
  for (const command of commands) sections.push(await commandSection(command, commonKeys, printed));
  return [
    "# Commands",
    "`deno task generate commands` generates this page from `paxos help`, which also has explanations, examples and the exit\n" +
    "codes of each command.",
    contents(all),
    "[Configuration](configuration.md) describes `paxos.json` and the variables `PAXOS_*`.",
    block(generalNotes(generalHelp([], asWritten))),
    "## Common options",
    "Most commands that talk to a cluster take these options. `paxos help COMMAND` lists the ones that apply.\n" +
    "[JSON output](json.md) describes the fields of `--json`.",
    block(common.map(([syntax, description]) => `--${syntax}\n${wrap(description, "    ")}`).join("\n")),
    ...sections,
    `## ${FURTHER_COMMANDS}`,
    "`paxos help COMMAND` has the arguments and options of these commands.",
    all.filter((command) => !parents.includes(command)).map(summaryItem).join("\n"),
  ].join("\n\n") + "\n";
}

/** Returns the end of the general help. The README and configuration.md have the rest. */
function generalNotes(help: string): string {
  const [environment, notes] = help.slice(help.indexOf("Environment:")).split("\n\n");
  const lines = notes!.replace(/\nThe manual starts.*/, "").replace(/\n(?!Exit codes)/g, " ");
  return `${environment!.replace(/\n {2}PAXOS_.*(?:\n {4}.*)*/g, "")}\n\n${wrap(lines)}`;
}

function summaryItem({ name, summary }: Command): string {
  return listItem(`\`${name}\``, [summary]);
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

  const { paragraphs = [], see } = EXTRAS[command.name] ?? {};
  const help = paragraphs.map((start) => paragraphOf(command, start));
  const options = optionsOf(command);
  const withAllOptions = await commandHelp({ ...command, help, tables: {}, examples: {} }, asWritten);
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
  if (see !== undefined) references.set("See", [...see]);
  const rest = withoutTable(text, "Commands:").replace(/\n\nOptions:(?!\n )/, "");
  const list = [...references].map(([place, labels]) => listItem(place, labels)).join("\n");
  return `## ${command.name}\n\n${block(rest)}\n\n${list}`.trimEnd();
}

/** The section on common options covers these, although their help differs between commands. */
function isVariantOfCommon(syntax: string, description: string): boolean {
  return syntax === "json" || (nameOf(syntax) === "timeout" && description.includes("default: 5s"));
}

function paragraphOf({ name, help = [] }: Command, start: string): string {
  const paragraph = help.find((text) => text.startsWith(start));
  if (paragraph === undefined) throw new Error(`no help of ${name} begins with "${start}": update commands_extras.ts`);
  return paragraph;
}

const asWritten = (text: string): string => text;
const keyOf = (option: Option): string => option.join("\n");
const anchorOf = (heading: string): string => heading.toLowerCase().replaceAll(" ", "-");
const nameOf = (syntax: string): string => syntax.split(" ")[0]!;

function linkTo(command: string, label: string = command): string {
  return `[${label}](#${anchorOf(ONLY_IN_HELP.includes(command) ? FURTHER_COMMANDS : command)})`;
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
