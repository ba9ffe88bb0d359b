// Prepares a new cluster from what is left of one that has lost its majority.
import { instanceAfter, instanceAfterRecovery, MAX_SKIP_TO } from "../../node/protocol/instance_numbers.ts";
import { randomId } from "../../node/replica/storage_id.ts";
import type { NodeState } from "../../node/replica/node_state.ts";
import { type LogState, type Segment, segmentName } from "../../node/replica/log/segment.ts";
import type { Predecessor } from "../../node/protocol/successor.ts";
import { rulesOf } from "../../node/state/rules.ts";
import { ConfigurationError } from "../platform/errors.ts";
import {
  cleanUp,
  exists,
  type Machine,
  makeDirectory,
  removeIfExists,
  step,
  syncDirectory,
  temporaryPath,
  writeAtomically,
} from "./atomic_file.ts";
import { dirname } from "../platform/paths.ts";
import { segmentDirectory, SegmentStore } from "./segment_files.ts";
import { encodeSegment } from "./segment_format.ts";
import { nameBeforeRecovery, REAL_HOST, statePath, StateStore } from "./state_store.ts";

/** A surviving state file, or a backup in the same form. */
export interface Survivor
  extends Pick<NodeState, "instanceNumber" | "snapshot" | "predecessors">, Partial<Pick<NodeState, "acceptor">> {
  readonly log?: Omit<LogState, "directory" | "historyFrom">;
  /** Reads the segments of `log`, one at a time. */
  readonly segments?: () => Iterable<Segment>;
}

/**
 * Names the directory in which segments are collected, so that a repeated recovery finds those of an interrupted one.
 */
const UNFINISHED = "recovering";

/** The only member of the new cluster. The others join it with empty disks. */
export interface FirstMember {
  readonly name: string;
  /** Its address as `HOST:PORT`, exactly as configured. */
  readonly address: string;
  /** The wall clock in Unix milliseconds. */
  readonly nowMs: number;
  /** The highest instance that the old cluster is known to have reached, if that is beyond the survivor's. */
  readonly above?: number;
  /** The state files that are set aside. Their clusters are replaced too. */
  readonly replaced?: readonly Survivor[];
  readonly random?: () => number;
}

/** Maximum number of replaced clusters to remember. Every heartbeat carries them. */
const MAX_PREDECESSORS = 8;

/** Returns the clusters that end with this recovery, the latest first. */
function predecessorsOf(survivor: Survivor, replaced: readonly Survivor[]): Predecessor[] {
  const lineOf = ({ instanceNumber, snapshot: { clusterId, members }, acceptor, predecessors = [] }: Survivor) => {
    // A repeated recovery reads the file that the first one wrote. Such unused clusters must not push out the real
    // ones.
    const isUnused = predecessors.length > 0 && members.members.every(({ since }) => since === instanceNumber - 1) &&
      members.members.length === 1;
    const reached = acceptor?.acceptedValue ? instanceAfter(acceptor.acceptedValue, instanceNumber) : instanceNumber;
    return clusterId === undefined || isUnused ? predecessors : [[clusterId, reached] as const, ...predecessors];
  };
  const found = new Map(lineOf(survivor));
  for (const [clusterId] of replaced.flatMap(lineOf)) if (!found.has(clusterId)) found.set(clusterId, 0);
  return [...found].slice(0, MAX_PREDECESSORS);
}

/**
 * Returns the first state of a new cluster. It shares no ID with the old one, so no old node can vote in it or
 * overwrite it.
 */
