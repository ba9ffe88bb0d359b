// Argument parsing. One `Syntax` drives the parser, the usage line, the help and the completions.
import { parseArgs } from "@std/cli/parse-args";
import { MAX_QUOTA_BYTES, MIN_QUOTA_BYTES } from "../../store/limits.ts";
import { UsageError } from "../../system/platform/errors.ts";

/**
 * The arguments of a command. Parameters: `NODE`; `NODE?` is optional; `NODE...` takes all that follow; `-- COMMAND...`
 * takes a command line, and `-- COMMAND...?` may be missing. Options with their help: `timeout SECONDS` takes a value,
 * `json` takes none.
 */
export interface Syntax {
  readonly parameters?: readonly string[];
  readonly options?: Readonly<Record<string, string>>;
  /** The names of the options that may be given several times. Their values are lists. */
  readonly repeatable?: readonly string[];
  /** Spellings that only this command has, in the form of `SPELLINGS`. */
  readonly spellings?: Readonly<Record<string, string>>;
}

/**
 * Aliases: options that stand for a parameter or for another option. Every command that has the target accepts its
 * alias, unless it has an option of that name itself. So `--key`, for example, works whether a command takes the key as
 * an option or as a parameter.
 */
const SPELLINGS: Readonly<Record<string, string>> = {
  key: "KEY",
  value: "VALUE",
  prefix: "PREFIX",
  node: "NODE",
  file: "FILE",
  ttl: "TTL",
  revision: "REVISION",
  lease: "ID",
  name: "NAME",
  out: "--output",
  output: "--out",
};

/** Returns the other spellings that a command accepts, each with the parameter or `--option` that it stands for. */
export function spellingsOf({ parameters = [], options = {}, spellings }: Syntax): Map<string, string> {
  const own = [...parameters.map(parameterName), ...Object.keys(options).map((option) => `--${option.split(" ")[0]}`)];
  const all = Object.entries({ ...SPELLINGS, ...spellings });
  return new Map(all.filter(([name, target]) => own.includes(target) && !own.includes(`--${name}`)));
}

/** Returns every option with its help, including the other spellings. */
export function optionsOf(syntax: Syntax): Record<string, string> {
  const options = { ...syntax.options };
  for (const [name, target] of spellingsOf(syntax)) {
    const value = Object.keys(options).find((option) => `--${option}`.startsWith(`${target} `))?.split(" ")[1];
    options[`${name} ${value ?? target}`] = `the same as ${value === undefined ? "the argument " : ""}${target}`;
  }
  return options;
}

export const DASH_ADVICE = "write -- before a value that begins with a dash";

/** An option that the command lacks. It has its own class so that the caller can add advice on what to use instead. */
export class UnknownOption extends UsageError {
  readonly option: string;

  constructor(arg: string, known: readonly string[]) {
    const options = known.map((name) => `--${name}`).join(", ") || "none";
    super(`${JSON.stringify(arg)} is not an option of this command (it has ${options}); ${DASH_ADVICE}`);
    this.option = arg.split("=")[0]!;
  }
}

/** An argument too many. It has its own class so that the caller can suggest the option that it was meant for. */
export class SurplusArgument extends UsageError {
  constructor(values: readonly string[]) {
    super(
      `unexpected argument ${values.map((value) => JSON.stringify(value)).join(" ")}; quote values that contain spaces`,
    );
  }
}

/** Removes the `?` or `...` from a parameter. */
type ParameterName<P extends string> = P extends
  `-- ${infer Name}...?` | `-- ${infer Name}...` | `${infer Name}...` | `${infer Name}?` ? Name
  : P;
type ParameterValue<P extends string> = P extends `${string}...` | `${string}...?` ? readonly string[]
  : P extends `${string}?` ? string | undefined
  : string;
/** Removes the value placeholder from an option. */
type OptionName<O extends string> = O extends `${infer Name} ${string}` ? Name : O;
/** The names of the options whose values are lists. */
type Repeatable<S> = S extends { readonly repeatable: readonly (infer Name)[] } ? Name : never;

/** The parsed arguments, such as `given.NODE` and `given.timeout`. Values stay strings. */
export type Given<S extends Syntax> =
  & {
    readonly [P in NonNullable<S["parameters"]>[number] as ParameterName<P>]: ParameterValue<P>;
  }
  & {
    readonly [O in keyof NonNullable<S["options"]> & string as OptionName<O>]: OptionName<O> extends Repeatable<S>
      ? readonly string[]
      : O extends `${string} ${string}` ? string | undefined
      : boolean;
  };

/**
 * Parses the arguments of a command. After `--` everything is a parameter, and so are the empty text and `-`. Throws a
 * `UsageError` if an option is unknown, repeated or incomplete, or if the number of parameters is wrong.
 */
