// Loads and validates `paxos.json`, or the variables that replace it.
import { DEFAULT_SETTINGS, type Settings } from "../../node/ports.ts";
import type { NodeAddress } from "../net/addresses.ts";
import { ConfigurationError, isNamed, osCode, osReason } from "../platform/errors.ts";
import {
  APPLICATION_KEYS,
  CLUSTER_KEYS,
  type Environment,
  ENVIRONMENT_SOURCE,
  environmentDocument,
} from "./environment.ts";
import { fieldsOf, type JsonDocument, parseJson, refuse } from "./json_document.ts";
import { dirname, isAbsolute, join } from "../platform/paths.ts";
import { platform } from "../platform/platform.ts";
import { decodeText, readBytes } from "./text_file.ts";
import { unknownNode } from "./unknown_node.ts";

/** How an application reaches a cluster without its secret. */
export interface HttpAccess {
  /** The `--http` addresses of some nodes, or of a proxy, such as `https://a.example.com:8443`. */
  readonly urls: readonly string[];
  /** The bearer token. */
  readonly token?: string | undefined;
  /** A file with the token, instead of `token`. The client reloads it when it changes. */
  readonly tokenFile?: string | undefined;
  /** A file with the PEM certificates of a private issuer. The client reloads it too. */
  readonly caFile?: string | undefined;
}

/** The content of a configuration file. */
export interface ClusterConfiguration {
  /** The path of the file, `the environment` or `built-in configuration`. */
  readonly source: string;
  /** The name of the cluster. Nodes ignore messages from clusters with other names. */
  readonly cluster: string;
  /** Whether the nodes only join an existing cluster and never bootstrap one. */
  readonly join: boolean;
  /**
   * Whether the nodes create the cluster by themselves, once all run and are empty. On one host, they do by default.
   */
  readonly waitForAll?: boolean;
  /** The addresses of the 1 to 31 initial members. After bootstrap, the chain holds the member list. */
  readonly nodes: ReadonlyMap<string, NodeAddress>;
  /** The directory of the state files. The default depends on the platform (see `defaultStateDir`). */
  readonly stateDir?: string;
  /** The file with the shared secret. Without it, messages are unauthenticated. */
  readonly secretFile?: string;
  /** The file of the state machine or node class. It is code, so only `serve` and `sim` load it. */
  readonly node?: string;
  /** Timeouts and intervals. */
  readonly settings: Settings;
  /** Set in an application's configuration, which has no `nodes`. */
  readonly http?: HttpAccess;
}

export interface LoadOptions {
  /** The file given with `--config`. */
  readonly configFile?: string | undefined;
  readonly env?: Environment;
  /** Whether to accept an application's configuration, which has `urls` instead of `nodes`. */
  readonly allowsUrls?: boolean;
  /** Whether a single node may have port 0. Only its own process then knows its address. */
  readonly allowsAnyPort?: boolean;
  readonly readFile?: (path: string) => Uint8Array;
}

/** The name of a cluster whose configuration gives none. */
export const UNNAMED = "unnamed";

/** The `source` of a configuration that a program has passed as an object. */
export const INLINE_SOURCE = "the given configuration";

/** Three local nodes: A, B, C on 127.0.0.1:1234, 1235, 1236. */
export const builtInConfiguration: ClusterConfiguration = {
  source: "built-in configuration",
  cluster: "local",
  join: false,
  nodes: new Map(["A", "B", "C"].map((name, index) => [name, { host: "127.0.0.1", port: 1234 + index }])),
  settings: DEFAULT_SETTINGS,
};

/**
 * Loads the file given with `--config`, or `$PAXOS_CONFIG`, or `paxos.json` in the current directory. Without any,
 * reads the PAXOS_* variables, or else returns the built-in configuration. Throws a `ConfigurationError` if the source
 * cannot be used.
 */
export function loadConfiguration(options: LoadOptions = {}): ClusterConfiguration {
  const { configFile, env = platform.env, readFile = readBytes } = options;
  // If `--config` is given, the environment variable is not read, and needs no permission.
  const fromEnvironment = configFile === undefined ? env("PAXOS_CONFIG") || undefined : undefined;
  const named = configFile ?? fromEnvironment;
  const path = named ?? "paxos.json";
  let bytes: Uint8Array;
  try {
    bytes = readFile(path);
  } catch (error) {
    if (named === undefined && osCode(error) === "ENOENT") {
      const document = environmentDocument(env, options.allowsUrls ?? false);
      return document === null ? builtInConfiguration : validate(document, options);
    }
    if (isNamed(error, "NotCapable")) throw error;
    const by = configFile !== undefined ? "named by --config" : named ? "named by $PAXOS_CONFIG" : "found here";
    throw new ConfigurationError(
      `Cannot read the configuration file ${JSON.stringify(path)} (${by}): ${osReason(error)}. ` +
        `Name a file that can be read, or write one with: paxos init`,
      { cause: error },
    );
  }
  return parseConfiguration(decodeText(bytes, path), path, options);
}

