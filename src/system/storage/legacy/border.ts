// Decides which state files a node may open in place. `paxos recover` converts all others.
//
// Nodes must not convert their own files: one may have applied an entry under the old rules that the others still hold
// as a vote, and would apply under today's. A file of 0.9 opens because its vote has the same effect here as there.
import { PROTOCOL_VERSION } from "../../../store/protocol_version.ts";
import type { LogReader } from "../../../node/log/files.ts";
import { type NodeState, type Owner, StateDamage } from "../../../node/node_state.ts";
import { ConfigurationError } from "../../platform/errors.ts";
import { quoted } from "../../platform/shell.ts";
import { exists, type Machine, readIfExists } from "../atomic_file.ts";
import { LogDirectories } from "../log_directory.ts";
import { nameToSetAside, REAL_HOST, statePath, StateStore } from "../state_store.ts";
import { format1Path } from "./format_1.ts";
import { decodeStoredFile } from "./stored_file.ts";
import { hasStoredIndexes } from "./stored_indexes.ts";
import { type StoredState, VERSION_OF_0_9, versionOf, whyCodeIsNeeded } from "./stored_state.ts";

export const AT_FORMAT_1_PATH = "it is from before release 0.1, which moved the state files into a directory";

/** Locks the state file of a node that is starting. Throws a `ReportedError` if the file is elsewhere. */
export function openStateStore(stateDir: string, owner: Owner, machine: Machine = REAL_HOST): StateStore {
  const path = statePath(stateDir, owner.cluster, owner.name);
  const found = findStateFile(stateDir, owner, machine);
  if (found !== path) throw refusal(found, owner.name, AT_FORMAT_1_PATH, machine);
  return StateStore.open(path, machine);
}

/**
 * Returns the state file as a checkpoint; `null` if there is none. One of format 5 is a checkpoint without a journal,
 * whose segments stay in place, so converting it takes one rename. Changes nothing. Throws `StateDamage`, or a
 * `ConfigurationError` if the node cannot open the file in place.
 */
export function readCheckpoint(store: StateStore, owner: Owner): NodeState | null {
  const { path, machine } = store;
  // The file is read under the lock, because the old program could otherwise vote once more.
  const bytes = store.load();
  if (bytes === null) return null;
  const { state } = decodeStoredFile(bytes, owner);
  const reason = whyConversionIsNeeded(state, new LogDirectories(path, machine));
  if (reason !== null) throw refusal(path, owner.name, reason, machine);
  return state as NodeState;
}

/** Returns the usual path of a node's state file, unless it has a file only where format 1 kept it. */
export function findStateFile(stateDir: string, owner: Owner, machine: Machine = REAL_HOST): string {
  const path = statePath(stateDir, owner.cluster, owner.name);
  const earlier = format1Path(stateDir, owner.name);
  const bytes = exists(machine, path) || !exists(machine, earlier) ? null : readIfExists(machine, earlier);
  return bytes === null || isOfOtherCluster(bytes, owner.cluster) ? path : earlier;
}

/** Releases up to 0.9 converted a file of format 1 before they moved it, so one at the old path can name a cluster. */
function isOfOtherCluster(bytes: Uint8Array, cluster: string): boolean {
  try {
    return ![cluster, ""].includes(decodeStoredFile(bytes).owner.cluster);
  } catch (error) {
    if (error instanceof StateDamage) return false;
    throw error;
  }
}

/** Returns why a node cannot open this state in place; `null` if it can. Throws `StateDamage`. */
export function whyConversionIsNeeded(state: StoredState, segments: Pick<LogReader, "read">): string | null {
  const { snapshot, snapshot: { members: { members } }, acceptor: { acceptedValue: vote }, log } = state;
  const version = versionOf(snapshot);
  if (version === PROTOCOL_VERSION || log?.journal !== undefined) return null;
  if (state.instanceNumber === 0) return "an earlier release wrote it before the node had learned its first entry";
  if (version !== VERSION_OF_0_9) return `an earlier release wrote it under protocol version ${version}`;
  if (snapshot.quota === undefined || log === undefined) {
    return "release 0.9 wrote it without a quota, as for a class or a state machine with initial";
  }
  if (snapshot.clusterId === undefined) return "release 0.9 wrote it before the cluster had an ID";
  if (2 * members.filter(({ memory }) => memory !== null).length <= members.length) {
    return "release 0.9 wrote it before a majority of the members had been admitted";
  }
  const reason = vote && whyCodeIsNeeded(snapshot, vote);
  if (reason !== null) return `it ends with a vote that only release 0.9 can apply, because ${reason}`;
  return snapshot.runs !== undefined && hasStoredIndexes(log, segments) ? "it has the stored indexes of 0.7" : null;
}

/** Tells the operator what to do with a file that needs a conversion. */
export function conversionAdvice(path: string, name: string, machine: Machine = REAL_HOST): string {
  const rename = `mv -i ${quoted(path)} ${quoted(nameToSetAside(path, "before-recovery", machine))}`;
  return `stop all nodes, and convert the cluster once, on one host: paxos recover ${name} --from ${quoted(path)}, ` +
    "with another --from for a copy of each other node's state file. If the cluster already serves with this " +
    `release, run ${rename} instead, and start this node with --join`;
}

function refusal(path: string, name: string, reason: string, machine: Machine): ConfigurationError {
  return new ConfigurationError(
    `Cannot start node ${name} from ${path}: ${reason}. Nothing was changed. ` +
      `To go on, ${conversionAdvice(path, name, machine)}.`,
  );
}
