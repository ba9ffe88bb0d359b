import { isNamed, ReportedError, UsageError } from "../system/platform/errors.ts";
import { beforeDashes, type Command, EXIT, select } from "./shared/command.ts";
import { COMMANDS } from "./commands.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { withProgramName } from "./shared/self.ts";
import { flushNotes, systemTerminal, type Terminal } from "./shared/terminal.ts";
import { SurplusArgument, UnknownOption } from "./shared/arguments.ts";

export const MIN_DENO = "2.9.0";

export async function main(): Promise<never> {
  if (Deno.pid === 1) (await import("./shared/signals.ts")).exitOnUnhandledSignals();
  // Only `serve` and `bench` need many connections. The commands that `elect` and `watch` run keep the limit that their
  // user has set.
  if (Deno.build.standalone && ["serve", "bench"].includes(Deno.args[0] ?? "")) {
    (await import("./shared/file_limit.ts")).raiseFileLimit();
  }
  const code = await run(Deno.args, systemTerminal);
  await flushNotes();
  Deno.exit(code);
}

/** Runs the command line and returns the exit code. Errors go to standard error. */
export async function run(
  args: readonly string[],
  terminal: Terminal,
  deno: string = Deno.version.deno,
): Promise<number> {
  if (isOlder(deno, MIN_DENO)) {
    terminal.note(`error: paxos needs Deno ${MIN_DENO} or later, and this is ${deno}. Run: deno upgrade`);
    return EXIT.usage;
  }
  const [first, ...others] = args;
  let command: Command | null = null;
  try {
    if (first === undefined) {
      terminal.note((await import("./help.ts")).shortHelp());
      return EXIT.usage;
    }
    const name = ALIASES.get(first) ?? first;
    command = await COMMANDS.load(name) ?? (await import("./help.ts")).refuseCommand(name, COMMANDS.names);
    const [selected, rest] = await select(command, others);
    command = selected;
    const asksForHelp = beforeDashes(rest).some((arg) => ALIASES.get(arg) === "help");
    if (!asksForHelp) return await command.run(rest, terminal);
    const { commandHelp } = await import("./help.ts");
    terminal.print(await commandHelp(command));
    return EXIT.done;
  } catch (error) {
    if (command !== null && (error instanceof UnknownOption || error instanceof SurplusArgument)) {
      error.message = (await import("./option_advice.ts")).withAdvice(command, error);
    }
    return reportError(error, command, terminal);
  }
}

const ALIASES: ReadonlyMap<string, string> = new Map([["--help", "help"], ["-h", "help"], ["--version", "version"]]);

function isOlder(version: string, min: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  const [minMajor = 0, minMinor = 0] = min.split(".").map(Number);
  return major < minMajor || (major === minMajor && minor < minMinor);
}

function reportError(error: unknown, command: Command | null, terminal: Terminal): number {
  if (error instanceof ReportedError) {
    // Only a `UserFileError` has several lines. In any other error, a newline comes from the input and must be escaped.
    const [reason, ...source] = isNamed(error, "UserFileError") ? error.message.split("\n") : [error.message];
    for (const line of [withProgramName(`error: ${reason}`), ...source]) terminal.note(escapeForTerminal(line));
    if (error instanceof UsageError) {
      terminal.note(withProgramName(`usage: paxos ${command?.usage ?? "<COMMAND> [ARGUMENTS]"}`));
    }
    return error.exitCode;
  }
  if (error instanceof Deno.errors.NotCapable) {
    terminal.note(escapeForTerminal(`error: Deno does not allow this: ${error.message}`));
    return EXIT.usage;
  }
  const text = error instanceof Error ? error.stack ?? error.message : String(error);
  terminal.note(`internal error: ${text.split("\n").map(escapeForTerminal).join("\n")}`);
  // The command may have done its work before it failed.
  return EXIT.unknown;
}