export function parseCommandLine<const S extends Syntax>(args: readonly string[], syntax: S): Given<S> {
  const options = Object.keys(syntax.options ?? {}).map((option) => option.split(" "));
  const [valueOptions, flags] = [true, false].map((takesValue) =>
    options.filter(({ length }) => (length > 1) === takesValue).map(([name]) => name!)
  );
  const words = separate(args, valueOptions!, flags!, spellingsOf(syntax));
  const parsed: Readonly<Record<string, readonly unknown[] | undefined>> = parseArgs(words.named, {
    string: valueOptions!,
    boolean: flags!,
    collect: options.map(([name]) => name!),
    unknown: (arg: string) => {
      throw new UnknownOption(arg, options.map(([name]) => name!));
    },
  });
  const given: Record<string, unknown> = {};
  for (const [name, value] of options) {
    const all = parsed[name!] ?? [];
    if (syntax.repeatable?.includes(name!)) given[name!] = all;
    else if (all.length > 1) throw new UsageError(`--${name} is given twice`);
    else given[name!] = value === undefined ? all.length > 0 : all[0];
  }
  Object.assign(given, nameParameters(words, syntax.parameters ?? []));
  // An unset shell variable must not select every key.
  if (words.needsPrefix && given.PREFIX === undefined) throw new UsageError("--prefix needs a value");
  // The names come from the syntax, but the compiler cannot verify that.
  return given as Given<S>;
}

interface Words {
  /** The command's own options, as `--name` or `--name=value`. */
  readonly named: string[];
  readonly values: string[];
  /** The parameters that were written as options. */
  readonly spelled: [parameter: string, value: string][];
  /** The arguments after `--`. If they are a command line, they never fill an optional parameter. */
  tail: readonly string[];
  needsPrefix: boolean;
}

/**
 * Separates the parameters and joins each option with its value. Otherwise parseArgs would take `true` after `--json`
 * as its value, and could not distinguish a missing value from an empty one.
 */
function separate(
  args: readonly string[],
  valueOptions: readonly string[],
  flags: readonly string[],
  spellings: ReadonlyMap<string, string>,
): Words {
  const words: Words = { named: [], values: [], spelled: [], tail: [], needsPrefix: false };
  for (let index = 0; index < args.length; index++) {
    const arg = args[index]!;
    if (arg === "--") return { ...words, tail: args.slice(index + 1) };
    const [, name = "", attached] = /^--([^=]+)(?:=(.*))?$/s.exec(arg) ?? [];
    const target = valueOptions.includes(name) ? `--${name}` : spellings.get(name);
    if (!looksLikeOption(arg)) words.values.push(arg);
    else if (name === "prefix" && (target === "PREFIX" || flags.includes(name))) {
      // `--prefix` never consumes the next word, so `--prefix P` and `P --prefix` mean the same.
      if (target === undefined) words.named.push("--prefix");
      else words.needsPrefix = true;
      if (attached !== undefined) words.spelled.push([target ?? "KEY", checkPrefix(attached)]);
    } else if (target !== undefined) {
      const value = attached ?? valueAfter(arg, args[++index]);
      if (target.startsWith("--")) words.named.push(`${target}=${value}`);
      else words.spelled.push([target, value]);
    } else if (flags.includes(name) && attached !== undefined) {
      throw new UsageError(`--${name} takes no value: ${JSON.stringify(arg)}`);
    } else words.named.push(arg);
  }
  return words;
}

/**
 * Refuses a value that looks like a boolean. Elsewhere `--prefix=false` turns a switch off, so it must not delete a
 * prefix here.
 */
function checkPrefix(text: string): string {
  if (!/^(true|false|yes|no|on|off|[tfyn01])$/i.test(text)) return text;
  throw new UsageError(
    `--prefix=${text} could be a switch or a prefix. As a switch, write --prefix alone, or leave it out for a single key. ` +
      `For the keys that begin with ${text}, write --prefix ${text} in place of the key`,
  );
}

/** `--` does not make `-` literal: as in other programs, a `-` after it still means standard input. */
export const LITERAL = { literal: "store VALUE as it is, even if it is `-`" } as const;

const UNIT_SECONDS: Readonly<Record<string, number>> = { "": 1, ms: 0.001, s: 1, m: 60, h: 3600, d: 86_400 };

/** Parses a time, such as `90`, `1.5h` or `10m`, and returns it in milliseconds. Without a unit it is in seconds. */
export function duration(name: string, text: string, minSeconds: number, maxSeconds: number): number {
  const [, number, unit] = /^(\d+\.?\d*|\.\d+)(ms|[smhd]?)$/.exec(text) ?? [];
  const seconds = Number(number) * UNIT_SECONDS[unit ?? ""]!;
  if (seconds >= minSeconds && seconds <= maxSeconds) return Math.round(seconds * 1000);
  throw new UsageError(
    `${name} is ${JSON.stringify(text)}: use a time from ${minSeconds} s to ${maxSeconds} s, such as 90, 10m or 1h`,
  );
}

