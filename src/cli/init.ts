import { DEFAULT_SETTINGS, type Settings } from "../node/ports.ts";
import { builtInConfiguration, type ClusterConfiguration } from "../config/configuration.ts";
import { osReason } from "../platform/errors.ts";
import { newSecret, SECRET_FILE } from "../security/secret.ts";
import { type Command, command, EXIT } from "./shared/command.ts";
import { asTyped } from "./shared/self.ts";
import type { Terminal } from "./shared/terminal.ts";

const FILE = "paxos.json";

type Key = Exclude<keyof ClusterConfiguration, "source" | "settings">;

const KEYS: Readonly<Record<Key, string>> = {
  cluster: "the name of the cluster; nodes ignore messages from clusters with other names (default: unnamed)",
  nodes:
    'the nodes of the initial cluster, 2 to 31, each as "NAME": { "host": HOST, "port": PORT }; machines also find running nodes here',
  join: "true: the nodes only join a running cluster, and never found one (default: false)",
  stateDir: "where nodes keep their state (default: a directory of this user, see `paxos help`)",
  secretFile: "the file with the secret of the cluster (default: no secret)",
  node: "the file of your own state machine, for `serve` and `sim` without --node (default: the built-in machine)",
};

/** All in milliseconds. */
const TIMES: Readonly<Record<keyof Settings, string>> = {
  leaseWindowMs: "how long a master keeps its lease, the same on all nodes",
  retransmitMinMs: "the shortest pause before a message is sent again; it doubles",
  retransmitMaxMs: "the longest such pause",
  backoffMinMs: "how long a refused proposer waits at most, the first time; it doubles",
  backoffMaxMs: "the longest such wait",
  takeoverMs: "when another node finishes an instance that its proposer has left undecided",
  syncIntervalMs: "how often a node sends a random peer its instance",
  joinIntervalMs: "the first pause before a node without a vote asks again; it doubles up to syncIntervalMs",
  foundingMs: "how long a founder waits for all others before a majority is enough",
};

const TIME_ROWS = Object.entries(TIMES).map(([key, text]) => [
  key,
  `${text} (default: ${DEFAULT_SETTINGS[key as keyof Settings]})`,
]);

export const init: Command = command({
  name: "init",
  summary: `write a configuration file, ${FILE}`,
  options: { secret: `also write ${SECRET_FILE}, a password for all nodes and clients` },
  help: [
    `Writes ${FILE} into this directory: a new cluster, with nodes A, B and C on this machine. Edit the addresses, and copy the file to ` +
    "all machines. Existing files are never changed.",
    "A cluster that other machines can reach needs the secret. With it, nodes ignore everybody who does not have it. A cluster " +
    "that already runs gets one with `paxos secret add`.",
  ],
  tables: {
    [`Keys of ${FILE}; relative paths start at its directory:`]: KEYS,
    "Keys for times, in milliseconds, which few clusters need:": Object.fromEntries(TIME_ROWS),
  },
  examples: {
    "paxos init": "a cluster on this machine",
    "paxos init --secret": "a cluster on several machines",
  },
}, ({ secret }, terminal) => {
  if (secret) {
    if (!write(terminal, SECRET_FILE, newSecret(), 0o600)) return EXIT.no;
    terminal.print(`wrote ${SECRET_FILE}: copy it to all nodes and clients, readable by its owner only (mode 0600)`);
    if (exists(FILE)) {
      terminal.print(`${FILE} exists: add "secretFile": "${SECRET_FILE}" to it, for all nodes and clients`);
      return EXIT.done;
    }
  }
  const configuration = {
    cluster: `cluster-${crypto.randomUUID().slice(0, 8)}`,
    nodes: Object.fromEntries(builtInConfiguration.nodes),
    ...(secret && { secretFile: SECRET_FILE }),
  };
  if (!write(terminal, FILE, `${JSON.stringify(configuration, null, 2)}\n`)) return EXIT.no;
  terminal.print(asTyped(`wrote ${FILE}: give it to all nodes, then start each of them: paxos serve A`));
  return EXIT.done;
});

function write(terminal: Terminal, path: string, text: string, mode?: number): boolean {
  try {
    Deno.writeTextFileSync(path, text, { createNew: true, ...(mode !== undefined && { mode }) });
    return true;
  } catch (error) {
    if (error instanceof Deno.errors.NotCapable) throw error;
    const whatToDo = error instanceof Deno.errors.AlreadyExists
      ? "edit it, or move it away first"
      : "go to a directory in which you may write";
    terminal.note(`error: cannot write ${path}: ${osReason(error)}: ${whatToDo}`);
    return false;
  }
}

function exists(path: string): boolean {
  try {
    return Deno.lstatSync(path).isFile;
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return false;
    throw error;
  }
}
