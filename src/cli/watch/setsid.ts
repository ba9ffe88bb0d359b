// The leader of a process group cannot start a session: the system call fails, and the program `setsid` forks and returns at once.
import { startOf } from "../shared/child.ts";
import { outputOf } from "./process_list.ts";

const MAX_SCRIPT_BYTES = 65_536;
const MAX_WORDS = 64;

/** The program, unless it is told to fork anyway. The group captures an `&` that ends the shell statement. */
const STATEMENT = /(?<![\w.-])setsid["']?(?!\S| +(?:-f|--fork)\b)(?:'[^']*'|"[^"]*"|[<>&]&|&>|[^;&\n])*(&)?/;
const IN_ARGUMENT = new RegExp(STATEMENT, "g");
/** A script's other commands run in child processes, which lead no group. */
const IN_SCRIPT = new RegExp(String.raw`\bexec\s(?:[<>]&|[^;&\n])*?${STATEMENT.source}`, "g");

/** Guesses from a command line, and from the scripts that it names, whether the command's own process will start a session. */
export function mayCallSetsid(command: readonly string[]): boolean {
  return command.some((argument) => hasCall(argument, IN_ARGUMENT)) ||
    scriptsOf(command).some((script) => hasCall(script, IN_SCRIPT));
}

function hasCall(text: string, statements: RegExp): boolean {
  if (!text.includes("setsid")) return false;
  const code = text.replace(/^[ \t]*#.*|\\\n/gm, "");
  return /\bsetsid\(/.test(code) || code.matchAll(statements).some(([, background]) => background === undefined);
}

function scriptsOf(command: readonly string[]): string[] {
  // An argument may itself be a command line, as after `sh -c`.
  const parts = command.flatMap((argument) => argument.match(/[^\s"';&|()]+/g) ?? []);
  const words = [...new Set([...command, ...parts])].slice(0, MAX_WORDS);
  const files = [...words, ...findOnPath(words.filter((word) => /^\w[\w.+-]*$/.test(word)))];
  return files.map((file) => startOf(file, MAX_SCRIPT_BYTES)).filter((text) => !text.includes("\0"));
}

/** Asks a shell, because this process has no permission to read PATH. */
function findOnPath(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  return outputOf("/bin/sh", ["-c", 'for name; do command -v "$name"; done', "sh", ...names]).match(/.+/g) ?? [];
}
