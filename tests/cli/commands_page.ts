// Generates src/docs/reference/commands.md from `paxos help`. Run with `deno task generate commands`.
import { COMMANDS } from "../../src/cli/commands.ts";
import { commandHelp, generalHelp } from "../../src/cli/help.ts";
import { loadSubcommands } from "../../src/cli/shared/command.ts";

export const COMMANDS_PAGE: URL = new URL("../../src/docs/reference/commands.md", import.meta.url);

export async function commandsPage(): Promise<string> {
  const commands = await COMMANDS.loadAll();
  const sections: string[] = [];
  for (const parent of commands) {
    for (const command of [parent, ...(await loadSubcommands(parent)).map(([, command]) => command)]) {
      sections.push(`## ${command.name}\n\n${block(await commandHelp(command, asWritten))}`);
    }
  }
  return [
    "# Commands",
    "`deno task generate commands` generates this page from `paxos help`. In a checkout, type `deno task paxos` for `paxos`.",
    block(generalHelp(commands, asWritten)),
    ...sections,
  ].join("\n\n") + "\n";
}

const asWritten = (text: string) => text;

function block(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``;
}

if (import.meta.main) Deno.writeTextFileSync(COMMANDS_PAGE, await commandsPage());
