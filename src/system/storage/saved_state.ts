import type { ChangeLog } from "../../node/log/change_log.ts";
import { decodeState, type NodeState, type Owner, ownerOf, StateDamage } from "../../node/node_state.ts";
import { ConfigurationError, ignoreErrors, StateError } from "../platform/errors.ts";
import { formatBytes } from "../../common/byte_sizes.ts";
import { absentAsNull } from "./atomic_file.ts";
import { newestText } from "./state_slots.ts";
import { adviceFor, REAL_HOST, type StateStore } from "./state_store.ts";

/**
 * Reads a state file without locking or changing it; `null` if it does not exist. Throws `StateDamage` if it is
 * unusable or does not belong to `expected`, and the OS error if it is unreadable.
 */
export function readState(path: string, expected?: Owner): { state: NodeState; owner: Owner } | null {
  const bytes = absentAsNull(() => REAL_HOST.files.readFileSync(path));
  if (bytes === null) return null;
  const newest = newestText(bytes);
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
    throw error instanceof StateDamage ? startError(error, owner, store.path) : error;
  }
}

/** Returns the error with which a node refuses to start from an unusable file. */
export function startError(damage: StateDamage, { name }: Owner, path: string): Error {
  const start = `Cannot start node ${name} from ${path}: ${damage.message}.`;
  if (damage.kind === "damaged") return new StateError(`${start} ${adviceFor(path)}`, { cause: damage });
  return new ConfigurationError(start, { cause: damage });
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
