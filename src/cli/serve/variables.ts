// Takes the arguments of `paxos serve` from the environment. Each option has a variable, derived from its name.
import { builtInConfiguration, type ClusterConfiguration } from "../../system/config/configuration.ts";
import {
  CLUSTER_KEYS,
  type Environment,
  ENVIRONMENT_SOURCE,
  formsOf,
  isOn,
  parseSwitch,
  readVariable,
  textOf,
  variableOf,
} from "../../system/config/environment.ts";
import { detailOf } from "../../system/platform/errors.ts";

type Options = Readonly<Record<string, string>>;
type Arguments = Readonly<Record<string, string | boolean | undefined>>;

/** These options get no variable here, because they select the configuration or override one of its settings. */
const WITHOUT_VARIABLE = ["config", "state-dir", "join", "node"];
/** An option on the command line also overrides the variable of its opposite. */
const OPPOSITES: Options = { quiet: "verbose", verbose: "quiet" };

/** Returns the name of the environment variable for each argument of `paxos serve`. */
export function variablesOf(options: Options): Map<string, string> {
  const rows = Object.keys(options).flatMap((option): [string, string][] => {
    const [name = "", value] = option.split(" ");
    return WITHOUT_VARIABLE.includes(name) ? [] : [[name, variableOf(value === "FILE" ? `${name}-file` : name)]];
  });
  // Not PAXOS_NAME, which `elect` sets for its command.
  return new Map([["NODE", "PAXOS_NODE_NAME"], ...rows]);
}

/** Fills in what the command line leaves out, if the environment configures this node. */
export function withVariables<G extends Arguments>(
  typed: G,
  options: Options,
  { source }: ClusterConfiguration,
  env: Environment,
): { readonly given: G; readonly warnings: string[] } {
  const variables = variablesOf(options);
  const settings = CLUSTER_KEYS.map(variableOf).flatMap(formsOf);
  const all = [...settings, ...[...variables.values()].flatMap(formsOf)];
  const isBuiltIn = source === builtInConfiguration.source;
  const ignored = (names: readonly string[], why: string): string[] => {
    const set = names.filter((name) => textOf(env, name) !== undefined);
    return set.length === 0 ? [] : [`ignoring ${set.join(", ")}, because ${why}`];
  };
  const noNodes = "PAXOS_NODES lists no NAME=HOST";
  // Ignore the variables unless PAXOS_NODES or PAXOS_DEV is set, because scripts may use names such as
  // PAXOS_HTTP themselves.
  const isDev = isBuiltIn && typed.NODE === undefined && isOn(textOf(env, "PAXOS_DEV") ?? "");
  if (source !== ENVIRONMENT_SOURCE && !isDev) {
    const why = !isBuiltIn
      ? `${source} configures this node`
      : typed.dev || (typed.NODE === undefined && textOf(env, "PAXOS_DEV"))
      ? "PAXOS_DEV is not true"
      : noNodes;
    const typos = isBuiltIn ? typosOf(all, env) : [];
    return { given: typed, warnings: [...ignored(all, why), ...typos] };
  }
  const given: Record<string, Arguments[string]> = { ...typed };
  for (const [name, variable] of variables) {
    if ((typed[name] ?? false) !== false || typed[OPPOSITES[name] ?? name]) continue;
    const text = readVariable(env, variable);
    if (text !== undefined) given[name] = typed[name] === false ? parseSwitch(text, variable) : text;
  }
  const warnings = [...isDev ? ignored(settings, noNodes) : [], ...typosOf(all, env)];
  return { given: given as G, warnings };
}

/** Returns the message of an error, with the variables behind the options that it names. */
export function nameVariables(error: Error, options: Options, typed: Arguments, given: Arguments): string {
  const { message } = error;
  const named = new Set(message.match(/(?<=--)[a-z-]+/g));
  if (detailOf(error)?.code === "unknown_node") named.add("NODE");
  const origins = [...variablesOf(options)].filter(([name]) => named.has(name) && given[name] !== typed[name])
    .map(([name, variable]) => formsOf(variable).find((form) => given[name] === `$${form}`) ?? variable);
  return origins.length === 0 ? message : `${origins.join(", ")}: ${message}`;
}

/** Listing the environment needs permission for all of it, so this looks up the likely misspellings instead. */
function typosOf(known: readonly string[], env: Environment): string[] {
  return known.filter((name) => textOf(env, name) === undefined).flatMap((name) =>
    [...new Set(misspellingsOf(name.slice("PAXOS_".length)))].map((wrong) => `PAXOS_${wrong}`)
      .filter((wrong) => !known.includes(wrong) && textOf(env, wrong) !== undefined)
      .map((wrong) => `ignoring ${wrong}: did you mean ${name}?`)
  );
}

/**
 * Returns likely misspellings of a name. None may end in a suffix that Kubernetes adds to a service's name, such as
 * _PORT.
 */
function misspellingsOf(name: string): string[] {
  const slips = [...name].flatMap((letter, at) => {
    const before = name.slice(0, at);
    const after = name.slice(at + 1);
    return [before + after, before + letter + letter + after, before + after.slice(0, 1) + letter + after.slice(1)];
  });
  const stem = name.replace(/_(FILE|DIR|MS)$/, "");
  const suffixes = stem === name ? ["S", "_NAME", "_ADDR", "_ADDRESS"] : ["", "_PATH"];
  return [...slips, name.replaceAll("_", ""), ...suffixes.map((suffix) => stem + suffix)];
}
