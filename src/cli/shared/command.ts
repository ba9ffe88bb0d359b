import { type Given, parseCommandLine, refuseSeveral, type Syntax } from "./arguments.ts";
import type { Terminal } from "./terminal.ts";

export const EXIT = {
  /** Success, such as a chosen value or a healthy cluster. */
  done: 0,
  /** A definite failure: not chosen, refused, no value, or unhealthy. */
  no: 1,
  /** A problem with the arguments or the configuration. */
  usage: 2,
  /** The outcome is unknown: no answer in time. */
  unknown: 3,
} as const;

export interface Description extends Syntax {
  readonly name: string;
  /** A line for the list of commands. */
  readonly summary: string;
  readonly help?: readonly string[];
  /** Tables with a title, which follow the options. */
  readonly tables?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Complete command lines, each with an explanation. */
  readonly examples?: Readonly<Record<string, string>>;
  /** Options that hand the whole command line to another command. */
  readonly forwards?: Readonly<Record<string, Loader>>;
}

export interface Command extends Description {
  /** Runs the command and returns the exit code. The caller prints a `ReportedError`. */
  run(args: readonly string[], terminal: Terminal): Promise<number> | number;
  /** The usage line after `paxos`, such as `get [NODE] [OPTIONS]`. */
  readonly usage: string;
  /** The commands that the next word selects. The help lists them, and `run` gets any other word. */
  readonly subcommands?: Readonly<Record<string, Loader>>;
}

/** Imports a command. Loading modules takes most of a short command's time, so each is loaded only when it is used. */
export type Loader = () => Promise<Command>;

/**
 * The other words for a subcommand, in every group. There are none at the top level, where `remove` takes a node and
 * not a key.
 */
export const VERBS: Readonly<Record<string, readonly string[]>> = {
  del: ["delete", "rm", "remove"],
  remove: ["del", "delete", "rm", "revoke"],
  revoke: ["del", "delete", "rm", "remove"],
  list: ["ls"],
  put: ["set"],
  set: ["put"],
  get: ["show"],
  show: ["get"],
  add: ["create"],
  grant: ["add", "create"],
};

/** Returns the command that the arguments select, which may be this one, with the remaining arguments. */
export async function select(command: Command, args: readonly string[]): Promise<[Command, readonly string[]]> {
  const [word = "", ...rest] = args;
  const { subcommands = {}, forwards = {} } = command;
  const verb = Object.keys(subcommands).find((verb) => verb === word || VERBS[verb]?.includes(word));
  if (verb !== undefined) return await select(await subcommands[verb]!(), rest);
  const option = Object.keys(forwards).find((name) =>
    beforeDashes(args).some((arg) => arg.split("=")[0] === `--${name}`)
  );
  return [option === undefined ? command : await forwards[option]!(), args];
}

/** Returns the arguments that may be options. */
export function beforeDashes(args: readonly string[]): readonly string[] {
  return args.includes("--") ? args.slice(0, args.indexOf("--")) : args;
}

export function loadSubcommands({ subcommands = {} }: Command): Promise<[word: string, command: Command][]> {
  return Promise.all(Object.entries(subcommands).map(async ([word, load]) => [word, await load()]));
}

/** A public command, with its heading in `paxos --help`. */
export type ListedCommand = Command & { readonly group: string };

/** The command registry, used by help and completions. */
export interface CommandRegistry {
  /** The public names, in the order of the help. */
  readonly names: readonly string[];
  /** Returns the command of that name; `null` if there is none. */
  load(name: string): Promise<Command | null>;
  /** Returns all public commands, in the order of the help. */
  loadAll(): Promise<readonly ListedCommand[]>;
}

export function command<const D extends Description>(
  description: D,
  run: (given: Given<D>, terminal: Terminal) => Promise<number> | number,
): Command {
  return {
    ...description,
    usage: usageOf(description),
    run(args, terminal) {
      const given = parseCommandLine(args, description);
      const options: Readonly<Record<string, unknown>> = given;
      if (!options.quiet || description.options?.quiet !== QUIET.quiet) return run(given, terminal);
      for (const other of ["json", "dry-run"]) refuseSeveral({ "--quiet": true, [`--${other}`]: options[other] });
      return quietly(terminal, (terminal) => run(given, terminal));
    },
  };
}

/** For commands that print a report, and no data. `command` implements it. */
export const QUIET = { quiet: "print nothing on standard output, unless the command fails" } as const;
export const JSON_OUTPUT = { json: "print one JSON object" } as const;
export const NODE = { "node NODE": "send the request to this node (default: any node that answers)" } as const;

/** Converts `--node` to the client's option. */
export function nodeOf({ node }: { readonly node?: string | undefined }): { readonly node?: string } {
  return node === undefined ? {} : { node };
}

/** Holds back standard output, and prints it only after a failure. */
async function quietly(terminal: Terminal, run: (terminal: Terminal) => Promise<number> | number): Promise<number> {
  const held: Parameters<Terminal["print"]>[] = [];
  const print: Terminal["print"] = (...line) => held.push(line) > 0;
  let code: number | undefined;
  try {
    return code = await run(Object.assign(Object.create(terminal), { print }));
  } finally {
    if (code !== EXIT.done) held.forEach((line) => terminal.print(...line));
  }
}

export const CONFIG = {
  "config FILE":
    "the configuration file (default: $PAXOS_CONFIG, or paxos.json here, or PAXOS_* variables, or nodes A, B and C on this host)",
} as const;

/** For the commands that an application may run with its token. */
export const CONNECTION = {
  ...CONFIG,
  "url URLS": "HTTPS addresses of the nodes, separated by commas, instead of a configuration",
  "token-file FILE": "the token for --url",
  "ca-file FILE": "the certificates to trust for --url",
} as const;

export type Connection = Partial<Given<{ options: typeof CONNECTION }>>;

/** Returns only these options, to repeat them in a suggested command. */
export function connectionOf(given: Connection): Given<{ options: typeof CONNECTION }> {
  return { config: given.config, url: given.url, "token-file": given["token-file"], "ca-file": given["ca-file"] };
}

function usageOf({ name, parameters = [], options = {} }: Description): string {
  const [own, others] = [false, true].map((isTail) =>
    parameters.filter((parameter) => parameter.startsWith("-- ") === isTail).map(usageOfParameter)
  );
  return [name, ...own!, ...Object.keys(options).length > 0 ? ["[OPTIONS]"] : [], ...others!].join(" ");
}

function usageOfParameter(parameter: string): string {
  if (parameter.startsWith("-- ")) return parameter.endsWith("?") ? `[${parameter.slice(0, -1)}]` : parameter;
  if (parameter.endsWith("?")) return `[${parameter.slice(0, -1)}]`;
  return parameter.endsWith("...") ? `[${parameter}]` : `<${parameter}>`;
}
