// Prepares a new cluster from the data of an earlier one.
import { instanceAfterRecovery, MAX_SKIP_TO } from "../../protocol/instance_numbers.ts";
import { randomId } from "../../node/membership/storage_id.ts";
import type { NodeState } from "../../node/node_state.ts";
import { type LogState, type Segment, segmentName } from "../../node/log/files.ts";
import type { Predecessor } from "../../protocol/heartbeat.ts";
import { PROTOCOL_VERSION } from "../../store/protocol_version.ts";
import type { Row } from "../../store/steps.ts";
import { ConfigurationError } from "../platform/errors.ts";
import { cleanUp, exists, type Machine, makeDirectory, step, syncDirectory, writeAtomically } from "./atomic_file.ts";
import { dirname } from "../platform/paths.ts";
import { encodeSegment, logDirectory } from "./log_directory.ts";
import { LogStore } from "./log_store.ts";
import { copyAside, nameToSetAside, REAL_HOST, statePath, StateStore } from "./state_store.ts";

/** The data of a backup, or of a state file whose vote has been settled. */
export interface Survivor extends Pick<NodeState, "instanceNumber" | "snapshot" | "predecessors"> {
  readonly log?: Omit<LogState, "directory" | "historyFrom" | "journal">;
  /** Reads the segments of `log`, one at a time. */
  readonly segments?: () => Iterable<Segment>;
}

/** What a state says about its cluster, and about those before it. */
type Lineage = Pick<Survivor, "instanceNumber" | "predecessors"> & {
  readonly snapshot: Pick<Survivor["snapshot"], "members"> & { readonly clusterId?: string };
};

/** Returns a segment without changes. */
export function segmentOfRows(rows: readonly Row[]): Segment {
  return { changes: [], weights: [], page: { rows, leases: [] } };
}

/**
 * Names the directory in which segments are collected, so that a repeated recovery finds those of an interrupted one.
 */
const UNFINISHED = "recovering";

/** The only member of the new cluster. The others join it with empty disks. */
interface FirstMember {
  readonly name: string;
  /** Its address as `HOST:PORT`, exactly as configured. */
  readonly address: string;
  /** The wall clock in Unix milliseconds. */
  readonly nowMs: number;
  /** The highest instance that the old cluster is known to have reached, if that is beyond the survivor's. */
  readonly above?: number;
  /** The state files that are set aside. Their clusters are replaced too. */
  readonly replaced?: readonly Lineage[];
  readonly random?: () => number;
}

/** Maximum number of replaced clusters to remember. Every heartbeat carries them. */
const MAX_PREDECESSORS = 8;

/** Returns the clusters that end with this recovery, the latest first. */
function predecessorsOf(survivor: Lineage, replaced: readonly Lineage[]): Predecessor[] {
  const lineOf = ({ instanceNumber, snapshot: { clusterId, members }, predecessors = [] }: Lineage) => {
    // A repeated recovery reads the file that the first one wrote. Such unused clusters must not push out the real
    // ones.
    const isUnused = predecessors.length > 0 && members.members.every(({ since }) => since === instanceNumber - 1) &&
      members.members.length === 1;
    return clusterId === undefined || isUnused ? predecessors : [[clusterId, instanceNumber] as const, ...predecessors];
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
  const { snapshot: { leaseClock: _, ...snapshot }, log } = survivor;
  const instanceNumber = instanceAfterRecovery(Math.max(survivor.instanceNumber + 1, above), nowMs);
  if (!(instanceNumber <= MAX_SKIP_TO)) {
    throw new ConfigurationError(
      `Cannot continue at instance ${instanceNumber}: the limit is ${MAX_SKIP_TO}. Check this host's clock and the instance to exceed.`,
    );
  }
  const storageId = randomId({ random });
  const members = { members: [{ name, address, memory: storageId, since: instanceNumber - 1 }], removed: [] };
  const predecessors = predecessorsOf(survivor, replaced);
  return {
    ...{ memory: storageId, wasMember: true, leaseWindowMs: 0, instanceNumber },
    snapshot: { ...snapshot, members, version: PROTOCOL_VERSION, clusterId: randomId({ random }) },
    ...(predecessors.length > 0 && { predecessors }),
    acceptor: { promisedId: null, acceptedId: null, acceptedValue: null },
    // Changes may be lost between the survivor and the new cluster, so a watcher must get a gap.
    ...(log !== undefined && { log: { ...log, directory: storageId, historyFrom: instanceNumber } }),
  };
}

interface StateFiles {
  readonly stateDir: string;
  readonly cluster: string;
  /** The node that gets the new state. */
  readonly name: string;
  /** Other nodes that may have a state file here. */
  readonly others?: readonly string[];
  /** Further state files of the old cluster to set aside. */
  readonly strays?: readonly string[];
  readonly machine?: Machine;
}

/**
 * Saves the new state, and sets the old files of all nodes aside so that they cannot revive the old cluster. Returns
 * their new paths. They keep their segments. Throws a `StateError` before any change if one of the nodes is running.
 * After a crash it can be repeated.
 */
export function installState(state: NodeState, files: StateFiles, segments: Iterable<Segment> = []): string[] {
  const { stateDir, cluster, name, others = [], strays = [], machine = REAL_HOST } = files;
  using locks = new DisposableStack();
  const lock = (path: string) => locks.adopt(StateStore.open(path, machine), (store) => store.close());
  const own = lock(statePath(stateDir, cluster, name));
  const otherPaths = [...others.map((other) => statePath(stateDir, cluster, other)), ...strays].filter((path) =>
    exists(machine, path)
  );
  otherPaths.forEach(lock);
  const store = new LogStore(own, { name, cluster });
  store.keepOnly(UNFINISHED, []);
  if (state.log !== undefined) writeUnfinished(store, state.log, segments);
  const kept: string[] = [];
  const keep = (path: string): string => {
    kept.push(nameToSetAside(path, "before-recovery", machine));
    return kept.at(-1)!;
  };
  if (exists(machine, own.path)) kept.push(copyAside(own, "before-recovery"));
  if (state.log !== undefined) {
    const from = logDirectory(own.path, UNFINISHED);
    const to = logDirectory(own.path, state.log.directory);
    step("move", from, () => machine.files.renameSync(from, to));
    syncDirectory(machine, dirname(own.path));
  }
  own.saveState(state, { name, cluster });
  for (const path of otherPaths) step("move", path, () => machine.files.renameSync(path, keep(path)));
  for (const directory of new Set([own.path, ...otherPaths].map(dirname))) syncDirectory(machine, directory);
  return kept;
}

function writeUnfinished(store: LogStore, { generation, first }: LogState, segments: Iterable<Segment>): void {
  try {
    makeDirectory(store.machine, logDirectory(store.statePath, UNFINISHED));
    let number = first;
    for (const segment of segments) {
      const path = store.pathOf(UNFINISHED, segmentName(generation, number++));
      writeAtomically(store.machine, path, encodeSegment(segment, 2));
    }
  } catch (error) {
    // Report the first error. The next recovery removes the rest.
    cleanUp(() => store.keepOnly(UNFINISHED, []));
    throw error;
  }
}
