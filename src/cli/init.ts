import { DEFAULT_SETTINGS, type Settings } from "../node/ports.ts";
import {
  builtInConfiguration,
  type ClusterConfiguration,
  loadConfiguration,
  parseConfiguration,
} from "../system/config/configuration.ts";
import { DEFAULT_PORT, parseNodeList } from "../system/config/environment.ts";
import { readText } from "../system/config/text_file.ts";
import { isLoopback, literal } from "../system/net/addresses.ts";
import { osReason, ReportedError, UsageError } from "../system/platform/errors.ts";
import { newSecret, SECRET_FILE } from "../system/security/secret.ts";
import { absentAsNull } from "../system/storage/atomic_file.ts";
import { statePath } from "../system/storage/state_store.ts";
import { type Command, command, EXIT } from "./shared/command.ts";
import { replaceFile } from "./shared/replace_file.ts";
import { withProgramName } from "./shared/self.ts";
import { stateDirectory } from "./shared/state_directory.ts";
import type { Terminal } from "./shared/terminal.ts";

const FILE = "paxos.json";

type Key = Exclude<keyof ClusterConfiguration, "source" | "http" | "settings">;

const KEYS: Readonly<Record<Key, string>> = {
  cluster: "the name of the cluster; nodes ignore messages from clusters with other names (default: unnamed)",
  nodes:
    'the initial members, 1 to 31, each as "NAME": { "host": HOST, "port": PORT }; also used to find a running cluster',
  join: "true: nodes only join a running cluster, and never bootstrap one (default: false)",
  waitForAll: "true: the nodes create the cluster without `paxos create`, once all of them run and are empty",
  stateDir: "the state directory (default: a per-user directory, see `paxos help`)",
  secretFile: "the file with the secret of the cluster (default: no secret)",
  node: "the source file of a state machine, for `serve` and `sim` without --node (default: the key-value store)",
};

/** All in milliseconds. */
const TIMES: { readonly [K in keyof Settings]: string } = {
  leaseWindowMs: "duration of the master lease",
  retransmitMinMs: "initial retransmission interval; doubles with each attempt",
  retransmitMaxMs: "maximum retransmission interval",
  backoffMinMs: "initial limit of a rejected proposer's random backoff; doubles with each attempt",
  backoffMaxMs: "maximum backoff",
  takeoverMs: "delay before another node finishes an instance that its proposer left undecided",
  syncIntervalMs: "how often a node sends its instance number to a peer; also paces heartbeats and copy detection",
  joinIntervalMs: "initial interval between a node's requests to be admitted; doubles up to syncIntervalMs",
  foundingMs: "how long a starting node waits for all members before a majority is enough",
};

const TIME_ROWS = Object.entries(TIMES).map(([key, text]) => [
  key,
  `${text} (default: ${DEFAULT_SETTINGS[key as keyof Settings]})`,
]);