/** Returns the file that a configuration came from, if any. */
export function fileOf({ source }: Pick<ClusterConfiguration, "source">): string | undefined {
  return [builtInConfiguration.source, ENVIRONMENT_SOURCE, INLINE_SOURCE].includes(source) ? undefined : source;
}

/** Reads the addresses again from the same file. Returns none if the file now describes another cluster. */
export function currentNodes({ source, cluster }: ClusterConfiguration): Record<string, NodeAddress> {
  const current = fileOf({ source }) === undefined ? null : loadConfiguration({ configFile: source });
  return current?.cluster === cluster ? Object.fromEntries(current.nodes) : {};
}

/**
 * Parses a configuration, allowing comments and trailing commas. Relative paths are resolved against the directory of
 * `source`.
 */
export function parseConfiguration(text: string, source: string, options: LoadOptions = {}): ClusterConfiguration {
  return validate(parseJson(text, source), options);
}

function validate(document: JsonDocument, options: LoadOptions): ClusterConfiguration {
  const { source } = document;
  if ("urls" in fieldsOf(document, "", document.value)) {
    const http = parseHttpAccess(document);
    if (options.allowsUrls) return applicationConfiguration(source, http);
    throw new ConfigurationError(
      source === ENVIRONMENT_SOURCE
        ? "PAXOS_URLS is for applications. This needs the cluster's own configuration: set PAXOS_NODES, or use --config."
        : `${source} has "urls", so it is for applications. This needs the cluster's own configuration, with its "nodes" and ` +
          "secret: name that with --config.",
    );
  }
  const fields = fieldsOf(document, "", document.value, CLUSTER_KEYS);
  const { cluster, join: joins = false, waitForAll, nodes, stateDir, secretFile, node, ...timing } = fields;
  return {
    source,
    cluster: parseCluster(document, cluster),
    join: parseFlag(document, "join", joins),
    ...(waitForAll === undefined ? {} : { waitForAll: parseFlag(document, "waitForAll", waitForAll) }),
    nodes: parseNodes(document, nodes, options.allowsAnyPort ?? false),
    ...(stateDir === undefined ? {} : { stateDir: parsePath(document, "stateDir", stateDir) }),
    ...(secretFile === undefined ? {} : { secretFile: parsePath(document, "secretFile", secretFile) }),
    ...(node === undefined ? {} : { node: parsePath(document, "node", node) }),
    settings: parseSettings(document, timing),
  };
}

function parseFlag(document: JsonDocument, key: string, value: unknown): boolean {
  return typeof value === "boolean" ? value : refuse(document, key, value, "use true or false");
}

export function applicationConfiguration(source: string, http: HttpAccess): ClusterConfiguration {
  return { source, cluster: UNNAMED, join: true, nodes: new Map(), settings: DEFAULT_SETTINGS, http };
}

function parseHttpAccess(document: JsonDocument): HttpAccess {
  const { token, ...fields } = fieldsOf(document, "", document.value);
  // Refuse it here, because the usual error for an unknown key would print the token.
  if (token !== undefined) refuse(document, "token", "...", 'put it into a file, and name that with "tokenFile"');
  const { urls, ...files } = fieldsOf(document, "", fields, APPLICATION_KEYS);
  if (!Array.isArray(urls) || urls.length === 0 || urls.some((url) => typeof url !== "string")) {
    return refuse(document, "urls", urls, 'use a list such as ["https://a.example.com:8443"]');
  }
  const paths = Object.entries(files).map(([key, path]) => [key, parsePath(document, key, path)]);
  return { urls, ...Object.fromEntries(paths) };
}

/** Returns the address of a node. Throws a `ConfigurationError` if the configuration does not contain it. */
export function nodeAddress(configuration: ClusterConfiguration, name: string): NodeAddress {
  const address = configuration.nodes.get(name);
  if (address !== undefined) return address;
  throw unknownNode(name, [...configuration.nodes.keys()], " Name one of them.", configuration.source);
}

/**
 * Returns the default directory for state on this platform. `os` is like `Deno.build.os`. Throws a `ConfigurationError`
 * if an environment variable is missing.
 */
export function defaultStateDir(os: string, env: Environment): string {
  if (os === "windows") return `${fromEnv(env, "LOCALAPPDATA")}\\paxos`;
  if (os === "darwin") return `${fromEnv(env, "HOME")}/Library/Application Support/paxos`;
  const stateHome = env("XDG_STATE_HOME");
  // According to the XDG base directory specification, relative paths are invalid and must be ignored.
  return stateHome?.startsWith("/") ? `${stateHome}/paxos` : `${fromEnv(env, "HOME")}/.local/state/paxos`;
}

