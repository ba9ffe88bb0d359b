// Parses a line at the demo's prompt. Any text is a value, unless it looks like a command.
import { slipsBetween } from "../../system/platform/spelling.ts";

export type Input =
  | { readonly command: "help" | "status" | "quit" }
  | { readonly command: "set"; readonly value: string }
  | { readonly command: "get"; readonly node?: string }
  | { readonly command: "crash" | "wipe" | "restart"; readonly node: string }
  | { readonly command: "explain"; readonly instanceNumber: number }
  /** The line is neither a command nor clearly a value. */
  | { readonly command: "hint"; readonly text: string };

export const HELP: readonly string[] = [
  "hello        set the value to hello; so does any text that is not like a command",
  "set TEXT     set the value to any text, even to a command's name",
  "get [NODE]   read the value",
  "explain N    show why instance N chose its value",
  "crash NODE   kill a node with SIGKILL; also: kill",
  "wipe NODE    kill it, and delete its state",
  "restart NODE start it again; also: start",
  "status       show the cluster status",
  "quit         end the demo; also: exit",
  '"A: -> B prepare 4.A @2" means that A sends B a prepare for proposal 4.A in instance 2; "<- B" marks a message from B.',
];

const COMMANDS = new Map<string, Exclude<Input["command"], "hint">>([
  ...(["help", "status", "quit", "set", "get", "crash", "wipe", "restart", "explain"] as const).map((name) =>
    [name, name] as const
  ),
  ["?", "help"],
  ["exit", "quit"],
  ["kill", "crash"],
  ["start", "restart"],
]);

/** The commands that are complete without an argument. */
const BARE: readonly string[] = ["help", "status", "quit", "exit", "get"];

/** Commands of shells, of other prompts and of `paxos` itself, with the demo's closest one. */
const FOREIGN = new Map<string, string>(
  Object.entries({
    quit: ["q", ":q", "\\q", "bye"],
    set: ["propose", "put", "write"],
    get: ["read", "watch"],
    crash: ["stop"],
    restart: ["serve"],
    help: ["paxos", "kv", "ls", "clear", "delete", "h", "-h", "--help"],
  }).flatMap(([command, words]) => words.map((word) => [word, command] as const)),
);

/** `line` must be trimmed and not empty. */
export function parseInput(line: string, nodes: readonly string[]): Input {
  const [first, ...rest] = line.split(/\s+/);
  const word = first!.toLowerCase();
  const node = rest.length === 1 ? nodes.find((name) => name === rest[0]!.toUpperCase()) : undefined;
  const hint = (text: string): Input => ({ command: "hint", text: `${text} To store this text, type: set ${line}` });
  const command = COMMANDS.get(word);
  switch (command) {
    case "set":
      if (rest.length === 0) return { command: "hint", text: "Which value? For example: set hello" };
      return { command, value: line.slice(word.length).trim() };
    case "crash":
    case "wipe":
    case "restart":
      return node === undefined ? hint(`Which node? ${word} ${nodes.join(" | ")}.`) : { command, node };
    case "get":
      if (rest.length === 0) return { command };
      return node === undefined ? hint(`Which node? get ${nodes.join(" | ")}, or only get.`) : { command, node };
    case "explain": {
      const digits = /^@?(\d{1,15})$/.exec(rest.join(" "))?.[1];
      return digits === undefined ? hint("Which instance? For example: explain 2.") : {
        command,
        instanceNumber: Number(digits),
      };
    }
    case undefined: {
      const meant = FOREIGN.get(word) ?? misspelled(word, rest.length) ?? (node === undefined ? undefined : "help");
      if (meant === undefined) return { command: "set", value: line };
      return hint(`"${first}" is not a command of the demo; try "${meant}".`);
    }
    default:
      return rest.length === 0 ? { command } : hint(`"${word}" takes no argument.`);
  }
}

/**
 * Returns the command that differs from the word by one letter or in the order of its letters, if the argument count
 * fits.
 */
function misspelled(word: string, argumentCount: number): string | undefined {
  if (argumentCount > 1 || word.length < 2) return undefined;
  return (argumentCount === 0 ? BARE : [...COMMANDS.keys()]).find((name) => slipsBetween(word, name) === 1);
}