export const init: Command = command({
  name: "init",
  summary: `write a configuration file, ${FILE}`,
  parameters: ["NAME=HOST..."],
  options: {
    secret: `also write ${SECRET_FILE}, the shared secret of all nodes and clients; implied if a HOST is not loopback`,
    "wait-for-all": "let the nodes create the cluster by themselves, once all of them run and are empty (waitForAll)",
    "state-dir DIR": "the directory in which the nodes will keep their state (stateDir)",
    join: `once the cluster runs: set "join" in the existing ${FILE}, so that the nodes never create another`,
  },
  help: [
    `Writes ${FILE} for a new cluster into this directory. By default, the cluster has nodes A, B and C on this host. HOST may end in :PORT ` +
    `(default: ${DEFAULT_PORT}). Copy the file to all hosts. Only --join changes an existing file. ` +
    "If the built-in cluster has run without a file, --join writes one for it.",
    "A cluster that other hosts can reach needs a secret: nodes then ignore unauthenticated messages. To add one to " +
    "a running cluster, use `paxos secret add`.",
  ],
  tables: {
    [`Keys of ${FILE}; relative paths start at its directory:`]: KEYS,
    "Timing keys, in milliseconds (rarely needed):": Object.fromEntries(TIME_ROWS),
  },
  examples: {
    "paxos init": "a cluster on this host",
    "paxos init A=host1 B=host2 C=host3": "a cluster on several hosts",
  },
}, (given, terminal) => {
  const named = given["NAME=HOST"];
  const isBare = named.length === 0 && given["state-dir"] === undefined && !given["wait-for-all"];
  if (given.join && (!isBare || given.secret)) throw new UsageError(`--join changes an existing ${FILE}: use it alone`);
  if (given.join) return usesBuiltInCluster(terminal) ? writeBuiltInWithJoin(terminal) : setJoin(terminal);
  const nodes = named.length === 0 ? builtInConfiguration.nodes : parseNodeList(named, (why) => new UsageError(why));
  const isReachable = nodes.values().some(({ host }) => host !== "localhost" && !literal(host)?.every(isLoopback));
  // Running this once on each host would create a cluster on each.
  if (isReachable && nodes.size === 1) {
    throw new UsageError("name all nodes of the cluster; for a single node on this host, use A=127.0.0.1");
  }
  const secret = given.secret || isReachable;
  const configuration = {
    cluster: `cluster-${crypto.randomUUID().slice(0, 8)}`,
    nodes: Object.fromEntries(nodes),
    ...(given["wait-for-all"] && { waitForAll: true }),
    ...(secret && { secretFile: SECRET_FILE }),
    stateDir: given["state-dir"],
  };
  const text = `${JSON.stringify(configuration, null, 2)}\n`;
  parseConfiguration(text, `the new ${FILE}`);
  // Only a bare --secret may add to an existing configuration.
  if (secret && (!exists(FILE) || isBare)) {
    if (!write(terminal, SECRET_FILE, newSecret(), 0o600)) return EXIT.no;
    terminal.print(`wrote ${SECRET_FILE}: copy it to all nodes and clients, readable by its owner only (mode 0600)`);
    if (exists(FILE)) {
      terminal.print(`${FILE} exists: add "secretFile": "${SECRET_FILE}" to it, for all nodes and clients`);
      return EXIT.done;
    }
  }
  if (!write(terminal, FILE, text)) return EXIT.no;
  const hidden = ["PAXOS_NODES", "PAXOS_URLS"].filter((name) => terminal.env(name)).join(" and ");
  if (hidden) terminal.note(`warning: commands in this directory now use ${FILE} instead of ${hidden}`);
  const [first] = nodes.keys();
  terminal.print(withProgramName(`wrote ${FILE}: give it to all nodes, then start each of them: paxos serve ${first}`));
  const isOneHost = !isReachable || new Set(nodes.values().map(({ host }) => host)).size === 1;
  if (!isOneHost && !given["wait-for-all"]) {
    terminal.print(withProgramName("when all of them run, create the cluster: paxos create"));
  }
  return EXIT.done;
});

/** Requires a state file, so that on the host of another cluster, --join in the wrong directory is an error. */
function usesBuiltInCluster(terminal: Terminal): boolean {
  if (exists(FILE) || loadConfiguration({ env: (name) => terminal.env(name) }) !== builtInConfiguration) return false;
  const { cluster, nodes } = builtInConfiguration;
  const stateDir = stateDirectory(undefined, builtInConfiguration, terminal);
  return [...nodes.keys()].some((name) => exists(statePath(stateDir, cluster, name)));
}

function writeBuiltInWithJoin(terminal: Terminal): number {
  const { cluster, nodes } = builtInConfiguration;
  const text = JSON.stringify({ cluster, nodes: Object.fromEntries(nodes), join: true }, null, 2);
  if (!write(terminal, FILE, `${text}\n`)) return EXIT.no;
  terminal.print(
    `wrote ${FILE} with "join": true for the built-in cluster: run its nodes and commands in this directory`,
  );
  return EXIT.done;
}

/** Sets "join" in the configuration file. It edits the text in place, to keep comments and layout. */
function setJoin(terminal: Terminal): number {
  const advice = "Run this in its directory. For the built-in cluster, which has no file, first run `paxos init` " +
    `and set "cluster" to "${builtInConfiguration.cluster}"`;
  const text = readText(FILE, "the configuration file", advice);
  const joins = (text: string): boolean => parseConfiguration(text, FILE).join;
  const replaced = text.replace(/("join"\s*:\s*)false/g, "$1true");
  const added = text.replace(/^(?:\s|\/\/[^\n]*\n|\/\*[^]*?\*\/)*\{/, '$&\n  "join": true,');
  const edited = [text, added, replaced].find(joins);
  if (edited === undefined) throw new ReportedError(`Cannot change ${FILE}: set "join" to true with an editor.`);
  replaceFile(FILE, "the configuration file", new TextEncoder().encode(edited), 0o644);
  terminal.print(`set "join": true in ${FILE}: copy it to all nodes; they need no restart`);
  return EXIT.done;
}

function write(terminal: Terminal, path: string, text: string, mode?: number): boolean {
  try {
    Deno.writeTextFileSync(path, text, { createNew: true, ...(mode !== undefined && { mode }) });
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotCapable) throw error;
    const whatToDo = error instanceof Deno.errors.AlreadyExists
      ? "edit it, or move it away first"
      : "change to a writable directory";
    terminal.note(`error: cannot write ${path}: ${osReason(error)}: ${whatToDo}`);
    return false;
  }
}

function exists(path: string): boolean {
  return absentAsNull(() => Deno.lstatSync(path))?.isFile ?? false;
}
