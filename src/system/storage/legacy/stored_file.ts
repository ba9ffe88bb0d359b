// Reads a state file of any release, without locking or changing it.
import { Buffer } from "node:buffer";
import { PROTOCOL_VERSION } from "../../../store/protocol_version.ts";
import { readJournals } from "../../../node/log/replay.ts";
import { checkInvariants, type NodeState, type Owner, STATE_FORMAT, StateDamage } from "../../../node/node_state.ts";
import { tryParse } from "../../../common/json.ts";
import { absentAsNull, type Machine } from "../atomic_file.ts";
import { newestText } from "./state_slots.ts";
import { LogDirectories } from "../log_directory.ts";
import { decodeStateFile, REAL_HOST } from "../state_store.ts";
import { readFormat1 } from "./format_1.ts";
import { type StoredFile, type StoredState, versionOf } from "./stored_state.ts";
import { newestWholeState } from "./whole_slots.ts";

/** The formats that state their number. Formats 4 and 5 have the same slots, and differ in where the rows may be. */
const FORMATS = [2, 3, 4, 5, STATE_FORMAT];

/** How often to read a file that keeps changing, before it counts as damaged. */
const MAX_READS = 20;

/**
 * Returns `null` if the file does not exist. Throws `StateDamage` if it is unusable or does not belong to `expected`,
 * and the OS error if it is unreadable. A read that overlaps the saves of a running node can look like damage, so
 * damage counts only if the next read finds the same bytes.
 */
export function readStoredFile(path: string, expected?: Owner, { files }: Machine = REAL_HOST): StoredFile | null {
  let before: Uint8Array | null = null;
  for (let reads = 1;; reads++) {
    const bytes = absentAsNull(() => files.readFileSync(path));
    if (bytes === null) return null;
    const isChanging = before !== null && Buffer.compare(before, bytes) !== 0;
    try {
      return decodeStoredFile(bytes, expected, isChanging);
    } catch (error) {
      if ((before !== null && !isChanging) || reads === MAX_READS) throw error;
    }
    before = bytes;
  }
}

/**
 * Like `readStoredFile`, with the saves in the journals, as `readJournals` returns them. A running node may delete a
 * journal meanwhile, so damage counts only if the state file still names it.
 */
export function readLatestState(path: string, expected?: Owner): StoredState | null {
  for (let found = readStoredFile(path, expected)?.state; found !== undefined;) {
    try {
      return latestState(found, new LogDirectories(path));
    } catch (error) {
      const before = found.log?.journal?.generation;
      found = readStoredFile(path, expected)?.state;
      if (found?.log?.journal?.generation === before) throw error;
    }
  }
  return null;
}

/** Adds the saves in the journals to the content of a state file. Throws `StateDamage`. */
export function latestState(checkpoint: StoredState, files: LogDirectories): StoredState {
  return checkpoint.log?.journal === undefined ? checkpoint : readJournals(checkpoint as NodeState, files).state;
}

/** Throws `StateDamage`. `isChanging` says that a node was saving while the bytes were read. */
export function decodeStoredFile(bytes: Uint8Array, expected?: Owner, isChanging = false): StoredFile {
  const { state, owner } = readFormat1(bytes, expected?.cluster ?? "") ?? decodeSlots(bytes, isChanging);
  if (expected !== undefined && (owner.name !== expected.name || owner.cluster !== expected.cluster)) {
    const whose = `node ${JSON.stringify(owner.name)} of cluster ${JSON.stringify(owner.cluster)}`;
    throw new StateDamage("foreign", `it belongs to ${whose}, and a state is never used by another one`);
  }
  checkInvariants(state as NodeState);
  const version = Math.max(versionOf(state.snapshot), state.acceptor.acceptedValue?.version ?? 0);
  if (version > PROTOCOL_VERSION) {
    throw newerReleaseError(`it has protocol version ${version}, and this program knows ${PROTOCOL_VERSION}`);
  }
  return { state, owner };
}

function decodeSlots(bytes: Uint8Array, isChanging: boolean): StoredFile {
  const text = decodeStateFile(bytes);
  // The slots of earlier formats begin like today's copies, but the first intact one need not be the newest.
  const hasSlots = text === null || /^\{"format":[2-5],/.test(text);
  const newest = hasSlots ? newestWholeState(bytes, isChanging) ?? newestText(bytes, isChanging) : { text };
  if ("damage" in newest) throw new StateDamage("damaged", newest.damage);
  const json = tryParse(newest.text);
  if (json === null) throw new StateDamage("damaged", "it is not JSON");
  const { format, cluster, node, ...state } = Object(json);
  if (format === undefined) throw new StateDamage("damaged", "it states no format");
  if (!FORMATS.includes(format)) {
    throw newerReleaseError(`it has format ${JSON.stringify(format)}, and this program reads 1 to ${FORMATS.at(-1)}`);
  }
  return { state: state as StoredState, owner: { name: String(node), cluster: String(cluster) } };
}

function newerReleaseError(problem: string): StateDamage {
  return new StateDamage("newer", `${problem}: use the newer release that wrote it`);
}
