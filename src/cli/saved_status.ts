// `paxos status --saved`: prints what a node has on its disk, without asking the node or changing its files.
import { type Owner, StateDamage } from "../node/node_state.ts";
import { proposalIdToJson } from "../server/http/field_json.ts";
import { type ClusterConfiguration, loadConfiguration, nodeAddress } from "../system/config/configuration.ts";
import { ENVIRONMENT_SOURCE, forNode, readVariable } from "../system/config/environment.ts";
import { osCode, osReason, StateError, UsageError } from "../system/platform/errors.ts";
import { escapeForTerminal } from "../system/platform/escape.ts";
import { findStateFile } from "../system/storage/legacy/border.ts";
import { readLatestState } from "../system/storage/legacy/stored_file.ts";
import type { StoredState } from "../system/storage/legacy/stored_state.ts";
import { EXIT } from "./shared/command.ts";
import { stateDirectory } from "./shared/state_directory.ts";
import type { Terminal } from "./shared/terminal.ts";

interface SavedOptions {
  readonly NODE: readonly string[];
  readonly config: string | undefined;
  readonly "state-dir": string | undefined;
  readonly json: boolean;
}

const WHERE = "Run this on the node's host, with the user, configuration and --state-dir of its `paxos serve`.";

export function printSaved(given: SavedOptions, terminal: Terminal): number {
  const configuration = loadConfiguration({ configFile: given.config, env: forNode((name) => terminal.env(name)) });
  const name = nodeName(given.NODE, configuration, terminal);
  const stateDir = stateDirectory(given["state-dir"], configuration, terminal);
  const owner = { name, cluster: configuration.cluster };
  const { path, state: { instanceNumber, acceptor, snapshot } } = read(stateDir, owner);
  const fields = {
    uid: name,
    state_path: path,
    node_instance_number: instanceNumber,
    promised_id: proposalIdToJson(acceptor.promisedId),
    accepted_id: proposalIdToJson(acceptor.acceptedId),
    accepted: acceptor.acceptedValue,
    members: snapshot.members.members.map((member) => member.name),
  };
  // The escapes for a terminal are those of JSON, so the output stays valid.
  const encode = (json: unknown) => escapeForTerminal(JSON.stringify(json));
  const lines = Object.entries(fields).map(([key, value]) => `  "${key}": ${encode(value)}`);
  return terminal.print(given.json ? encode(fields) : `{\n${lines.join(",\n")}\n}`) ? EXIT.done : EXIT.unknown;
}

/** Without an argument, returns the node that `serve` would run. */
function nodeName(typed: readonly string[], configuration: ClusterConfiguration, terminal: Terminal): string {
  const { source, nodes } = configuration;
  const [first] = nodes.keys();
  const variable = source === ENVIRONMENT_SOURCE ? readVariable((name) => terminal.env(name), "PAXOS_NODE_NAME") : null;
  const name = typed[0] ?? variable ?? (nodes.size === 1 ? first : undefined);
  if (name === undefined || typed.length > 1) {
    throw new UsageError(`--saved reads the file of one node: name it, as in \`paxos status ${first} --saved\``);
  }
  // This throws for a name that the configuration lacks.
  nodeAddress(configuration, name);
  return name;
}

function read(stateDir: string, owner: Owner): { path: string; state: StoredState } {
  const path = findStateFile(stateDir, owner);
  const failure = (why: string, advice: string) =>
    new StateError(`Cannot read the state of node ${owner.name} from ${path}: ${why}. ${advice}`.trimEnd());
  let state: StoredState | null;
  try {
    state = readLatestState(path, owner);
  } catch (error) {
    if (osCode(error) !== null) throw failure(osReason(error), WHERE);
    if (!(error instanceof StateDamage)) throw error;
    // The message about a newer file has its own advice.
    throw failure(
      error.message,
      { damaged: "To repair the node, follow the advice of `paxos doctor`.", foreign: WHERE, newer: "" }[error.kind],
    );
  }
  if (state === null) throw failure("the file does not exist", WHERE);
  return { path, state };
}