const MAX_TIMEOUT_SECONDS = 86_400;

/** The value of `--timeout`, in milliseconds. Less than one is rounded up. */
export function timeoutMs(time: string = "5"): number {
  const isTiny = /^0*\.000\d*[1-9]\d*$/.test(time);
  return isTiny ? 1 : duration("--timeout", time, 0.001, MAX_TIMEOUT_SECONDS);
}

/** Parses an integer from `min` to `max`. `name` appears in the `UsageError`. */
export function integerInRange(name: string, text: string, min: number, max: number): number {
  const value = /^-?\d+$/.test(text) ? Number(text) : NaN;
  if (value >= min && value <= max) return value;
  throw new UsageError(`${name} is ${JSON.stringify(text)}: use a whole number from ${min} to ${max}`);
}

/** Throws a `UsageError` if more than one of these arguments is given. */
export function refuseSeveral(given: Readonly<Record<string, unknown>>): void {
  const names = Object.keys(given);
  const present = Object.values(given).filter((value) => (value ?? false) !== false);
  if (present.length > 1) throw new UsageError(`use only one of ${names.slice(0, -1).join(", ")} and ${names.at(-1)}`);
}

function looksLikeOption(arg: string): boolean {
  return arg.startsWith("-") && arg !== "-";
}

function valueAfter(word: string, value: string | undefined): string {
  if (value === undefined) throw new UsageError(`${word} needs a value after it`);
  if (!looksLikeOption(value)) return value;
  throw new UsageError(`${word} needs a value; if you mean ${JSON.stringify(value)}, write ${word}=${value}`);
}

function parameterName(parameter: string): string {
  return parameter.replace(/^-- |(\.{3})?\??$/g, "");
}

function nameParameters({ values, tail, spelled }: Words, parameters: readonly string[]): Record<string, unknown> {
  const named: Record<string, unknown> = {};
  const left = [...values, ...tail];
  const kept = parameters.at(-1)?.startsWith("-- ") ? tail.length : 0;
  const refuseSurplus = (): void => {
    if (spelled.length === 0 || left.length <= kept) return;
    throw new UsageError(`unexpected argument ${JSON.stringify(left[0])}: an option already gives ${spelled[0]![0]}`);
  };
  for (const parameter of parameters) {
    const name = parameterName(parameter);
    const options = spelled.filter(([target]) => target === name).map(([, value]) => value);
    // Refuse surplus arguments before the command line takes them, so that a second key is not run as a command.
    if (parameter.startsWith("-- ")) refuseSurplus();
    if (parameter.includes("...")) named[name] = [...options, ...left.splice(0)];
    else if (options.length > 1) throw new UsageError(`${name} is given twice`);
    else if (options.length === 1) named[name] = options[0];
    else if (parameter.endsWith("?")) named[name] = left.length > kept ? left.shift() : undefined;
    else if (left.length > 0) named[name] = left.shift();
    else throw new UsageError(`${name} is missing`);
  }
  if (left.length === 0) return named;
  refuseSurplus();
  throw new SurplusArgument(left);
}

/**
 * Throws if an argument that is about to be stored was not UTF-8. The runtime has already replaced the invalid bytes,
 * so it looks like U+FFFD itself. Reads and deletions take such a key, because it may exist.
 */
export function refuseGarbled(stored: Readonly<Record<string, string | undefined>>): void {
  for (const [name, text] of Object.entries(stored)) {
    if (!text?.includes("\ufffd")) continue;
    throw new UsageError(
      `the ${name} is not UTF-8 text: convert it with iconv. To store U+FFFD itself, use standard input or HTTP`,
    );
  }
}

const UNIT_BYTES: Readonly<Record<string, number>> = {
  ...{ "": 1, b: 1, kb: 1e3, mb: 1e6, gb: 1e9 },
  ...{ kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30 },
};

/**
 * Parses a size such as `500MB`, `0.5 GB` or `64MiB`. Without a unit it is in bytes. `name` appears in the
 * `UsageError`.
 */
export function parseQuota(text: string, name: string = "SIZE"): number {
  const [, number, unit = ""] = /^(\d+\.?\d*|\.\d+) ?(b|[kmg]i?b|)$/.exec(text.toLowerCase()) ?? [];
  const bytes = Math.round(Number(number) * UNIT_BYTES[unit]!);
  if (bytes >= MIN_QUOTA_BYTES && bytes <= MAX_QUOTA_BYTES) return bytes;
  const size = Number.isFinite(bytes) && unit !== "" ? `, which is ${bytes} bytes` : "";
  throw new UsageError(`${name} is ${JSON.stringify(text)}${size}: use a size from 1kB to 1GB, such as 500MB or 64MiB`);
}
