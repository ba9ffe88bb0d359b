// Loads a node's state at startup, or replaces one that it cannot use.
import { readJournals } from "../../node/log/replay.ts";
import { type NodeState, type Owner, StateDamage } from "../../node/node_state.ts";
import type { ReplicatedValue } from "../../node/replicated_value.ts";
import { dirname } from "../../system/platform/paths.ts";
import { quoted } from "../../system/platform/shell.ts";
import { sleep } from "../../system/platform/steady_timers.ts";
import { removeIfExists, syncDirectory } from "../../system/storage/atomic_file.ts";
import { keepDamagedFiles } from "../../system/storage/damaged_files.ts";
import { MissingDirectory } from "../../system/storage/log_directory.ts";
import { largeStoreOf, startError } from "../../system/storage/saved_state.ts";
import type { NodeLog } from "./log.ts";
import type { StateSaver } from "./state_saver.ts";
import { MIN_MEMBERS_TO_HEAL } from "../../node/log/checkpoints.ts";
import { StateError } from "../../system/platform/errors.ts";

export interface LoadOptions {
  readonly node: ReplicatedValue;
  readonly saver: StateSaver;
  readonly log: NodeLog;
  /** Returns the content of the state file; `null` if there is none. Throws `StateDamage`. */
  readonly readCheckpoint: () => NodeState | null;
  /** Whether a removed member starts from nothing. Its old promises no longer matter. */
  readonly joins: boolean;
}

/** Returns the state to restore; `null` if there is none. Rejects with a `ReportedError` if the node cannot start. */
export async function loadSavedState(options: LoadOptions): Promise<NodeState | null> {
  const { saver, saver: { store, owner }, log, readCheckpoint, joins } = options;
  let checkpoint: NodeState | null = null;
  try {
    if ((checkpoint = readCheckpoint()) === null) return replaceMissingFile(options);
    const large = largeStoreOf(checkpoint.snapshot);
    if (large !== null) {
      log.event({ kind: "notice", text: `node ${owner.name} loads ${large}, and then opens its port` });
      // Loading blocks the event loop, so the log needs a turn first.
      await sleep(0);
    }
    if (!joins || !wasRemoved(readJournals(checkpoint, saver.files).state, owner)) return saver.load(checkpoint);
    removeIfExists(store.machine, store.path);
    syncDirectory(store.machine, dirname(store.path));
    saver.files.keepOnly(checkpoint.log?.directory ?? checkpoint.memory, []);
    return null;
  } catch (error) {
    if (!(error instanceof StateDamage)) throw error;
    if (error.kind !== "damaged" || error instanceof MissingDirectory) throw startError(error, owner, store.path);
    const members = checkpoint?.snapshot.members.members ?? options.node.voters;
    if (members.length >= MIN_MEMBERS_TO_HEAL) return heal(error, checkpoint, options);
    throw new StateError(
      `The state file ${store.path} is damaged: ${error.message}. No quorum of other members can readmit this node. ` +
        `Recover the cluster from another member's state or from a backup: paxos recover ${owner.name} --from FILE.`,
    );
  }
}

function wasRemoved({ wasMember, snapshot: { members } }: NodeState, { name }: Owner): boolean {
  return wasMember && members.members.every((member) => member.name !== name);
}

/** A log without its state file shows that the node has had a cluster, which an empty one must not replace. */
function replaceMissingFile({ node, saver, saver: { store, owner } }: LoadOptions): NodeState | null {
  const directories = saver.files.usedDirectories();
  if (directories.length === 0) return null;
  if (node.voters.length > 1) return saveEmptyState(node, saver);
  throw new StateError(
    `The state file ${store.path} is missing, but node ${owner.name} has data in ${directories.join(" and ")}, and ` +
      "would start an empty cluster. Put the file back, or list the other members in the configuration, or recover " +
      `from a backup: paxos recover ${owner.name} --from FILE. ` +
      `To discard the data instead, run rm -r ${directories.map((path) => quoted(path)).join(" ")}`,
  );
}

/** Damage may hide a vote, so the node starts under a new storage ID, and is readmitted as after a lost disk (S6). */
function heal(damage: StateDamage, checkpoint: NodeState | null, options: LoadOptions): NodeState {
  const { node, saver, saver: { store, owner }, log } = options;
  const kept = keepDamagedFiles(store, saver.files, checkpoint);
  const state = saveEmptyState(node, saver);
  const text = `the state file ${store.path} is damaged: ${damage.message}. Node ${owner.name} has kept it as ` +
    `${kept}, and gets the data from the other members, which readmit it. Check its disk`;
  log.event({ kind: "trouble", text });
  return state;
}

/** The new file says that it replaces another, or nodes that have all lost theirs could create an empty cluster. */
function saveEmptyState(node: ReplicatedValue, { store, owner }: StateSaver): NodeState {
  const empty = node.save();
  const state = { ...empty, snapshot: node.state.save(), bootstrap: { ...empty.bootstrap!, replacesDamage: true } };
  store.saveState(state, owner);
  return state;
}