export function recoveredState(survivor: Survivor, member: FirstMember): NodeState {
  const { name, address, nowMs, above = 0, replaced = [], random = Math.random } = member;
  // Holders need time to find the new cluster, so key leases start their lifetimes again.
  const { snapshot: { leaseClock: _, ...snapshot }, acceptor, log } = survivor;
  const accepted = acceptor?.acceptedValue;
  const reached = Math.max(instanceAfter(accepted ?? {}, survivor.instanceNumber), above);
  const instanceNumber = instanceAfterRecovery(reached, nowMs);
  if (!(instanceNumber <= MAX_SKIP_TO)) {
    throw new ConfigurationError(
      `Cannot continue at instance ${instanceNumber}: the limit is ${MAX_SKIP_TO}. Check this host's clock and the instance to exceed.`,
    );
  }
  const storageId = randomId({ random });
  const members = { members: [{ name, address, memory: storageId, since: instanceNumber - 1 }], removed: [] };
  const predecessors = predecessorsOf(survivor, replaced);
  const identity = rulesOf(snapshot.version ?? 1).hasClusterId && { clusterId: randomId({ random }) };
  // The survivor's last vote may have completed a write that a client saw succeed. Paxos finishes it in the new
  // cluster.
  const { initial, updates, outputs, now, shortage } = accepted ?? {};
  const lastVote = {
    ...(initial && { initial }),
    ...(outputs && { outputs }),
    ...(now !== undefined && { now }),
    ...(shortage && { shortage }),
  };
  return {
    ...{ memory: storageId, wasMember: true, leaseWindowMs: 0, instanceNumber },
    snapshot: { ...snapshot, members, ...identity },
    ...(predecessors.length > 0 && { predecessors }),
    acceptor: acceptor === undefined || updates === undefined
      ? { promisedId: null, acceptedId: null, acceptedValue: null }
      : { ...acceptor, acceptedValue: { updates, ...lastVote } },
    // Changes may be lost between the survivor and the new cluster, so a watcher must get a gap.
    ...(log !== undefined && { log: { ...log, directory: storageId, historyFrom: instanceNumber } }),
  };
}

export interface StateFiles {
  readonly stateDir: string;
  readonly cluster: string;
  /** The node that gets the new state. */
  readonly name: string;
  /** Other nodes that may have a state file here. */
  readonly others?: readonly string[];
  readonly machine?: Machine;
}

/**
 * Saves the new state, and sets the old files of all nodes aside so that they cannot revive the old cluster. Returns
 * their new paths. They keep their segments. Throws a `StateError` before any change if one of the nodes is running.
 * After a crash it can be repeated.
 */
export function installState(state: NodeState, files: StateFiles, segments: Iterable<Segment> = []): string[] {
  const { stateDir, cluster, name, others = [], machine = REAL_HOST } = files;
  using locks = new DisposableStack();
  const lock = (path: string) => locks.adopt(StateStore.open(path, machine), (store) => store.close());
  const own = lock(statePath(stateDir, cluster, name));
  const otherPaths = others.map((other) => statePath(stateDir, cluster, other)).filter((path) => exists(machine, path));
  otherPaths.forEach(lock);
  const store = new SegmentStore(own.path, machine);
  store.keepOnly(UNFINISHED, []);
  if (state.log !== undefined) writeUnfinished(store, state.log, segments);
  const kept: string[] = [];
  const keep = (path: string): string => {
    kept.push(nameBeforeRecovery(path, machine));
    return kept.at(-1)!;
  };
  // Copy instead of renaming, so that the node never lacks a state file.
  if (exists(machine, own.path)) {
    const copy = keep(own.path);
    // An interrupted recovery may have left it.
    removeIfExists(machine, temporaryPath(copy));
    writeAtomically(machine, copy, step("read", own.path, () => machine.files.readFileSync(own.path)));
  }
  if (state.log !== undefined) {
    const from = segmentDirectory(own.path, UNFINISHED);
    const to = segmentDirectory(own.path, state.log.directory);
    step("move", from, () => machine.files.renameSync(from, to));
    syncDirectory(machine, dirname(own.path));
  }
  own.saveState(state, { name, cluster });
  for (const path of otherPaths) step("move", path, () => machine.files.renameSync(path, keep(path)));
  syncDirectory(machine, dirname(own.path));
  return kept;
}

function writeUnfinished(store: SegmentStore, { generation, first }: LogState, segments: Iterable<Segment>): void {
  try {
    makeDirectory(store.machine, segmentDirectory(store.statePath, UNFINISHED));
    let number = first;
    for (const segment of segments) {
      const path = store.pathOf(UNFINISHED, segmentName(generation, number++));
      writeAtomically(store.machine, path, encodeSegment(segment));
    }
  } catch (error) {
    // Report the first error. The next recovery removes the rest.
    cleanUp(() => store.keepOnly(UNFINISHED, []));
    throw error;
  }
}
