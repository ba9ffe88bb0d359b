import { loadConfiguration } from "../system/config/configuration.ts";
import { UsageError } from "../system/platform/errors.ts";
import { type Command, command, type CommandRegistry, EXIT, select } from "./shared/command.ts";
import type { Terminal } from "./shared/terminal.ts";
import { optionsOf } from "./shared/arguments.ts";

/** Each script passes the typed words to `paxos completion-words`, and falls back to file names. */
const SCRIPTS: Readonly<Record<string, string>> = {
  bash: `_paxos() {
  COMPREPLY=($(compgen -W "$(paxos completion-words -- "\${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)" -- "$2"))
}
complete -o default -F _paxos paxos`,
  zsh: `_paxos() {
  local -a words_found=(\${(f)"$(paxos completion-words -- "\${(@)words[2,CURRENT-1]}" 2>/dev/null)"})
  if (( $#words_found )); then compadd -a words_found; else _files; fi
}
compdef _paxos paxos`,
  fish: `complete -c paxos -a '(paxos completion-words -- (commandline -opc)[2..] 2>/dev/null)'`,
};

export const completions: Command = command({
  name: "completions",
  summary: "print a shell completion script",
  parameters: ["SHELL"],
  help: [
    "Put one of these lines into the startup file of your shell:\n" +
    '  bash  eval "$(paxos completions bash)"\n' +
    '  zsh   eval "$(paxos completions zsh)"       (after compinit)\n' +
    "  fish  paxos completions fish | source",
  ],
  examples: { "paxos completions bash": "print the script" },
}, ({ SHELL: shell }, terminal) => {
  if (!Object.hasOwn(SCRIPTS, shell)) {
    throw new UsageError(`there is no script for ${JSON.stringify(shell)}: use bash, zsh or fish`);
  }
  terminal.print(SCRIPTS[shell]!);
  return EXIT.done;
});

/** `paxos completion-words`: prints the candidates for the shell completion scripts. */
export function completionWordsFor(commands: CommandRegistry): Command {
  return command({
    name: "completion-words",
    summary: "print what may follow on a command line",
    parameters: ["-- WORDS..."],
  }, async ({ WORDS: words }, terminal) => {
    for (const word of await nextWords(words, commands, terminal)) terminal.print(word);
    return EXIT.done;
  });
}

/** Returns the candidates for the next word; none for file names and free text. */
async function nextWords(
  words: readonly string[],
  commands: CommandRegistry,
  terminal: Terminal,
): Promise<readonly string[]> {
  const [name, ...rest] = words;
  if (name === undefined) return [...commands.names, "--help", "--version"];
  const loaded = await commands.load(name);
  if (loaded === null) return [];
  const [command] = await select(loaded, rest);
  if (command.subcommands !== undefined) return Object.keys(command.subcommands);
  const options = Object.keys(optionsOf(command)).map((option) => `--${option}`);
  const [, value] = options.find((option) => option.startsWith(`${rest.at(-1)} `))?.split(" ") ?? [];
  if (value === "NODE") return nodeNames(terminal);
  if (value !== undefined) return await valuesOf(value);
  const names = command.parameters?.some((parameter) => parameter.startsWith("NODE")) ? nodeNames(terminal) : [];
  return [...(name === "help" ? commands.names : names), ...options.map((option) => option.split(" ")[0]!), "--help"];
}

async function valuesOf(placeholder: string): Promise<readonly string[]> {
  if (placeholder === "BUG") return (await import("../sim/bugs/index.ts")).BUGS.map(({ name }) => name);
  if (placeholder === "STATE") return [...(await import("./machine/timers.ts")).STATES, "all"];
  return placeholder.includes("|") ? placeholder.split("|") : [];
}

function nodeNames(terminal: Terminal): readonly string[] {
  return [...loadConfiguration({ allowsUrls: true, env: (name) => terminal.env(name) }).nodes.keys()];
}