function fromEnv(env: Environment, name: string): string {
  const value = env(name);
  if (value) return value;
  throw new ConfigurationError(
    `Cannot determine the state directory: the environment variable ${name} is not set. Name a directory with --state-dir.`,
  );
}

function parseCluster(document: JsonDocument, value: unknown): string {
  if (value === undefined) return UNNAMED;
  if (typeof value === "string" && NAME.test(value)) return value;
  return refuse(document, "cluster", value, `give the cluster a name that no other cluster has, ${NAME_RULE}`);
}

const NAME = /^[A-Za-z0-9_][A-Za-z0-9_.-]{0,63}$/;
const NAME_RULE = 'use 1 to 64 letters, digits, "_", "." or "-", not starting with "." or "-"';

function parseNodes(document: JsonDocument, value: unknown, allowsAnyPort: boolean): Map<string, NodeAddress> {
  const entries = Object.entries(fieldsOf(document, "nodes", value));
  for (const [name] of entries) {
    const key = `nodes.${name}`;
    if (document.repeated.has(key)) refuse(document, key, name, "the file names this node twice, keep one of them");
  }
  if (entries.length === 0 || entries.length > 31) {
    refuse(document, "nodes", value, `it names ${entries.length} nodes, a cluster has 1 to 31`);
  }
  const nodes = new Map<string, NodeAddress>();
  for (const [name, node] of entries) {
    const key = `nodes.${name}`;
    const refuseName = (why: string): never => refuse(document, "nodes", name, why, key);
    if (!NAME.test(name)) refuseName(`a node's name becomes a file name, ${NAME_RULE}`);
    // Checked on every platform, because all hosts share one configuration.
    if (/^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i.test(name)) {
      refuseName("Windows reserves that name for a device, use another name");
    }
    const fields = fieldsOf(document, key, node, ["host", "port"]);
    const host = parseHost(document, `${key}.host`, fields.host);
    if (allowsAnyPort && entries.length > 1 && fields.port === 0) {
      refuse(document, `${key}.port`, 0, "the other nodes could not find this one, give each node a fixed port");
    }
    if (!allowsAnyPort && entries.length === 1 && fields.port === 0) {
      refuse(document, `${key}.port`, 0, "clients could not find this node, give it a fixed port");
    }
    const port = parseInteger(document, `${key}.port`, fields.port, entries.length === 1 ? 0 : 1, 65_535);
    for (const [other, address] of nodes) {
      if (other.toLowerCase() === name.toLowerCase()) {
        refuseName(`a file system that ignores case would take it for ${other}, use another name`);
      }
      if (address.host.toLowerCase() === host.toLowerCase() && address.port === port) {
        refuse(document, key, node, `that is the address of node ${other}, give each node its own`);
      }
    }
    nodes.set(name, { host, port });
  }
  return nodes;
}

function parseHost(document: JsonDocument, key: string, value: unknown): string {
  const name = /^[A-Za-z0-9_.-]+$/;
  const ipv6 = /^(?=.*:.*:)[0-9A-Fa-f:.]+(%\w+)?$/;
  if (typeof value !== "string" || !(name.test(value) || ipv6.test(value))) {
    return refuse(document, key, value, "use a host name or an IP address, without port or brackets");
  }
  // Peers are recognized by the address of their datagrams, which is never a wildcard.
  if (/^[0:.]+$/.test(value)) {
    const advice = "use an address that the other nodes can send to, and start this node with --listen 0.0.0.0";
    refuse(document, key, value, advice);
  }
  return value;
}

function parsePath(document: JsonDocument, key: string, value: unknown): string {
  if (typeof value !== "string" || value === "" || value.includes("\0")) {
    return refuse(document, key, value, "use a path");
  }
  return isAbsolute(value) ? value : join(dirname(document.source), value);
}

function parseSettings(document: JsonDocument, given: Record<string, unknown>): Settings {
  const entries = Object.entries(given).map(([key, value]) => {
    const min = key === "leaseWindowMs" ? 150 : 1;
    return [key, parseInteger(document, key, value, min, 86_400_000)] as const;
  });
  const settings: Settings = { ...DEFAULT_SETTINGS, ...Object.fromEntries(entries) };
  for (const [min, max] of [["retransmitMinMs", "retransmitMaxMs"], ["backoffMinMs", "backoffMaxMs"]] as const) {
    if (settings[min] <= settings[max]) continue;
    refuse(document, min, settings[min], `it is above ${max}, ${settings[max]}`, min in given ? min : max);
  }
  return settings;
}

function parseInteger(document: JsonDocument, key: string, value: unknown, min: number, max: number): number {
  const number = typeof value === "string" && /^\d+$/.test(value) ? Number(value) : value;
  if (typeof number === "number" && Number.isInteger(number) && number >= min && number <= max) return number;
  return refuse(document, key, value, `use a whole number from ${min} to ${max}`);
}
