// Chooses how to keep track of the processes that a watch's command starts.
import { ignoreErrors } from "../../system/platform/errors.ts";
import { startOf } from "../shared/child.ts";

export const PROCESS_OPTIONS = {
  "keep-daemons": "when COMMAND is stopped, spare the daemons that it has started",
  "no-process-group": "do not give COMMAND its own process group, so that it can call setsid or setpgrp",
} as const;

/**
 * `group`: the handler leads a new process group. `tree`: it shares this process's group. `child`: a stop reaches only
 * the handler.
 */
export type Scope = "group" | "tree" | "child";

/**
 * Deno gives a child its own group only in a new session, where it could neither prompt on the terminal nor get Ctrl+Z.
 */
export function scopeFor(command: readonly string[], sharesGroup = false): Scope {
  // Signalling other processes than a child takes the permission to run anything.
  if (Deno.build.os === "windows" || Deno.permissions.querySync({ name: "run" }).state !== "granted") return "child";
  return sharesGroup || hasControllingTerminal() || mayCallSetsid(command) ? "tree" : "group";
}

function hasControllingTerminal(): boolean {
  try {
    if (Deno.permissions.querySync({ name: "read" }).state === "granted") {
      Deno.openSync("/dev/tty").close();
      return true;
    }
  } catch {
    return false;
  }
  return [Deno.stdin, Deno.stdout, Deno.stderr].some((stream) => stream.isTerminal());
}

const MAX_SCRIPT_BYTES = 65_536;
const MAX_WORDS = 64;

/** Matches a call of the program `setsid` without `--fork`. The group captures an `&` that ends the shell statement. */
const STATEMENT = /(?<![\w.-])setsid["']?(?!\S| +(?:-f|--fork)\b)(?:'[^']*'|"[^"]*"|[<>&]&|&>|[^;&\n])*(&)?/;
/**
 * A shell runs a command in its own process only after `exec`, or at the end of a `-c` line. Child processes lead no
 * group.
 */
const AFTER_EXEC = new RegExp(String.raw`\bexec\s(?:[<>]&|[^;&\n])*?${STATEMENT.source}`, "g");
const ANYWHERE = new RegExp(STATEMENT, "g");
const SYSTEM_CALL = /\b(?:setsid|setpgrp)\(/;

/**
 * Guesses from a command line, and from the scripts that it names, whether the command's own process will start a
 * session. The leader of a process group cannot do that: the system call fails, and the program `setsid` forks and
 * returns at once.
 */
export function mayCallSetsid(command: readonly string[]): boolean {
  const isInLine = (code: string) =>
    SYSTEM_CALL.test(code) || runsSetsidInForeground(code, ANYWHERE, true) || runsSetsidInForeground(code, AFTER_EXEC);
  return command.map(withoutComments).some(isInLine) || filesOf(command).some(isInFile);
}

function isInFile(file: string): boolean {
  const text = startOf(file, MAX_SCRIPT_BYTES);
  if (text.includes("\0")) return false;
  const code = withoutComments(text);
  // Any other file may be data that only mentions the call.
  const isProgram = text.startsWith("#!") || /\.(?:py|pl|rb)$/.test(file);
  return /^#!.*\bsetsid\b/.test(text) || (isProgram && SYSTEM_CALL.test(code)) ||
    runsSetsidInForeground(code, AFTER_EXEC);
}

function withoutComments(text: string): string {
  return text.replace(/(?<!\S)#.*|\\\n/g, "");
}

function runsSetsidInForeground(code: string, statements: RegExp, onlyLast = false): boolean {
  return code.includes("setsid") &&
    code.matchAll(statements).some(({ 0: statement, 1: background, index }) =>
      background === undefined && !(onlyLast && /[^;\s]/.test(code.slice(index + statement.length)))
    );
}

function filesOf(command: readonly string[]): string[] {
  // An argument may itself be a command line, as after `sh -c`.
  const parts = command.flatMap((argument) => argument.match(/[^\s"';&|()]+/g) ?? []);
  const words = [...new Set([...command, ...parts])].slice(0, MAX_WORDS);
  return [...words, ...findOnPath(words.filter((word) => /^\w[\w.+-]*$/.test(word)))];
}

/** Asks a shell, because this process has no permission to read PATH. */
function findOnPath(names: readonly string[]): string[] {
  if (names.length === 0) return [];
  const args = ["-c", 'for name; do command -v "$name"; done', "sh", ...names];
  const output = ignoreErrors(() => new Deno.Command("/bin/sh", { args }).outputSync());
  return new TextDecoder().decode(output?.stdout).match(/.+/g) ?? [];
}
