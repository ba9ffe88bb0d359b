// Presents the PAXOS_* variables as a document, so that the code that validates `paxos.json` validates them too.
import { type NodeAddress, parseAddress } from "../net/addresses.ts";
import { DEFAULT_SETTINGS } from "../../node/ports.ts";
import { ConfigurationError, osCode, osReason } from "../platform/errors.ts";
import { platform } from "../platform/platform.ts";
import { excerpt, type JsonDocument } from "./json_document.ts";

/** Returns an environment variable, like `Deno.env.get`. */
export type Environment = (name: string) => string | undefined;

/** The `source` of a configuration that comes from variables. */
export const ENVIRONMENT_SOURCE = "the environment";
export const DEFAULT_PORT = 1234;

/** The keys of a cluster's configuration, and of an application's. Each has a variable. */
export const CLUSTER_KEYS: readonly string[] = [
  ...["cluster", "join", "waitForAll", "nodes", "stateDir", "secretFile", "node"],
  ...Object.keys(DEFAULT_SETTINGS),
];
export const APPLICATION_KEYS: readonly string[] = ["urls", "tokenFile", "caFile"];

/** The credentials that may be given by value, instead of in the file that `NAME_FILE` names. */
const BY_VALUE: readonly string[] = ["PAXOS_SECRET", "PAXOS_TOKEN", "PAXOS_HTTP_TOKEN"];

/** The keys whose value in a file is neither text nor a number. */
const DECODERS: Readonly<Record<string, (text: string, variable: string) => unknown>> = {
  join: parseSwitch,
  waitForAll: parseSwitch,
  urls: wordsOf,
  nodes: (text, variable) =>
    Object.fromEntries(parseNodeList(wordsOf(text), (why) => new ConfigurationError(`${variable}: ${why}.`))),
};

/** Returns the variable of a key or an option: PAXOS_STATE_DIR for both `stateDir` and `state-dir`. */
export function variableOf(key: string): string {
  return `PAXOS_${key.replace(/-|(?=[A-Z])/g, "_").toUpperCase()}`;
}

/**
 * Returns the variable's name and, for a credential's `_FILE` variable, also the name under which it may be given by
 * value.
 */
export function formsOf(variable: string): string[] {
  return [variable, ...BY_VALUE.filter((name) => variable === `${name}_FILE`)];
}

/** Empty means unset, because that is what templates make of a missing value. */
export function textOf(env: Environment, variable: string): string | undefined {
  return env(variable)?.trim() || undefined;
}

/**
 * Reads a setting. A credential that is given by value becomes a path such as `$PAXOS_SECRET` (see `variableAt`), so no
 * configuration holds it and no message can print it.
 */
export function readVariable(env: Environment, variable: string): string | undefined {
  const text = textOf(env, variable);
  const [, byValue] = formsOf(variable);
  if (byValue !== undefined && textOf(env, byValue) !== undefined) {
    if (text === undefined) return `$${byValue}`;
    throw new ConfigurationError(`Both ${byValue} and ${variable} are set: unset one of them.`);
  }
  if (text !== undefined && /_(SECRET|TOKENS?|KEY)_FILE$/.test(variable)) requireFile(variable, text);
  return text;
}

/** The usual error quotes the path, which may be the credential itself in the wrong variable. */
function requireFile(variable: string, path: string): void {
  try {
    platform.statSync(path);
  } catch (error) {
    if (osCode(error) === null) throw error;
    const reason = osReason(error).replaceAll(path, "...");
    const instead = formsOf(variable).slice(1).map((name) => `, or put the value itself into ${name}`).join("");
    throw new ConfigurationError(`Cannot find the file that ${variable} names: ${reason}. Correct the path${instead}.`);
  }
}

export function isOn(text: string): boolean {
  return /^(true|1|yes|on)$/i.test(text);
}

export function parseSwitch(text: string, variable: string): boolean {
  if (isOn(text)) return true;
  if (/^(false|0|no|off)$/i.test(text)) return false;
  throw new ConfigurationError(`${variable} is ${excerpt(text)}: use true or false.`);
}

/** PAXOS_URLS says where applications connect, so it must neither stop nor configure a node in the same environment. */
export function forNode(env: Environment): Environment {
  return (name) => name === "PAXOS_URLS" ? undefined : env(name);
}

/** Returns `null` unless the variables say where a cluster is. */
export function environmentDocument(env: Environment, prefersUrls: boolean): JsonDocument | null {
  // A script may keep "A B C", "3" or bare addresses there for itself.
  const hasNodes = textOf(env, "PAXOS_NODES")?.includes("=");
  const hasUrls = textOf(env, "PAXOS_URLS") !== undefined;
  if (!hasNodes && !hasUrls) return null;
  const keys = hasUrls && (prefersUrls || !hasNodes) ? APPLICATION_KEYS : CLUSTER_KEYS;
  const entries = keys.flatMap((key) => {
    const text = readVariable(env, variableOf(key));
    return text === undefined ? [] : [[key, DECODERS[key]?.(text, variableOf(key)) ?? text]];
  });
  const value = Object.fromEntries(entries);
  if (value.node !== undefined && Object.hasOwn(value.nodes, value.node)) {
    throw new ConfigurationError("PAXOS_NODE is the file of a state machine: put a node's name into PAXOS_NODE_NAME.");
  }
  return { value, source: ENVIRONMENT_SOURCE, repeated: new Set(), locate: (path) => variableOf(path.split(".")[0]!) };
}

function wordsOf(text: string): string[] {
  return text.match(/[^\s,]+/g) ?? [];
}

/** Parses words of the form `NAME=HOST[:PORT]`. Nodes that share a host and name no port get consecutive ones. */
export function parseNodeList(words: readonly string[], errorOf: (why: string) => Error): Map<string, NodeAddress> {
  const nodes = new Map<string, NodeAddress>();
  for (const word of words) {
    const [, name, address] = /^([^=]+)=(.+)$/.exec(word) ?? [];
    if (name === undefined || address === undefined) {
      throw errorOf(`${JSON.stringify(word)} is not NAME=HOST: write, for example, A=10.0.0.5 or A=db1:1234`);
    }
    if (nodes.has(name)) throw errorOf(`node ${name} is given twice`);
    const host = address.replace(/^\[(.*)\]$/, "$1");
    const taken = [...nodes.values()].filter((node) => node.host === host).map(({ port }) => port);
    let port = DEFAULT_PORT;
    while (taken.includes(port)) port++;
    nodes.set(name, parseAddress(address) ?? { host, port });
  }
  return nodes;
}
