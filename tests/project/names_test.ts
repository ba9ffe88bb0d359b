// Checks that the commands, options and tasks in the documents exist.
import deno from "../../deno.json" with { type: "json" };
import { type Command, select } from "../../src/cli/shared/command.ts";
import { COMMANDS } from "../../src/cli/commands.ts";
import { assert, assertEquals } from "../assert.ts";
import { systemTest } from "../permissions.ts";
import { documents, read } from "../support/documents.ts";
import { GROUPS } from "../tasks.ts";
import { optionsOf } from "../../src/cli/shared/arguments.ts";

/** Returns the lines of a document's shell blocks, and its inline code. */
function snippets(text: string): string[] {
  const blocks = [...text.matchAll(/^```(?:sh|ini|text)\n([\s\S]*?)^```/gm)].flatMap(([, code]) => code!.split("\n"));
  const inline = [...text.replace(/^```[\s\S]*?^```/gm, "").matchAll(/`([^`]+)`/g)].map(([, code]) => code!);
  return [...blocks, ...inline];
}

/** Extracts the arguments of a `paxos` command, up to a comment or `--`; `null` if there is no such command. */
function commandLine(snippet: string): readonly string[] | null {
  const found = /(?:^|[/"( ])(?:deno task(?: --quiet)? )?paxos ((?:--)?[a-z][\w-]*)(.*)$/.exec(
    snippet.replace(/(^|\s)#.*$/, ""),
  );
  return found === null ? null : [found[1]!, ...found[2]!.split(" -- ")[0]!.split(/[ )"]+/)];
}

function hasOption(command: Command, option: string): boolean {
  return option === "--help" || Object.keys(optionsOf(command)).some((known) => `--${known.split(" ")[0]}` === option);
}

/** Words that follow "paxos" in the documents without being subcommands. */
const NOT_COMMANDS = ["agent", "node", "paxos"];

systemTest("every command and every option that a document names exists", async () => {
  const wrong: string[] = [];
  let seen = 0;
  for (const { path, text } of documents()) {
    for (const snippet of snippets(text)) {
      const words = commandLine(snippet);
      if (words === null) continue;
      const [name, ...rest] = words;
      if (name === undefined || NOT_COMMANDS.includes(name) || ["--version", "--help"].includes(name)) continue;
      const command = await COMMANDS.load(name);
      if (command === null) {
        wrong.push(`${path}: paxos ${name}`);
        continue;
      }
      seen++;
      for (const word of rest) {
        const option = /^--[a-z][a-z-]*/.exec(word)?.[0];
        if (option !== undefined && !hasOption((await select(command, rest.slice(1)))[0], option)) {
          wrong.push(`${path}: paxos ${name} ${option}`);
        }
      }
    }
  }
  assertEquals(wrong, []);
  assert(seen > 60, `${seen} commands`);
});

systemTest("every task that a document, CI or another task names exists, also within a group", () => {
  const scripts = ["deno.json", ".ci/common", ".ci/run", ".ci/soak", ".github/workflows/release.yml"].map(read);
  const named = [...documents(), ...scripts].flatMap(({ path, text }) =>
    [...text.matchAll(/deno(?:@[\d.]+)?\s+task\s+(?:--quiet )?([a-z][\w-]*)(?:\s+([a-z][\w-]*))?/g)]
      .map(([, task, name]) => ({ path, task: task!, name: task! in GROUPS ? name : undefined }))
  );
  assert(named.length > 20 && named.filter(({ name }) => name !== undefined).length > 10);
  const unknown = named.filter(({ task, name }) =>
    !Object.hasOwn(deno.tasks, task) || (name !== undefined && !Object.hasOwn(GROUPS[task]!, name))
  );
  assertEquals(unknown, []);
});
