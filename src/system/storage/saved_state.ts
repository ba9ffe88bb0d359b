import { Buffer } from "node:buffer";
import type { ChangeLog } from "../../node/replica/log/change_log.ts";
import {
  decodeState,
  encodeState,
  type NodeState,
  type Owner,
  ownerOf,
  StateDamage,
} from "../../node/replica/node_state.ts";
import { ConfigurationError, ignoreErrors, StateError } from "../platform/errors.ts";
import { formatBytes } from "../../node/state/byte_sizes.ts";
import { absentAsNull, type Machine } from "./atomic_file.ts";
import { readFormat1 } from "./format_1.ts";
import { newestText } from "./state_slots.ts";
import { adviceFor, REAL_HOST, type StateStore } from "./state_store.ts";

/**
 * Reads a state file of any format without locking or changing it; `null` if it does not exist. Throws `StateDamage` if
 * it is unusable or does not belong to `expected`, and the OS error if it is unreadable. Format 1 records neither a
 * cluster name nor addresses.
 */
export function readState(path: string, expected?: Owner): { state: NodeState; owner: Owner } | null {
  const bytes = absentAsNull(() => REAL_HOST.files.readFileSync(path));
  return bytes && decodeFile(bytes, expected);
}

/** How often to read a file that keeps changing, before it counts as damaged. */
const MAX_READS = 20;

/**
 * Like `readState`, for a node that may be running. A read that overlaps its saves can look like damage, so damage
 * counts only if the next read finds the same bytes.
 */
export function readLiveState(path: string, owner: Owner, { files }: Machine = REAL_HOST): NodeState | null {
  let before: Uint8Array | null = null;
  for (let reads = 1;; reads++) {
    const bytes = absentAsNull(() => files.readFileSync(path));
    if (bytes === null) return null;
    const isChanging = before !== null && Buffer.compare(before, bytes) !== 0;
    try {
      return decodeFile(bytes, owner, isChanging).state;
    } catch (error) {
      if ((before !== null && !isChanging) || reads === MAX_READS) throw error;
    }
    before = bytes;
  }
}

function decodeFile(bytes: Uint8Array, expected?: Owner, isChanging = false): { state: NodeState; owner: Owner } {
  const old = readFormat1(bytes);
  const newest = old === null
    ? newestText(bytes, isChanging)
    : { text: encodeState(old.state, { name: old.name, cluster: expected?.cluster ?? "" }) };
  if ("damage" in newest) throw new StateDamage("damaged", newest.damage);
  const owner = expected ?? ownerOf(newest.text);
  return { state: decodeState(newest.text, owner), owner };
}

/**
 * Loads the state of a node; `null` if it has none. A removed member that joins again also starts from nothing, because
 * its old promises no longer matter. Throws a `ReportedError` if the state cannot be used.
 */
export function savedState(store: StateStore, owner: Owner, joins: boolean, log?: ChangeLog): NodeState | null {
  const text = store.load();
  if (text === null) return null;
  try {
    const state = decodeState(text, owner);
    if (!joins || !wasRemoved(state, owner.name)) return log?.load(state) ?? state;
    log?.discard(state);
    return null;
  } catch (error) {
    if (!(error instanceof StateDamage)) throw error;
    const start = `Cannot start node ${owner.name} from ${store.path}: ${error.message}.`;
    if (error.kind === "damaged") throw new StateError(`${start} ${adviceFor(store.path)}`, { cause: error });
    throw new ConfigurationError(start, { cause: error });
  }
}

/** The size from which loading a store takes long enough to be reported. */
const SLOW_LOAD_BYTES = 10_000_000;

/**
 * Describes the store that a state file names, if loading it takes a while; otherwise, and for an unusable file,
 * `null`.
 */
export function largeStoreOf(path: string): string | null {
  const { keys = 0, bytes = 0 } = ignoreErrors(() => readState(path))?.state.snapshot.digest ?? {};
  return bytes < SLOW_LOAD_BYTES ? null : `${keys} keys (${formatBytes(bytes)})`;
}

function wasRemoved({ wasMember, snapshot: { members } }: NodeState, name: string): boolean {
  return wasMember && members.members.every((member) => member.name !== name);
}
